package rules

import (
	"bytes"

	"github.com/weftsync/weft/internal/jsonequal"
)

// IsChosen reports whether only a person changes a field in this way; see [Config.Chosen]. The key and the name are canonical JSON.
func (s *Set) IsChosen(key, name string, before, after []byte) bool {
	last := func(list []byte) []byte {
		return bytes.TrimSuffix(list[bytes.LastIndexAny(list, "[,")+1:], []byte("]"))
	}
	f := s.fieldAt(key, name)
	return f != nil && (f.chosen || f.chosenLast && bytes.HasSuffix(before, []byte("]")) && !jsonequal.Values(last(before), last(after)))
}

// MayBeDefault reports whether a value is a field's default, or the schema lacks the field.
func (s *Set) MayBeDefault(key, name string, value []byte) bool {
	f := s.fieldAt(key, name)
	return f == nil || f.def == nil || jsonequal.Values(f.def.fallback(), value)
}

func (s *Set) fieldAt(key, name string) *field {
	if c := s.components[string(suffixIn([]byte(key))[1:])]; c != nil {
		return c.fields[name]
	}
	return nil
}

func prepared(spots []Spot) (list []Spot) {
	for _, spot := range spots {
		spot.prepare()
		list = append(list, spot)
	}
	return list
}
