package reword

import (
	"slices"

	"github.com/weftsync/weft/internal/engine/document"
	"github.com/weftsync/weft/internal/engine/patch"
	"github.com/weftsync/weft/internal/wire"
)

// ErasureFilter keeps a client from writing erased content back into a room.
type ErasureFilter struct {
	Predates bool // the client was last here before the latest erasure
	// ToDrop has the sorted hashes of the keys that were dropped from the client's reconnect. The client's next patch
	// may repeat those edits. The list is never changed in place, because a checkpoint may share it.
	ToDrop []uint64
}

// maxToDrop bounds [ErasureFilter.ToDrop]. A full list stands for all keys.
const maxToDrop = 4096

// Reconnected notes the last timestamp that the client has seen.
func (f *ErasureFilter) Reconnected(d *document.Document, last float64) {
	f.Predates = last > 0 && last < float64(d.Record().Erased)
}

// Filter removes the entries that may date from before an erasure, and has them corrected.
func (f *ErasureFilter) Filter(d *document.Document, w *patch.Write) {
	if w.From(patch.Offline) {
		w.CorrectWhole(f.filterOffline(d, &w.Document)...)
	} else if f.ToDrop != nil || f.Predates {
		w.CorrectWhole(f.filterEdit(d, &w.Document)...)
	}
}

// filterOffline drops all offline edits of a client that predates the erasure. Another client may have no timestamp
// yet, or may have lost its socket while it was being corrected. If such a client writes an erased component, its
// entries for erased components and erased singletons are dropped.
func (f *ErasureFilter) filterOffline(d *document.Document, l *wire.List) (dropped wire.ComponentPatches) {
	if f.ToDrop = nil; !f.Predates && !writesErased(d, l) {
		return nil
	}
	dropped = patch.TakeOut(l, func(key []byte) bool { return f.Predates || d.IsErased(d.Get(key)) })
	for _, p := range dropped[:min(len(dropped), maxToDrop)] {
		f.ToDrop = append(f.ToDrop, patch.Hash(p.Key, nil))
	}
	slices.Sort(f.ToDrop)
	return dropped
}

// filterEdit drops the keys that were dropped from the preceding reconnect. A client that predates the erasure also
// has unsent edits and an undo history. So if its patch writes any erased component, the whole patch is dropped.
func (f *ErasureFilter) filterEdit(d *document.Document, l *wire.List) (dropped wire.ComponentPatches) {
	all := len(f.ToDrop) == maxToDrop || f.Predates && writesErased(d, l)
	dropped = patch.TakeOut(l, func(key []byte) bool {
		_, found := slices.BinarySearch(f.ToDrop, patch.Hash(key, nil))
		return found || all
	})
	f.ToDrop = nil
	return dropped
}

// writesErased reports whether l creates or updates a component that is still erased. Singletons do not
// count, because a client never removes them.
func writesErased(d *document.Document, l *wire.List) bool {
	return d.Record().Erased != 0 && slices.ContainsFunc(l.Patches, func(entries wire.ComponentPatches) bool {
		return slices.ContainsFunc(entries, func(p wire.ComponentPatch) bool {
			return p.Exists != wire.Deletes && !patch.IsSingleton(p.Key) && d.IsErased(d.Get(p.Key))
		})
	})
}
