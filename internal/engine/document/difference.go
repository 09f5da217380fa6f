package document

import (
	"encoding/json"
	"iter"
	"slices"
	"strings"

	"github.com/weftsync/weft/internal/engine/meta"
	"github.com/weftsync/weft/internal/engine/patch"
	"github.com/weftsync/weft/internal/engine/value"
	"github.com/weftsync/weft/internal/memory/pieces"
)

// Difference returns a list of patches that turns the document from into the document
// to. The patches are new edits, so connected clients follow them and reconnecting clients do not
// undo them. Anything missing in to is deleted, except singletons and their fields, which a client
// cannot lose. The list is [] if there is nothing to change.
func Difference(from, to *Snapshot) json.RawMessage {
	patches, _ := CountedDifference(from, to)
	return patches
}

// CountedDifference is like [Difference], and also counts components and entities. A component that
// differs is written whole, because only then does a client migrate it.
func CountedDifference(from, to *Snapshot) (patches []byte, n meta.Restored) {
	wanted := make(map[string]*Component, to.Len())
	for _, c := range to.components() {
		if c.kind == live {
			wanted[c.Key] = c
		}
	}
	var keys []string // of the components that differ
	deleted, changed := []byte("{"), []byte("{")
	for _, old := range from.components() {
		if old.kind != live {
			continue
		}
		c, removes := wanted[old.Key], true
		delete(wanted, old.Key)
		differs := false
		if c != nil {
			differs, removes = c.Compare(old)
		}
		removes = removes && !patch.IsSingleton(old.Key)
		if removes { // no patch can remove one field, so the component is deleted and created again
			deleted = append(append(patch.Comma(deleted, len(deleted) == 1), old.Key...), `:{"_exists":false}`...)
		}
		switch {
		case differs && c.isPartialSingleton() && old.isPartialSingleton():
			changed = c.AppendState(append(append(patch.Comma(changed, len(changed) == 1), c.Key...), ':'))
			n.Changed++
		case c != nil && (differs || removes):
			changed = c.appendWhole(patch.Comma(changed, len(changed) == 1))
			n.Changed++
		case removes:
			n.Deleted++
		default:
			continue
		}
		keys = append(keys, old.Key)
	}
	for _, c := range to.components() {
		if wanted[c.Key] != nil {
			changed = c.appendWhole(patch.Comma(changed, len(changed) == 1))
			n.Created++
			keys = append(keys, c.Key)
		}
	}
	n.Entities = countEntities(from, to, keys)
	patches = append(pieces.Make(len(deleted)+len(changed)+len("[},}]")), '[')
	for _, p := range [][]byte{deleted, changed} {
		if len(p) > 1 {
			patches = append(pieces.Append(patch.Comma(patches, len(patches) == 1), p), '}')
		}
	}
	return append(patches, ']'), n
}

// isPartialSingleton reports whether c is a singleton that clients have from their initial state, and of which the
// room has only the edited fields. A client would reset the other fields if c were sent whole.
func (c *Component) isPartialSingleton() bool {
	for f := range c.Fields() {
		if f.Name == patch.ExistsName && !f.Value.IsZero() {
			return false
		}
	}
	return patch.IsSingleton(c.Key)
}

// Compare reports whether c has a value that old has not, and whether it lacks a field of old.
func (c *Component) Compare(old *Component) (differs, missing bool) {
	were := make(map[string]value.Value, old.Len())
	for f := range old.Values() {
		were[f.Name] = f.Value
	}
	for f := range c.Values() {
		differs = differs || !f.Value.Equal(were[f.Name])
		delete(were, f.Name)
	}
	return differs, len(were) > 0
}

// appendWhole appends a member of a patch that creates the component.
func (c *Component) appendWhole(b []byte) []byte {
	b = append(append(b, c.Key...), `:{"_exists":true`...)
	for f := range c.Values() {
		b = f.Value.AppendJSON(append(append(append(b, ','), f.Name...), ':'))
	}
	return append(b, '}')
}

// Since returns a list of patches that turns an earlier state of the same room into s.
func (s *Snapshot) Since(earlier *Snapshot) json.RawMessage {
	if !s.Follows(earlier.timestamp) {
		return Difference(earlier, s)
	}
	patches, some := s.slabs.AppendDiff([]byte("["), Missed{Since: float64(earlier.timestamp)})
	if !some {
		return []byte("[]")
	}
	return append(patches, ']')
}

// MissingFrom returns the components of s that d does not have.
func MissingFrom(d *Document, s *Snapshot) *Snapshot {
	missing := new(Snapshot)
	for _, c := range s.components() {
		if d.Live([]byte(c.Key)) == nil {
			missing.add(c)
		}
	}
	return missing
}

// Keys yields the keys of s as canonical JSON strings, each with whether its component is live.
func Keys(s *Snapshot) iter.Seq2[string, bool] {
	return func(yield func(string, bool) bool) {
		for _, c := range s.components() {
			if !yield(c.Key, c.kind == live) {
				return
			}
		}
	}
}

// Entities returns the number of live components of each entity of s.
func Entities(s *Snapshot) map[string]int {
	sizes := map[string]int{}
	for key, isLive := range Keys(s) {
		if entity, ok := patch.EntityOf(key); ok && isLive {
			sizes[entity]++
		}
	}
	return sizes
}

// countEntities counts the entities of the keys that differ between two documents.
func countEntities(from, to *Snapshot, keys []string) (n meta.Counts) {
	before, after, seen := Entities(from), Entities(to), map[string]bool{}
	for _, key := range keys {
		if entity, ok := patch.EntityOf(key); ok && !seen[entity] {
			seen[entity] = true
			meta.TouchOf(before[entity] > 0, after[entity] > 0).Add(&n)
		}
	}
	return n
}

// WithComponents expands a list of keys and entity ids by the keys that s has for those entities. The result is sorted.
func WithComponents(names []string, s *Snapshot) []string {
	if names == nil {
		return nil
	}
	ids, all := map[string]bool{}, slices.Clone(names)
	for _, name := range names {
		ids[strings.TrimSuffix(name, `"`)] = true
	}
	for key := range Keys(s) {
		if entity, ok := patch.EntityOf(key); ok && ids[entity] {
			all = append(all, key)
		}
	}
	slices.Sort(all)
	return slices.Compact(all)
}

// CompleteEntities prepares two snapshots for [CountedDifference]: from is a part of d, and to is its replacement.
// It adds the other components of their entities to both, so that an entity that stays does not count as created or
// deleted.
func CompleteEntities(d *Document, from, to *Snapshot) {
	entities, listed := map[string]bool{}, map[string]bool{}
	for _, part := range []*Snapshot{from, to} {
		for key := range Keys(part) {
			if entity, ok := patch.EntityOf(key); ok {
				entities[entity], listed[key] = true, true
			}
		}
	}
	for _, c := range d.Snapshot().components() {
		if entity, ok := patch.EntityOf(c.Key); ok && c.kind == live && entities[entity] && !listed[c.Key] {
			from.add(c)
			to.add(c)
		}
	}
}
