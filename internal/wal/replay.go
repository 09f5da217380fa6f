package wal

import (
	"cmp"
	"errors"
	"slices"
	"time"

	"github.com/weftsync/weft/internal/engine/document"
	"github.com/weftsync/weft/internal/engine/meta"
)

// Replayed is a stored room with its tail.
type Replayed struct {
	Snapshot *document.Snapshot // the stored room itself, which may be nil, unless Changed is set
	Changed  bool
	Changes  []document.Change // for the history
	// Lost says why some changes of the tail are not in Snapshot, or is nil.
	Lost error
}

var (
	errOtherRoom = errors.New("the stored room is not the state that the log continues, as after a backup was put back")
	errHole      = errors.New("the log lacks an earlier change of the room")
)

// Replay applies a room's tail, if it has any, to the stored room. files is [Home.Files].
func (t *Tails) Replay(room string, stored *document.Snapshot, files bool) Replayed {
	return t.rooms[room].replay(stored, files, t.Whole)
}

func (t tail) replay(stored *document.Snapshot, files, whole bool) Replayed {
	out, base := Replayed{Snapshot: stored}, cmp.Or(stored, new(document.Snapshot))
	entries := t.entries()
	if len(entries) == 0 {
		return out
	}
	end, known, found := entries[len(entries)-1].after, t.states(), fingerprintOf(base, files)
	switch {
	case base.Erased() > end:
		return out
	case files && !continues(known, found, whole):
		out.Lost = errOtherRoom
		return out
	}
	d := out.apply(base, entries)
	if !out.Changed {
		if !base.Follows(end) {
			out.Lost = cmp.Or(out.Lost, errOtherRoom)
		}
		return out
	}
	if d.Timestamp() != end {
		out.Lost = cmp.Or(out.Lost, errHole)
	}
	if found.bans != 0 && !slices.ContainsFunc(known, func(f fingerprint) bool { return f.bans == found.bans }) {
		// Another node, or a save that the log has missed, has stored bans or grants. They leave the timestamp as it is,
		// so the tail still applies, and would lift them.
		d.SetRecord(meta.AddMeasures(d.Record(), document.MeasuresOf(base)))
	}
	resume := max(meta.Clock(time.Now()), end+1)
	for _, gap := range base.Forgotten() { // the storage may know that the clock was set back
		resume = max(resume, gap.Before)
	}
	out.Snapshot = d.Snapshot().Resume(resume)
	return out
}

// entries leaves out an invalid entry, which then counts as a hole.
func (t tail) entries() (list []entry) {
	for _, r := range t {
		if r.kind != kindEntry {
			continue
		}
		if e, err := parseEntry(r.body); err == nil {
			list = append(list, e)
		}
	}
	return list
}

// states returns the tail's checkpoint, and the saves that began after it.
func (t tail) states() (list []fingerprint) {
	for _, r := range t {
		if r.kind != kindEntry {
			list = append(list, parseCheckpoint(r.body).fingerprint)
		}
	}
	return list
}

// continues reports whether a stored file is among the known states. A log that is not whole, or has lost its
// checkpoint to damage, may not know of a save. It only refuses a file that contradicts it.
func continues(known []fingerprint, stored fingerprint, whole bool) bool {
	alike := func(f fingerprint) bool { return f.timestamp == stored.timestamp }
	return slices.ContainsFunc(known, func(f fingerprint) bool { return alike(f) && f.sum == stored.sum }) ||
		(!whole || len(known) == 0) && !slices.ContainsFunc(known, alike)
}

// apply applies every entry that begins where the document is. The other entries are in base already, or follow a hole.
func (out *Replayed) apply(base *document.Snapshot, entries []entry) *document.Document {
	d := document.Open(base)
	out.Changed, out.Changes = false, nil
	for i := range entries {
		e := &entries[i]
		if e.before != d.Timestamp() {
			continue
		}
		var err error
		if d, err = e.apply(d); err != nil {
			out.Lost = errors.New("a change in the log cannot be applied") // err may quote the document
			return out.apply(base, slices.Delete(entries, i, i+1))
		}
		out.Changed, out.Changes = true, append(out.Changes, e.changes...)
	}
	return d
}
