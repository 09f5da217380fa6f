// Package usertext reads text as people and their programs save it: UTF-8, or UTF-16 with a byte
// order mark. Every file and request body that a person may have written passes through it, so that
// the code behind it sees only plain UTF-8.
package usertext

import (
	"bytes"
	"fmt"
	"unicode/utf16"
	"unicode/utf8"

	"golang.org/x/text/encoding/unicode"
	"golang.org/x/text/transform"
)

// notText is the cause of every error about an encoding.
const notText = "this is not UTF-8 text; save it as UTF-8"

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
// not a copy. UTF-16 needs its mark, and can grow by half. Anything else is an [*Error].
func Decode(data []byte) ([]byte, error) {
	if IsText(data) {
		return trimMarks(data), nil
	}
	// With a UTF-8 decoder in place of Nop, bytes of another encoding would silently become U+FFFD.
	text, _, err := transform.Append(unicode.BOMOverride(transform.Nop), make([]byte, 0, len(data)*3/2), data)
	if err != nil {
		return nil, errorAfter(nil, 0, notText)
	}
	if at, offset, found := firstFault(data, text); found {
		return nil, errorAfter(trimMarks(text[:at]), offset, notText)
	}
	return trimMarks(text), nil
}

// IsText reports whether data is UTF-8 without a zero byte. UTF-16 without its mark has such bytes.
func IsText(data []byte) bool { return utf8.Valid(data) && bytes.IndexByte(data, 0) < 0 }

// CheckUTF8 returns an [*Error] unless text is UTF-8 as it stands. It is for text that programs
// wrote, which is passed on without decoding.
func CheckUTF8(text []byte) error {
	if utf8.Valid(text) {
		return nil
	}
	at, _, _ := firstFault(nil, text)
	return errorAfter(text[:at], at, notText)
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
func trimMarks(text []byte) []byte { return bytes.TrimLeft(text, "\ufeff") }

// isUTF16 reports whether data begins with a mark of UTF-16.
func isUTF16(data []byte) bool { return hasUnit(data, "\xff\xfe", "\xfe\xff") }

// hasUnit reports whether data begins with a unit of UTF-16, which is given in both byte orders.
func hasUnit(data []byte, little, big string) bool {
	return bytes.HasPrefix(data, []byte(little)) || bytes.HasPrefix(data, []byte(big))
}

// firstFault finds the first character that is zero or undecodable. at is its place in text, and offset in data.
func firstFault(data, text []byte) (at, offset int, found bool) {
	wide := isUTF16(data)
	offset = len(data) - len(text)
	if wide {
		offset = 2
	}
	for at < len(text) {
		r, size := utf8.DecodeRune(text[at:])
		if r == 0 || r == utf8.RuneError && size == 1 {
			return at, offset, true
		}
		// The decoder puts U+FFFD in place of half a character, but the text may also have one of its own.
		if wide && r == utf8.RuneError && !hasUnit(data[offset:], "\xfd\xff", "\xff\xfd") {
			return at, offset, true
		}
		offset += savedLength(data, text[at:at+size])
		at += size
	}
	return 0, 0, false
}

// savedLength returns how many bytes of data a part of its decoded text came from.
func savedLength(data, part []byte) int {
	if !isUTF16(data) {
		return len(part)
	}
	units := 0
	for _, r := range string(part) {
		units += utf16.RuneLen(r)
	}
	return 2 * units
}
