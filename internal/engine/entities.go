package engine

import (
	"iter"
	"slices"
	"strings"
)

// Counts says how many things were created, changed and deleted.
type Counts struct {
	Created int `json:"created"`
	Changed int `json:"changed"`
	Deleted int `json:"deleted"`
}

// Add counts one thing. One that was created or deleted is not also changed.
func (t Touch) Add(to *Counts) {
	if t&TouchCreated != 0 {
		to.Created++
	}
	if t&TouchDeleted != 0 {
		to.Deleted++
	}
	if t == TouchChanged {
		to.Changed++
	}
}

// TouchOf says what happened to something that was touched, from whether it existed before and after.
func TouchOf(before, after bool) Touch {
	switch {
	case before && after:
		return TouchChanged
	case after:
		return TouchCreated
	case before:
		return TouchDeleted
	}
	return 0
}

// EntityOf returns the entity that a key belongs to. The key is a canonical JSON string, and the entity
// lacks the closing quote. ok is false for a singleton, and for a key without a slash.
func EntityOf(key string) (entity string, ok bool) { return entityOf(key) }

// Names reports whether a name is a key or the id of its entity. Both are canonical JSON strings.
func Names(name, key string) bool {
	entity, ok := entityOf(key)
	return name == key || ok && entity == strings.TrimSuffix(name, `"`)
}

// Keys yields the keys of s as canonical JSON strings, each with whether its component is live.
func Keys(s *Snapshot) iter.Seq2[string, bool] {
	return func(yield func(string, bool) bool) {
		for _, c := range s.components() {
			if !yield(c.key, c.kind == live) {
				return
			}
		}
	}
}

// Entities returns the number of live components of each entity of s.
func Entities(s *Snapshot) map[string]int {
	sizes := map[string]int{}
	for key, isLive := range Keys(s) {
		if entity, ok := entityOf(key); ok && isLive {
			sizes[entity]++
		}
	}
	return sizes
}

// countEntities counts the entities of the keys that differ between two documents.
func countEntities(from, to *Snapshot, keys []string) (n Counts) {
	before, after, seen := Entities(from), Entities(to), map[string]bool{}
	for _, key := range keys {
		if entity, ok := entityOf(key); ok && !seen[entity] {
			seen[entity] = true
			TouchOf(before[entity] > 0, after[entity] > 0).Add(&n)
		}
	}
	return n
}

// withComponents returns a sorted set of names, and of the keys that s has for the entities among them.
func withComponents(names []string, s *Snapshot) []string {
	if names == nil {
		return nil
	}
	ids, all := map[string]bool{}, slices.Clone(names)
	for _, name := range names {
		ids[strings.TrimSuffix(name, `"`)] = true
	}
	for key := range Keys(s) {
		if entity, ok := entityOf(key); ok && ids[entity] {
			all = append(all, key)
		}
	}
	slices.Sort(all)
	return slices.Compact(all)
}

// completeEntities prepares a part of d, and what is to replace it, for [CountedDifference]. It adds the
// other components of their entities to both, so that an entity that stays does not count as created or
// deleted.
func (d *Document) completeEntities(from, to *Snapshot) {
	entities, listed := map[string]bool{}, map[string]bool{}
	for _, part := range []*Snapshot{from, to} {
		for key := range Keys(part) {
			if entity, ok := entityOf(key); ok {
				entities[entity], listed[key] = true, true
			}
		}
	}
	for _, c := range d.Snapshot().components() {
		if entity, ok := entityOf(c.key); ok && c.kind == live && entities[entity] && !listed[c.key] {
			from.add(c)
			to.add(c)
		}
	}
}
