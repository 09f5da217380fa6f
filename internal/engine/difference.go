package engine

import (
	"encoding/json"
	"iter"
	"strings"

	"github.com/weftsync/weft/internal/jsonequal"
)

// Difference returns a list of patches, for [Write], that turns the document from into the document
// to. The patches are new edits, so connected clients follow them and reconnecting clients do not
// undo them. Anything missing in to is deleted, except singletons and their fields, which a page
// cannot lose. The list is [] if there is nothing to change.
func Difference(from, to *Snapshot) json.RawMessage {
	patches, _ := CountedDifference(from, to)
	return patches
}

// CountedDifference is like [Difference], and also counts components and entities. A component that
// differs is written whole, because only then does a page migrate it.
func CountedDifference(from, to *Snapshot) (patches []byte, n Restored) {
	wanted := make(map[string]*component, to.Len())
	for _, c := range to.components() {
		if c.kind == live {
			wanted[c.key] = c
		}
	}
	var keys []string // of the components that differ
	deleted, changed := []byte("{"), []byte("{")
	for _, old := range from.components() {
		if old.kind != live {
			continue
		}
		c, removes := wanted[old.key], true
		delete(wanted, old.key)
		differs := false
		if c != nil {
			differs, removes = c.compare(old)
		}
		removes = removes && !isSingleton([]byte(old.key))
		if removes { // no patch can remove one field, so the component is deleted and created again
			deleted = append(append(comma(deleted, len(deleted) == 1), old.key...), `:{"_exists":false}`...)
		}
		switch {
		case differs && c.partial() && old.partial():
			changed = c.appendState(append(append(comma(changed, len(changed) == 1), c.key...), ':'))
			n.Changed++
		case c != nil && (differs || removes):
			changed = c.appendWhole(comma(changed, len(changed) == 1))
			n.Changed++
		case removes:
			n.Deleted++
		default:
			continue
		}
		keys = append(keys, old.key)
	}
	for _, c := range to.components() {
		if wanted[c.key] != nil {
			changed = c.appendWhole(comma(changed, len(changed) == 1))
			n.Created++
			keys = append(keys, c.key)
		}
	}
	n.Entities = countEntities(from, to, keys)
	patches = []byte("[")
	for _, p := range [][]byte{deleted, changed} {
		if len(p) > 1 {
			patches = append(append(comma(patches, len(patches) == 1), p...), '}')
		}
	}
	return append(patches, ']'), n
}

// valued yields the component's fields that have a value, except _exists.
func (c *component) valued() iter.Seq[*field] {
	return func(yield func(*field) bool) {
		for fields := range c.all() {
			for i := range fields {
				if f := &fields[i]; f.name != existsName && !f.value.isZero() && !yield(f) {
					return
				}
			}
		}
	}
}

// partial reports whether c is a singleton of which the room has only some edits; see [Document.revive].
// A page would reset its other fields if it came whole.
func (c *component) partial() bool {
	if !strings.HasPrefix(c.key, singletonPrefix) {
		return false
	}
	for i := range c.len() {
		if f := c.field(i); f.name == existsName && !f.value.isZero() {
			return false
		}
	}
	return true
}

// compare reports whether c has a value that old has not, and whether it lacks a field of old.
func (c *component) compare(old *component) (differs, lacks bool) {
	were := make(map[string]value, old.len())
	for f := range old.valued() {
		were[f.name] = f.value
	}
	for f := range c.valued() {
		differs = differs || !f.value.same(were[f.name])
		delete(were, f.name)
	}
	return differs, len(were) > 0
}

// appendWhole appends a member of a patch that creates the component.
func (c *component) appendWhole(b []byte) []byte {
	b = append(append(b, c.key...), `:{"_exists":true`...)
	for f := range c.valued() {
		b = f.value.appendJSON(append(append(append(b, ','), f.name...), ':'))
	}
	return append(b, '}')
}

// same reports whether two values are exactly equal, however they are encoded.
func (v value) same(other value) bool {
	if other.isZero() || v.isZero() {
		return v.isZero() == other.isZero()
	}
	return v == other || jsonequal.Values(v.appendJSON(nil), other.appendJSON(nil))
}

// Since returns a list of patches that turns an earlier state of the same room into s.
func (s *Snapshot) Since(earlier *Snapshot) json.RawMessage {
	if !s.Follows(earlier.timestamp) {
		return Difference(earlier, s)
	}
	patches, some := appendDiff([]byte("["), s.pages, missed{since: float64(earlier.timestamp)})
	if !some {
		return []byte("[]")
	}
	return append(patches, ']')
}
