package usertext

import (
	"bytes"
	"encoding/json/jsontext"
	"errors"
	"io"
	"slices"
)

// NewJSONDecoder returns a decoder of decoded text that is as lenient as JavaScript: it accepts
// duplicate names and escapes of lone surrogates.
func NewJSONDecoder(text []byte) *jsontext.Decoder {
	return jsontext.NewDecoder(bytes.NewBuffer(text), jsontext.AllowDuplicateNames(true), jsontext.AllowInvalidUTF8(true))
}

// DecodeJSON is like [Decode], and also requires the text to be one JSON value.
func DecodeJSON(data []byte) ([]byte, error) {
	text, err := Decode(data)
	if err != nil {
		return nil, err
	}
	d := NewJSONDecoder(text)
	if _, err = d.ReadValue(); err == nil {
		if _, err = d.ReadToken(); errors.Is(err, io.EOF) {
			return text, nil
		} else if err == nil {
			err = errors.New("text after the JSON value")
		}
	}
	return nil, JSONError(data, text, d, err)
}

// JSONError locates err, which occurred while d read text, the decoded form of data. The message of
// a syntax error is replaced, because it quotes the text.
func JSONError(data, text []byte, d *jsontext.Decoder, err error) *Error {
	at, field, cause := int(d.InputOffset()), d.StackPointer(), err.Error()
	if syntax, ok := errors.AsType[*jsontext.SyntacticError](err); ok {
		at, field, cause = min(int(syntax.ByteOffset), len(text)), syntax.JSONPointer, "this is not JSON"
		if mistake := commonMistake(text, at); mistake != "" {
			cause = mistake + ": " + cause
		}
	}
	if errors.Is(err, io.ErrUnexpectedEOF) || errors.Is(err, io.EOF) {
		at, cause = len(text), "the text ends too early"
	}
	e := errorAfter(text[:at], len(data)-savedLength(data, text[at:]), cause)
	e.Field = string(field)
	return e
}

// commonMistake names what is at a syntax error, if JavaScript or Python would allow it.
func commonMistake(text []byte, at int) string {
	const space = " \t\r\n"
	before, rest := bytes.TrimRight(text[:at], space), text[at:]
	if after, ok := bytes.CutPrefix(rest, []byte(",")); ok {
		before, rest = text[:at+1], bytes.TrimLeft(after, space)
	}
	begins := func(prefixes ...string) bool {
		return slices.ContainsFunc(prefixes, func(p string) bool { return bytes.HasPrefix(rest, []byte(p)) })
	}
	switch {
	case begins("}", "]") && bytes.HasSuffix(before, []byte(",")):
		return "a comma before a closing bracket"
	case begins("//", "/*", "#"):
		return "a comment"
	case begins("'", "“", "„"):
		return "single or curly quotes instead of straight double quotes"
	case begins("NaN", "Infinity"):
		return "a number that is not finite"
	}
	return ""
}
