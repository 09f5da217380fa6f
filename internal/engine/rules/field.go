package rules

// Field names a field of a component.
type Field struct {
	Component string `json:"c"`
	Name      string `json:"f"`
}

// FieldRef is a field with its names as a patch has them, so that no patch need be decoded.
type FieldRef struct {
	Field
	Suffix string `json:"-"` // how the keys of its component end, from the slash on, as canonical JSON
	Quoted []byte `json:"-"` // its name as canonical JSON
}

// In reports whether a key belongs to the field's component.
func (s *FieldRef) In(key []byte) bool { return string(suffixIn(key)) == s.Suffix }

// prepare fills in Suffix and Quoted.
func (s *FieldRef) prepare() {
	s.Suffix = suffixOf(s.Component)
	s.Quoted = []byte(quoted(s.Name))
}

// prepared returns a copy of refs that is ready for use.
func prepared(refs []FieldRef) (list []FieldRef) {
	for _, ref := range refs {
		ref.prepare()
		list = append(list, ref)
	}
	return list
}
