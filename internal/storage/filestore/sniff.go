package filestore

import (
	"bytes"
	"encoding/binary"
	"encoding/xml"
	"io"
	"slices"
)

const (
	// SVG is the only type of image that can hold a script.
	SVG = "image/svg+xml"

	unknownType = "application/octet-stream"
)

// signatures lists the types that a file can have, by their first bytes. A question mark matches any byte. The sniffer of
// net/http knows neither the photos of phones nor SVG, and would call some files HTML.
var signatures = []struct{ start, kind string }{
	{"\x89PNG\r\n\x1a\n", "image/png"},
	{"\xff\xd8\xff", "image/jpeg"},
	{"GIF87a", "image/gif"},
	{"GIF89a", "image/gif"},
	{"RIFF????WEBP", "image/webp"},
	{"BM????\x00\x00\x00\x00", "image/bmp"},
	{"\x00\x00\x01\x00", "image/x-icon"},
	{"II*\x00", "image/tiff"},
	{"MM\x00*", "image/tiff"},
	{"\xff\x0a", "image/jxl"},
	{"\x00\x00\x00\x0cJXL ", "image/jxl"},
	{"\x1a\x45\xdf\xa3", "video/webm"},
	{"RIFF????WAVE", "audio/wav"},
	{"OggS\x00", "audio/ogg"},
	{"ID3", "audio/mpeg"},
	{"%PDF-", "application/pdf"},
}

// brands lists the types of ISO media files. Such a file has several brands, so the specific ones come first.
var brands = []struct{ brand, kind string }{
	{"avif", "image/avif"}, {"avis", "image/avif"},
	{"heic", "image/heic"}, {"heix", "image/heic"},
	{"mif1", "image/heif"}, {"msf1", "image/heif"},
	{"qt  ", "video/quicktime"}, {"M4A ", "audio/mp4"},
	{"isom", "video/mp4"}, {"mp41", "video/mp4"}, {"mp42", "video/mp4"},
}

// sniff returns the media type of a file that has this first piece.
func sniff(start []byte) string {
	if matches(start, "????ftyp") {
		box := start[:min(binary.BigEndian.Uint32(start), uint32(len(start)), 256)]
		for _, b := range brands {
			for word := range slices.Chunk(box, 4) {
				if string(word) == b.brand {
					return b.kind
				}
			}
		}
	}
	for _, s := range signatures {
		if matches(start, s.start) {
			return s.kind
		}
	}
	if isSVG(start) {
		return SVG
	}
	return unknownType
}

func matches(start []byte, pattern string) bool {
	if len(start) < len(pattern) {
		return false
	}
	for i := range len(pattern) {
		if pattern[i] != '?' && pattern[i] != start[i] {
			return false
		}
	}
	return true
}

// isSVG reports whether a file is XML whose root element is svg.
func isSVG(start []byte) bool {
	const maxProlog = 64 << 10
	// Markup is ASCII in every encoding. Dropping the other bytes deals with byte order marks, UTF-16 and Latin-1 alike.
	text := bytes.Clone(start[:min(len(start), maxProlog)])
	text = bytes.TrimSpace(slices.DeleteFunc(text, func(c byte) bool { return c == 0 || c > '~' }))
	if !matches(text, "<") {
		return false
	}
	d := xml.NewDecoder(bytes.NewReader(text))
	d.Strict = false // drawing programs declare entities of their own
	d.CharsetReader = func(_ string, in io.Reader) (io.Reader, error) { return in, nil }
	for {
		token, err := d.RawToken()
		if err != nil {
			return false
		}
		if root, ok := token.(xml.StartElement); ok {
			return root.Name.Local == "svg"
		}
	}
}
