// Package usertext reads text as people and their programs save it: UTF-8 with or without a byte
// order mark, or UTF-16. Every file and request body that a person may have written passes through
// it, so that the code behind it sees only plain UTF-8.
package usertext

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"unicode/utf16"
	"unicode/utf8"
)

const utf8Mark = "\xef\xbb\xbf"

// An Error says where and why data cannot be read. Its message quotes none of the text.
type Error struct {
	Line, Column int    // from 1; the column counts characters
	Offset       int    // of the faulty byte in the data as it was saved, from 0
	Cause        string // what is wrong, and what to do about it
	// Field is the JSON Pointer of the faulty value, if known. It is content, so Error leaves it out.
	Field string
}

func (e *Error) Error() string {
	return fmt.Sprintf("line %d, column %d (byte %d): %s", e.Line, e.Column, e.Offset, e.Cause)
}

// Decode returns data as UTF-8 without a byte order mark. For UTF-8, the result is a part of data,
// not a copy. UTF-16 is recognized by its mark, or else by a first character that is ASCII, and can
// grow by half. Anything else is an [*Error].
func Decode(data []byte) ([]byte, error) {
	if isUTF32(data) {
		return nil, errorAfter(nil, 0, "this is UTF-32 or binary data; save it as UTF-8")
	}
	if order := utf16Order(data); order != nil {
		return decodeUTF16(data, order)
	}
	text := trimMarks(data)
	if utf8.Valid(text) {
		return text, nil
	}
	at := validPrefix(text)
	return nil, errorAfter(text[:at], len(data)-len(text)+at, likelyCause(text, at))
}

// CheckUTF8 returns an [*Error] unless text is UTF-8 as it stands. It is for text that programs
// wrote, which is passed on without decoding.
func CheckUTF8(text []byte) error {
	if utf8.Valid(text) {
		return nil
	}
	at := validPrefix(text)
	return errorAfter(text[:at], at, likelyCause(text, at))
}

// Position returns the line and the column, both from 1, of the byte at offset in decoded text. The
// column counts characters. A line ends with LF, CRLF or CR. An offset outside the text counts as
// its nearest end.
func Position(text []byte, offset int) (line, column int) {
	before := text[:min(max(offset, 0), len(text))]
	ends := bytes.Count(before, []byte("\n")) + bytes.Count(before, []byte("\r")) - bytes.Count(before, []byte("\r\n"))
	return ends + 1, utf8.RuneCount(before[bytes.LastIndexAny(before, "\r\n")+1:]) + 1
}

func errorAfter(text []byte, offset int, cause string) *Error {
	line, column := Position(text, len(text))
	return &Error{Line: line, Column: column, Offset: offset, Cause: cause}
}

// trimMarks removes all leading marks: a program that does not know the first one adds another.
func trimMarks(text []byte) []byte {
	for bytes.HasPrefix(text, []byte(utf8Mark)) {
		text = text[len(utf8Mark):]
	}
	return text
}

func isASCII(b byte) bool { return 0 < b && b < utf8.RuneSelf }

func isUTF32(data []byte) bool {
	if len(data) < 4 {
		return false
	}
	little, big := binary.LittleEndian.Uint32(data), binary.BigEndian.Uint32(data)
	return min(little, big) < utf8.RuneSelf || little == 0xfeff || big == 0xfeff
}

// utf16Order returns nil if data is not UTF-16.
func utf16Order(data []byte) binary.ByteOrder {
	switch {
	case len(data) < 2:
		return nil
	case data[0] == 0xff && data[1] == 0xfe, isASCII(data[0]) && data[1] == 0:
		return binary.LittleEndian
	case data[0] == 0xfe && data[1] == 0xff, data[0] == 0 && isASCII(data[1]):
		return binary.BigEndian
	}
	return nil
}

func decodeUTF16(data []byte, order binary.ByteOrder) ([]byte, error) {
	text := make([]byte, 0, len(data)/2)
	for at := 0; at < len(data); at += 2 {
		if at+2 > len(data) {
			return nil, errorAfter(trimMarks(text), at, "the UTF-16 text ends in half a character: "+
				"it was cut off, or text in another encoding was added; save it as UTF-8")
		}
		r := rune(order.Uint16(data[at:]))
		if utf16.IsSurrogate(r) {
			var low rune
			if at+4 <= len(data) {
				low = rune(order.Uint16(data[at+2:]))
			}
			if r = utf16.DecodeRune(r, low); r == utf8.RuneError {
				return nil, errorAfter(trimMarks(text), at, "the UTF-16 text has half a character here; save it as UTF-8")
			}
			at += 2
		}
		text = utf8.AppendRune(text, r)
	}
	return trimMarks(text), nil
}

// savedLength returns how many bytes of data a part of its decoded text came from.
func savedLength(data, part []byte) int {
	if utf16Order(data) == nil {
		return len(part)
	}
	units := 0
	for _, r := range string(part) {
		units += utf16.RuneLen(r)
	}
	return 2 * units
}

// validPrefix returns the number of bytes before the first that is not UTF-8.
func validPrefix(text []byte) int {
	at := 0
	for at < len(text) {
		r, size := utf8.DecodeRune(text[at:])
		if r == utf8.RuneError && size == 1 {
			break
		}
		at += size
	}
	return at
}

func likelyCause(text []byte, at int) string {
	cause := "the text was probably saved as Windows-1252 (ANSI) or Latin-1; save it as UTF-8"
	switch {
	case bytes.HasPrefix(text, []byte("\x1f\x8b")):
		cause = "this is gzip data; unpack it first"
	case bytes.HasPrefix(text, []byte("PK\x03\x04")):
		cause = "this is a zip archive; unpack it first"
	case bytes.IndexByte(text, 0) >= 0:
		cause = "this is binary data, or a mix of UTF-8 and UTF-16; save it as UTF-8"
	case !utf8.FullRune(text[at:]):
		cause = "the text was cut off within a character, or " + cause
	}
	return fmt.Sprintf("0x%02X is not UTF-8: %s", text[at], cause)
}
