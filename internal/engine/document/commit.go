package document

import (
	"slices"
	"time"

	"github.com/weftsync/weft/internal/engine/patch"
	"github.com/weftsync/weft/internal/wire"
)

// Edit is a list of patches to apply as one change.
type Edit struct {
	Patches      *wire.List
	Now          int64
	TombstoneTTL time.Duration
	// Authors has the authors of the entities that get new components. With Reassigns, they also replace the
	// authors of existing components, which the replay of a ChangeEdit would not do.
	Authors   Authors
	Reassigns bool
	// OmitsUnknown treats the components that the document has never had like deleted components; see [Document.Commit].
	OmitsUnknown bool
	// KeepsText means that nobody changes or reuses the text of Patches, so the journal needs no copy.
	KeepsText bool
	// MayRepeat means that the same components may be updated again at once, as in a drag. They then stay unpacked.
	MayRepeat bool
}

// Commit applies an edit under the next timestamp, and records it in the journal. It removes updates to deleted
// components from the list, because a client would let such an update undo the deletion. It returns false if a
// delta is rejected, in which case the document must be rolled back; see [Document.MayExceed].
func (d *Document) Commit(e *Edit) bool {
	before, first, slabs := d.timestamp, d.Len(), len(d.slabs)
	d.noteWriteTime(e.Now, e.TombstoneTTL)
	d.timestamp, d.updatedDead, d.updatedUnknown = d.Next(), false, false
	d.Journal.beginChange()
	d.mayRepeat = e.MayRepeat
	if !d.Apply(e.Patches, d.timestamp) {
		return false
	}
	if e.Reassigns {
		first = 0
	}
	if authors := d.assignAuthors(e.Authors, first, d.timestamp); d.Journal != nil {
		d.Journal.applied(d, before, e, authors)
	}
	if d.updatedDead || d.updatedUnknown && e.OmitsUnknown {
		omitDeadUpdates(d, e)
	}
	d.changed = e.Now
	d.undelete()
	d.packNewSlabs(slabs)
	d.packNextSlab()
	return true
}

// Apply applies a list of patches and stamps its fields with timestamp, without counting a change. It is for
// presence and for copies of a document. It stops and returns false at a delta that is rejected.
func (d *Document) Apply(l *wire.List, timestamp int64) bool {
	for _, p := range l.Patches {
		if !d.apply(p, timestamp) {
			return false
		}
	}
	return true
}

// apply applies one patch and stamps its fields with timestamp. It stops and returns false at a
// delta that [Component.set] rejects, in which case the document must be rolled back.
func (d *Document) apply(entries wire.ComponentPatches, timestamp int64) bool {
	isBulk, flips := len(entries) >= bulkEntries && !d.presence, false
	for i := range entries {
		p := &entries[i]
		at, known := d.position(p.Key)
		was := absent
		if known {
			was = d.at(at).kind
		}
		if was != live && p.Exists == wire.Updates {
			d.updatedDead, d.updatedUnknown = d.updatedDead || was == tombstone, d.updatedUnknown || was == absent
			if d.Journal != nil {
				d.Journal.dropped[p] = true
			}
			continue // drop an update to a missing component
		}
		if d.Journal != nil {
			d.Journal.flips.note((was == live) == (p.Exists == wire.Deletes))
		}
		if !known {
			at = uint32(d.Len())
		}
		revives := was == tombstone && p.Exists != wire.Deletes
		if isBulk && !revives && (p.Exists != wire.Updates || !d.mayRepeat) {
			d.packBeforeWrite(at)
		}
		c := d.writable(at, known, p.Key, timestamp)
		if p.Exists == wire.Deletes {
			c.delete(d, p.Fields, timestamp)
			flips = true
			continue
		}
		if was != live {
			c.dropValues(d)
			c.dropUnwritten(d)
			c.kind, flips = live, true
		}
		if !c.merge(d, p.Fields, timestamp) {
			return false
		}
		if isBulk && revives { // these come in any order, so their slabs are complete only at the end
			c.pack()
		}
	}
	if isBulk && flips {
		d.packSlabsOf(timestamp)
	}
	return true
}

// omitDeadUpdates takes the updates to deleted components out of an edit that has been applied.
func omitDeadUpdates(d *Document, e *Edit) {
	patch.Omit(e.Patches, func(p wire.ComponentPatch) bool {
		c := d.Get(p.Key)
		return p.Exists == wire.Updates && (c != nil && c.kind == tombstone || e.OmitsUnknown && d.Live(p.Key) == nil)
	})
}

// undelete clears the mark of a deleted room, because any change brings the room back.
func (d *Document) undelete() {
	if r := d.Record(); r.Deleted != 0 {
		r.Deleted = 0
		d.SetRecord(r)
	}
}

// ResendWhole extends the latest change, whose text is list, by a patch that writes the given components whole.
// It returns the new text. The fields get the change's timestamp, so that a returning client gets them too.
func (d *Document) ResendWhole(list []byte, keys []string) []byte {
	entries := []byte("{")
	for _, key := range keys {
		if d.Live([]byte(key)) == nil {
			continue
		}
		at, _ := d.positionOf(key)
		c := d.writable(at, true, nil, d.timestamp)
		c.set(d, &patch.ExistsTrue, d.timestamp)
		for i := range c.Len() {
			c.change(d, i, d.timestamp).Timestamp = d.timestamp
		}
		entries = c.appendWhole(patch.Comma(entries, len(entries) == 1))
	}
	if len(entries) == 1 {
		return list
	}
	d.Journal.resentWhole(d, keys)
	return slices.Concat(list[:len(list)-1], []byte(","), entries, []byte("}]"))
}
