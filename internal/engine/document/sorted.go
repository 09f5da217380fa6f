package document

import (
	"cmp"
	"iter"
	"slices"
	"strings"
	"sync/atomic"
)

// keyOrder has the positions of a document's first keys, sorted by entity and then by position. A key keeps its position
// and new keys go to the end, so the snapshots of one document share a keyOrder, and a reader sorts only the keys that
// are new. It is empty until somebody reads in that order, and is safe for concurrent use.
type keyOrder struct {
	sorted atomic.Pointer[[]uint32] // never changed in place
}

// LiveByEntity returns a function that yields the components of s that exist, by their entities' ids and then in the
// document's order. It begins with the first id that is not less than from. An id is spelled as in a key, without quotes.
func LiveByEntity(s *Snapshot) func(from string) iter.Seq[*Component] {
	sorted := s.sortedPositions()
	return func(from string) iter.Seq[*Component] {
		first, _ := slices.BinarySearchFunc(sorted, from, func(at uint32, id string) int { return strings.Compare(s.entityAt(at), id) })
		return func(yield func(*Component) bool) {
			for _, at := range sorted[first:] {
				if c := s.slabs.at(at); c.kind == live && !yield(c) {
					return
				}
			}
		}
	}
}

func (s *Snapshot) entityAt(i uint32) string {
	key := s.slabs.at(i).Key
	id, _, _ := strings.Cut(key[1:len(key)-1], "/")
	return id
}

// sortedPositions returns all positions of s in the order of a [keyOrder]. The caller must not change them.
func (s *Snapshot) sortedPositions() []uint32 {
	order := cmp.Or(s.order, new(keyOrder))
	shared := order.sorted.Load()
	var known []uint32
	if shared != nil {
		known = *shared
	}
	switch n := s.Len(); {
	case len(known) == n:
		return known
	case len(known) > n: // a later snapshot has been read
		return slices.DeleteFunc(slices.Clone(known), func(at uint32) bool { return int(at) >= n })
	}
	all := s.withNewPositions(known)
	order.sorted.CompareAndSwap(shared, &all)
	return all
}

// withNewPositions merges the positions that known lacks into a copy of it.
func (s *Snapshot) withNewPositions(known []uint32) []uint32 {
	type key struct {
		entity string
		at     uint32
	}
	compare := func(a, b key) int { return cmp.Or(strings.Compare(a.entity, b.entity), cmp.Compare(a.at, b.at)) }
	added := make([]key, 0, s.Len()-len(known))
	for at := uint32(len(known)); int(at) < s.Len(); at++ {
		added = append(added, key{s.entityAt(at), at})
	}
	slices.SortFunc(added, compare)
	all := make([]uint32, 0, s.Len())
	for _, k := range added {
		before, _ := slices.BinarySearchFunc(known, k, func(at uint32, k key) int { return compare(key{s.entityAt(at), at}, k) })
		all = append(append(all, known[:before]...), k.at)
		known = known[before:]
	}
	return append(all, known...)
}
