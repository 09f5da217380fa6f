package roomhttp

import (
	"bytes"
	"errors"
	"io"
	"net/http"

	"github.com/go-json-experiment/json/jsontext"

	"github.com/weftsync/weft/internal/usertext"
)

// lenientDecoder accepts what a room accepts from its clients.
func lenientDecoder(text []byte) *jsontext.Decoder {
	return jsontext.NewDecoder(bytes.NewBuffer(text), jsontext.AllowDuplicateNames(true), jsontext.AllowInvalidUTF8(true))
}

// checkSyntax returns a problem unless text is one JSON value, or blank.
func checkSyntax(text []byte) error {
	d := lenientDecoder(text)
	_, err := d.ReadValue()
	if err == nil {
		if rest := bytes.TrimLeft(text[d.InputOffset():], " \t\r\n"); len(rest) > 0 {
			err = &jsontext.SyntacticError{ByteOffset: int64(len(text) - len(rest)), Err: errors.New("there is more text after the value")}
		}
	}
	if err == nil || err == io.EOF { //nolint:errorlint // only blank text gives it bare
		return nil
	}
	return notJSON(text, err)
}

// notJSON returns the problem for an error in decoding text.
func notJSON(text []byte, err error) *Problem {
	var syntax *jsontext.SyntacticError
	if !errors.As(err, &syntax) {
		return problem(http.StatusBadRequest, "the body is not JSON")
	}
	line, column := usertext.Position(text, int(syntax.ByteOffset))
	field := ""
	if syntax.JSONPointer != "" {
		field = ", in " + truncate(string(syntax.JSONPointer))
	}
	return problem(http.StatusBadRequest, "the body is not JSON: line %d, column %d%s: %v", line, column, field, syntax.Err)
}

// How many lists and objects enclose a component.
const (
	inState   = 1
	inPatches = 2
)

// checkExists returns a problem if a component in text has an _exists that is no boolean. A room would
// store it, and "false" would delete nothing. where is the place of text in the body. Any other fault is
// left for the room to find.
func checkExists(text []byte, where string, depth int) error {
	for d := lenientDecoder(text); ; {
		token, err := d.ReadToken()
		if err != nil {
			return nil //nolint:nilerr // the end of the text
		}
		if kind, read := d.StackIndex(d.StackDepth()); d.StackDepth() <= depth || kind != '{' || read%2 == 0 {
			continue
		}
		if d.StackDepth() == depth+1 && token.String() == "_exists" {
			if kind := d.PeekKind(); kind != 't' && kind != 'f' {
				return problem(http.StatusBadRequest, "/%s%s must be true or false, without quotes", where, truncate(string(d.StackPointer())))
			}
		}
		_, _ = d.ReadValue() // the next token has the same error
	}
}

// members iterates over the members of an object. The values alias text.
func members(text []byte, each func(name string, value jsontext.Value) error) error {
	d := lenientDecoder(text)
	broken := problem(http.StatusBadRequest, "the body is not JSON")
	if kind := d.PeekKind(); kind != '{' {
		if kind == '[' {
			return problem(http.StatusBadRequest, "the body is a list; a JSON Patch needs the Content-Type %s", jsonPatch)
		}
		if _, err := d.ReadValue(); err != nil {
			return broken
		}
		return problem(http.StatusBadRequest, "the body is not an object")
	}
	if _, err := d.ReadToken(); err != nil {
		return broken
	}
	for d.PeekKind() != '}' {
		name, err := d.ReadToken()
		if err != nil {
			return broken
		}
		member := name.String()
		value, err := d.ReadValue()
		if err != nil {
			return broken
		}
		end := int(d.InputOffset())
		if err := each(member, text[end-len(value):end]); err != nil {
			return err
		}
	}
	if _, err := d.ReadToken(); err != nil {
		return broken
	}
	if _, err := d.ReadToken(); !errors.Is(err, io.EOF) {
		return broken
	}
	return nil
}
