package rules

import (
	"bytes"
	"encoding/json"
	"slices"

	"github.com/weftsync/weft/internal/text/jsonvalue"
)

// Whoever may move a shape may also move the arrows that are attached to it, but not restyle them. So this file tells an
// arrow's geometry from its style. Geometry is the numbers and lists of numbers, except for the fields that a preset knows to
// be a person's choice. Here, the keys and the names of fields that methods take are canonical JSON.

// Style has the fields of a component that are no geometry, each with its default. A component without any geometry has
// the zero Style, which keeps the log short.
type Style struct {
	Fields map[string]json.RawMessage `json:"f,omitempty"` // by name
	Last   map[string]json.RawMessage `json:"l,omitempty"` // the lists of which only the last element is style
}

func (s Style) coversWholeComponent() bool { return s.Fields == nil }

// styles returns the value of [Access.Styles].
func (c *Config) styles() map[string]Style {
	styles := map[string]Style{}
	for name, described := range c.Schema {
		style := Style{map[string]json.RawMessage{}, map[string]json.RawMessage{}}
		for fieldName, def := range described.Fields {
			switch f := (Field{name, fieldName}); {
			case slices.Contains(c.ManualLast, f):
				style.Last[fieldName] = def.fallback()
			case slices.Contains(c.Manual, f) && !slices.Contains(c.Rotations, f):
				style.Fields[fieldName] = def.fallback()
			}
		}
		switch {
		case len(style.Fields) == 0: // it is all geometry
		case described.Sync == "ephemeral", described.Singleton: // it is no part of an arrow
		case len(style.Fields) == len(described.Fields):
			styles[name] = Style{}
		default:
			styles[name] = style
		}
	}
	return styles
}

// OnlyMoves reports whether a field's new value changes nothing but geometry. before is empty if the component lacks
// the field: a client's first edit of a component also sends the defaults of such fields.
func (a *Access) OnlyMoves(key, name, before, after []byte) bool {
	if slices.ContainsFunc(a.Follows, func(link FieldRef) bool { return link.In(key) && bytes.Equal(link.Quoted, name) }) {
		return len(before) == 0 && string(after) == "null" // a link is no geometry, so only its default passes
	}
	inner := func(text []byte) string { return string(text[1 : len(text)-1]) } // without the first and the last byte
	style, styled := a.Styles[inner(suffixIn(key))]
	fieldDefault := style.Fields[inner(name)]
	listDefault := style.Last[inner(name)]
	switch {
	case styled && style.coversWholeComponent():
		return false
	case fieldDefault != nil:
		return len(before) == 0 && jsonvalue.Equal(fieldDefault, after)
	case listDefault != nil && len(before) == 0:
		return sameLast(listDefault, after)
	case listDefault != nil:
		return sameLast(before, after)
	case len(before) == 0:
		return isNumeric(after) || string(after) == `""` || string(after) == "false"
	}
	return isNumeric(before) && isNumeric(after)
}

// IsGeometry reports whether a field that has a value is one that a move may write.
func (a *Access) IsGeometry(key, name, value []byte) bool {
	return a.OnlyMoves(key, name, value, value) // a write that changes nothing passes only for geometry
}

// isNumeric reports whether a value has only numbers. NaN travels as null, and a buffer may be an object of indices.
func isNumeric(text []byte) bool {
	const numbers = "0123456789.eE+-[], \t\r\nnul"
	if len(bytes.Trim(text, numbers)) == 0 {
		return true
	}
	return text[0] == '{' && len(bytes.Trim(text, numbers+`{}":`)) == 0
}

// sameLast reports whether two values are lists that end in the same number.
func sameLast(a, b []byte) bool {
	var x []float64
	var y []float64
	if json.Unmarshal(a, &x) != nil || json.Unmarshal(b, &y) != nil {
		return false
	}
	return len(x) > 0 && len(y) > 0 && x[len(x)-1] == y[len(y)-1]
}

// IsManual reports whether a change to a field can only come from a user; see [Config.Manual].
func (s *Set) IsManual(key, name string, before, after []byte) bool {
	f, ok := s.lookupField(key, name)
	if !ok {
		return false
	}
	if f.manual {
		return true
	}
	return f.manualLast && bytes.HasSuffix(before, []byte("]")) && !sameLast(before, after)
}

// Reroutes reports whether a field's new value, in an arrow or in its end, can change the arrow's geometry.
func (s *Set) Reroutes(key, name string, value []byte) bool {
	if s.rerouting[string(suffixIn([]byte(key)))+name] {
		return true
	}
	if f, ok := s.lookupField(key, name); ok && f.manual {
		return false
	}
	return isNumeric(value)
}

// MayBeDefault reports whether a value is a field's default, or the schema lacks the field.
func (s *Set) MayBeDefault(key, name string, value []byte) bool {
	f, ok := s.lookupField(key, name)
	return !ok || f.def == nil || jsonvalue.Equal(f.def.fallback(), value)
}
