package room

import (
	"encoding/json"
	"slices"

	"github.com/go-json-experiment/json/jsontext"
)

// Difference returns a list of patches, for [Write], that turns the document from into the document
// to. The patches are new edits, so connected clients follow them and reconnecting clients do not
// undo them. Anything missing in to is deleted. The list is [] if the documents have the same
// content.
func Difference(from, to *Snapshot) json.RawMessage {
	wanted := make(map[string]*component, to.Len())
	for _, c := range to.components() {
		if c.kind == live {
			wanted[c.key] = c
		}
	}
	deleted, changed := []byte("{"), []byte("{")
	for _, old := range from.components() {
		if old.kind != live {
			continue
		}
		c := wanted[old.key]
		delete(wanted, old.key)
		if c != nil && c.hasAll(old) {
			changed = c.appendChanged(changed, old)
			continue
		}
		deleted = append(append(comma(deleted, len(deleted) == 1), old.key...), `:{"_exists":false}`...)
		if c != nil { // no patch can remove one field, so recreate the component; the published client would keep the field
			changed = c.appendNew(changed)
		}
	}
	for _, c := range to.components() {
		if wanted[c.key] != nil {
			changed = c.appendNew(changed)
		}
	}
	var patches [][]byte
	for _, p := range [][]byte{deleted, changed} {
		if len(p) > 1 {
			patches = append(patches, append(p, '}'))
		}
	}
	list := []byte("[")
	for i, p := range patches {
		list = append(comma(list, i == 0), p...)
	}
	return append(list, ']')
}

// values returns the component's fields that have a value, except _exists.
func (c *component) values() map[string]value {
	values := make(map[string]value, c.len())
	for fields := range c.all() {
		for i := range fields {
			if f := &fields[i]; f.name != existsName && !f.value.isZero() {
				values[f.name] = f.value
			}
		}
	}
	return values
}

// hasAll reports whether c has every field that old has.
func (c *component) hasAll(old *component) bool {
	values := c.values()
	for name := range old.values() {
		if _, ok := values[name]; !ok {
			return false
		}
	}
	return true
}

// appendNew appends a member of a patch that creates the component.
func (c *component) appendNew(b []byte) []byte {
	b = append(append(comma(b, len(b) == 1), c.key...), `:{"_exists":true`...)
	return append(c.appendValues(b, nil, false), '}')
}

// appendChanged appends a patch member with the fields that are missing or different in old, if
// there are any.
func (c *component) appendChanged(b []byte, old *component) []byte {
	start := len(b)
	b = append(append(comma(b, len(b) == 1), c.key...), `:{`...)
	empty := len(b)
	if b = c.appendValues(b, old.values(), true); len(b) == empty {
		return b[:start]
	}
	return append(b, '}')
}

// appendValues appends the fields, skipping unchanged ones.
func (c *component) appendValues(b []byte, were map[string]value, first bool) []byte {
	for fields := range c.all() {
		for i := range fields {
			f := &fields[i]
			if f.name == existsName || f.value.isZero() || f.value.same(were[f.name]) {
				continue
			}
			b = append(append(comma(b, first), f.name...), ':')
			b, first = f.value.appendJSON(b), false
		}
	}
	return b
}

// same reports whether two values are equal, ignoring how they are encoded.
func (v value) same(other value) bool {
	if other.isZero() || v.isZero() {
		return v.isZero() == other.isZero()
	}
	if v == other {
		return true
	}
	a, b := jsontext.Value(v.appendJSON(nil)), jsontext.Value(other.appendJSON(nil))
	if slices.Equal(a, b) {
		return true
	}
	return a.Canonicalize() == nil && b.Canonicalize() == nil && slices.Equal(a, b)
}
