package rules

import "github.com/weftsync/weft/internal/jsonequal"

// IsChosen reports whether a field is among [Config.Chosen]. The key and the name are canonical JSON.
func (s *Set) IsChosen(key, name string) bool {
	f := s.fieldAt(key, name)
	return f != nil && f.chosen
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
