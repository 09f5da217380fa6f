package roomhttp

import (
	"bytes"
	"encoding/json/jsontext"
	"maps"
	"slices"
	"strconv"

	"github.com/weftsync/weft/internal/engine/patch"
	"github.com/weftsync/weft/internal/memory/pieces"
	"github.com/weftsync/weft/internal/text/jsonvalue"
)

// A JSON value is an object, a list ([]any), a bool, nil, or a raw string or number
// ([jsontext.Value]). Raw values can be long, so they may alias the decoded input.

// object is a JSON object.
type object = map[string]any

// decode reads a JSON value.
func decode(text []byte) (any, error) {
	return decodeNext(text, jsontext.NewDecoder(bytes.NewBuffer(text), jsontext.AllowDuplicateNames(true), jsontext.AllowInvalidUTF8(true)))
}

func decodeNext(text []byte, d *jsontext.Decoder) (any, error) {
	switch d.PeekKind() {
	case '{':
		o := object{}
		return o, decodeAll(d, func() error {
			name, err := d.ReadToken()
			if err == nil {
				key := name.String()
				o[key], err = decodeNext(text, d)
			}
			return err
		})
	case '[':
		list := []any{}
		err := decodeAll(d, func() error {
			value, err := decodeNext(text, d)
			list = append(pieces.GrowList(list), value)
			return err
		})
		return list, err
	}
	value, err := d.ReadValue()
	if err != nil {
		return nil, err
	}
	switch value.Kind() {
	case 'n':
		return nil, nil
	case 't', 'f':
		return value.Kind() == 't', nil
	}
	end := int(d.InputOffset())
	return jsontext.Value(text[end-len(value) : end]), nil
}

// decodeAll reads a list or an object; next reads an element.
func decodeAll(d *jsontext.Decoder, next func() error) error {
	_, err := d.ReadToken()
	for err == nil && d.PeekKind() != ']' && d.PeekKind() != '}' {
		err = next()
	}
	if err == nil {
		_, err = d.ReadToken()
	}
	return err
}

// encode appends a value as JSON, the members of objects sorted by their names.
func encode(b []byte, value any) []byte {
	b = pieces.GrowByHalf(b, len("false,"))
	switch value := value.(type) {
	case object:
		b = append(b, '{')
		for i, name := range slices.Sorted(maps.Keys(value)) {
			b, _ = jsontext.AppendQuote(pieces.GrowByHalf(patch.Comma(b, i == 0), len(name)+len(`,"":`)), name) // fails only on invalid UTF-8, which it replaces
			b = encode(append(b, ':'), value[name])
		}
		return append(b, '}')
	case []any:
		b = append(b, '[')
		for i := range value {
			b = encode(patch.Comma(b, i == 0), value[i])
		}
		return append(b, ']')
	case bool:
		return strconv.AppendBool(b, value)
	case jsontext.Value:
		return pieces.Append(b, []byte(value))
	}
	return append(b, "null"...)
}

// equal compares JSON values: numbers by value, strings regardless of escaping, and objects
// regardless of member order. It counts the text of a that it has to parse, which may be far longer
// than b: 1.000 equals 1 with any number of zeros.
func (p *patching) equal(a, b any) bool {
	switch a := a.(type) {
	case object:
		b, ok := b.(object)
		return ok && maps.EqualFunc(a, b, p.equal)
	case []any:
		b, ok := b.([]any)
		return ok && slices.EqualFunc(a, b, p.equal)
	case jsontext.Value:
		b, ok := b.(jsontext.Value)
		switch {
		case !ok || a.Kind() != b.Kind():
			return false
		case bytes.Equal(a, b):
			return true
		}
		p.copied += len(a)
		if a.Kind() == '"' {
			x, _ := jsontext.AppendUnquote(nil, a) // already validated by decode
			y, _ := jsontext.AppendUnquote(nil, b)
			return bytes.Equal(x, y)
		}
		return jsonvalue.EqualNumbers(a, b)
	}
	if _, ok := b.(bool); !ok && b != nil {
		return false
	}
	return a == b
}
