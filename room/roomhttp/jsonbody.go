package roomhttp

import (
	"bytes"
	"encoding/json/jsontext"
	"errors"
	"fmt"
	"io"
	"net/http"

	"github.com/weftsync/weft/internal/text/usertext"
)

// decodeBody returns a body as one JSON value in UTF-8, or nil if it is blank.
func decodeBody(sent []byte) ([]byte, error) {
	text, err := usertext.DecodeJSON(sent)
	fault, ok := errors.AsType[*usertext.Error](err)
	if !ok {
		return text, err
	}
	if text, err := usertext.Decode(sent); err == nil && len(bytes.TrimSpace(text)) == 0 {
		return nil, nil
	}
	return nil, notJSON(fault.Field, fault.Error())
}

// ambiguous returns the problem for JSON that a strict decoder has refused, as for a duplicate name.
func ambiguous(text []byte, err error) *Problem {
	syntax, ok := errors.AsType[*jsontext.SyntacticError](err)
	if !ok {
		return problem(http.StatusBadRequest, "the body is not JSON")
	}
	line, column := usertext.Position(text, int(syntax.ByteOffset))
	return notJSON(string(syntax.JSONPointer), fmt.Sprintf("line %d, column %d: %v", line, column, syntax.Err))
}

func notJSON(field, why string) *Problem {
	if field != "" {
		field = "in " + truncate(field) + ", "
	}
	return problem(http.StatusBadRequest, "the body is not JSON: %s%s", field, why)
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
	for d := usertext.NewJSONDecoder(text); ; {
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
	d := usertext.NewJSONDecoder(text)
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
