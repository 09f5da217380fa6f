package usertext

import (
	"encoding/binary"
	"errors"
	"strings"
	"testing"
	"unicode/utf16"
)

func inUTF16(text string, order binary.AppendByteOrder) string {
	var data []byte
	for _, unit := range utf16.Encode([]rune(text)) {
		data = order.AppendUint16(data, unit)
	}
	return string(data)
}

func TestEveryEncodingGivesTheSameText(t *testing.T) {
	const want = "{\r\n\"Café 😀 \ufffd\"}"
	for name, data := range map[string]string{
		"plain":     want,
		"mark":      "\ufeff" + want,
		"two marks": "\ufeff\ufeff" + want,
		"little":    inUTF16("\ufeff"+want, binary.LittleEndian),
		"big":       inUTF16("\ufeff"+want, binary.BigEndian),
	} {
		if got, err := Decode([]byte(data)); err != nil || string(got) != want {
			t.Errorf("%s: %q, %v", name, got, err)
		}
	}
}

func TestUTF8IsNotCopied(t *testing.T) {
	data := []byte("Café")
	if got, _ := Decode(data); &got[0] != &data[0] {
		t.Error("copied")
	}
}

func TestOtherBytesAreRefusedWithTheirPlace(t *testing.T) {
	for name, c := range map[string]struct{ data, place string }{
		"Windows-1252":      {"\ufeffa\r\nü Caf\xe9 x", "line 2, column 6 (byte 12)"},
		"cut-off UTF-8":     {"a\rb\n\xe2\x82", "line 3, column 1 (byte 4)"},
		"gzip":              {"\x1f\x8b\x08\x00", "line 1, column 2 (byte 1)"},
		"UTF-32":            {"\xff\xfe\x00\x00", "line 1, column 1 (byte 2)"},
		"UTF-16, no mark":   {"{\x00}\x00", "line 1, column 2 (byte 1)"},
		"big-endian":        {"\x00{\x00}", "line 1, column 1 (byte 0)"},
		"cut-off UTF-16":    {"\xff\xfea\x00\n", "line 1, column 2 (byte 4)"},
		"half a character":  {"\xff\xfea\x00\x3d\xd8b\x00", "line 1, column 2 (byte 4)"},
		"after a true FFFD": {"\xfe\xff\xff\xfd\xd8\x3d\xde\x00\xde\x00", "line 1, column 3 (byte 8)"},
	} {
		if _, err := Decode([]byte(c.data)); err == nil || err.Error() != c.place+": "+notText {
			t.Errorf("%s: %v, want %s", name, err, c.place)
		}
	}
}

func FuzzDecodeReturnsOnlyText(f *testing.F) {
	f.Add([]byte("\xff\xfea\x00\x3d\xd8\x00\xde\xfd\xff"))
	f.Add([]byte("\xef\xbb\xbfa\xe9"))
	f.Fuzz(func(t *testing.T, data []byte) {
		if text, err := Decode(data); err == nil && !IsText(text) {
			t.Errorf("%q became %q", data, text)
		}
	})
}

func TestJSONErrorsHaveLineAndField(t *testing.T) {
	_, err := DecodeJSON([]byte(inUTF16("\ufeff{\n\"é\":[1,x]}", binary.LittleEndian)))
	want := Error{Line: 2, Column: 8, Offset: 20, Cause: "this is not JSON", Field: "/é/1"}
	if got, ok := errors.AsType[*Error](err); !ok || *got != want {
		t.Errorf("%#v", err)
	}
}

func TestJSONErrorsNameCommonMistakes(t *testing.T) {
	for text, want := range map[string]string{
		"{\"a\":1,\n}": "a comma", "[1, ]": "a comma", "// a\n{}": "a comment", "{'a':1}": "quotes", "[NaN]": "not finite",
	} {
		if _, err := DecodeJSON([]byte(text)); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%q: %v", text, err)
		}
	}
}

func TestIsPlaceholder(t *testing.T) {
	for want, texts := range map[bool][]string{
		true: {
			"${SECRET}", "${SECRET:-change-me}", `"${secret}"`, "$JWT_SECRET\r", "$(JWT_SECRET)", "$(cat /run/secret)", "%JWT_SECRET%",
			"$env:JWT_SECRET", "{{ .Values.secret }}", "${{ secrets.JWT }}", "<your-secret-here>", "redis://:${PASSWORD}@h", "https://${HOST}/a",
		},
		false: {"", "$", "$2a$10$N9qo8uLOickgx2ZMRZoMye", "$k3JmV0ZtS2VjcmV0", "$ecret_pass_phrase", "pa$$word-${A}", "%k3JmV0Zt%", "redis://:$ECRET@h", "redis://:a$(b)c@h"},
	} {
		for _, text := range texts {
			if IsPlaceholder(text) != want {
				t.Errorf("%q: %v", text, !want)
			}
		}
	}
}
