package filestore

import "testing"

func TestSniff(t *testing.T) {
	for want, starts := range map[string][]string{
		"image/png":  {"\x89PNG\r\n\x1a\n<script>"},
		"image/jpeg": {"\xff\xd8\xff\xe1"},
		"image/webp": {"RIFF\x10\x00\x00\x00WEBPVP8 "},
		"image/heic": {"\x00\x00\x00\x18ftypheic\x00\x00\x00\x00mif1heic", "\x00\x00\x00\x18ftypmif1\x00\x00\x00\x00mif1heic"},
		"image/avif": {"\x00\x00\x00\x1cftypavif\x00\x00\x00\x00avifmif1miaf"},
		SVG: {
			`<svg xmlns="http://www.w3.org/2000/svg"/>`,
			"\ufeff\n<svg:svg>",
			"\xff\xfe<\x00s\x00v\x00g\x00>\x00",
			"<?xml version='1.0' encoding='iso-8859-1'?><!-- caf\xe9 --><!DOCTYPE svg [<!ENTITY ns \"x\">]><svg xmlns=\"&ns;\">",
		},
		unknownType: {"<!DOCTYPE html><html><svg>", `<?xml version="1.0"?><page/>`, "alert(1)", "BMW", "see <svg>", "<", "\xff\xff\xff\xffftyp"},
	} {
		for _, start := range starts {
			if got := sniff([]byte(start)); got != want {
				t.Errorf("%q is taken for %s, want %s", start, got, want)
			}
		}
	}
}
