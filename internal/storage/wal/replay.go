package wal

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/weftsync/weft/internal/engine/document"
	"github.com/weftsync/weft/internal/engine/meta"
)

// Replayed is a stored room after the replay of its tail.
type Replayed struct {
	// Changed means that the replay has applied an entry, so the caller must save Snapshot.
	Changed bool
	// Snapshot is the room. Unless Changed is set, it is the stored room itself, which may be nil.
	Snapshot *document.Snapshot
	// Changes are the latest changes that were applied. If the storage keeps files, it keeps no history, and they have no content.
	Changes []document.Change
	// Lost says why some changes of the tail are not in Snapshot, or is nil.
	Lost error

	trimmedBytes int64 // how much of the room's records a running node has removed since the log was read
}

// The reasons in [Replayed.Lost].
var (
	errOtherRoom = errors.New("the stored room is not the state that the log continues, as after a backup was put back")
	errHole      = errors.New("the log lacks an earlier change of the room")
	errBadChange = errors.New("a change in the log cannot be applied")
)

// replay applies a room's tail, if it has any, to the stored room. files is [StorageInfo.Files].
// It fails only if the tail is not in memory, and cannot be read.
func (t *Tails) replay(ctx context.Context, room string, stored *document.Snapshot, files bool) (Replayed, error) {
	out := Replayed{Snapshot: stored}
	tail, ok := t.lookup(room)
	if !ok {
		return out, nil
	}
	base := cmp.Or(stored, new(document.Snapshot))
	found := fingerprintOf(base, files)
	start := tail.startFor(found)
	switch {
	case tail.lastEntry <= start.after: // every entry is saved
		return out, nil
	case base.Erased() > tail.endTimestamp: // the room was erased after its last entry
		return out, nil
	case files && !start.accepts(found, t.Whole):
		out.Lost = otherRoomError(found, start)
		return out, nil
	}
	p, err := t.applyEntries(ctx, tail, base, start.after, files)
	if err != nil {
		return out, err
	}
	out.trimmedBytes = p.trimmedBytes
	out.Lost = p.failed.first
	if !p.changed {
		if out.Lost == nil && !base.Follows(tail.endTimestamp) {
			out.Lost = p.explain(otherRoomError(found, start))
		}
		return out, nil
	}
	d := p.document
	out.Changed = true
	out.Changes = p.changes
	if out.Lost == nil && d.Timestamp() != tail.endTimestamp {
		hole := fmt.Errorf("%w: the replay ends at timestamp %d, and the log at %d", errHole, d.Timestamp(), tail.endTimestamp)
		out.Lost = p.explain(hole)
	}
	if found.bansChecksum != 0 && !start.knowsBans(found) {
		// Another node, or a save that the log has missed, has stored bans or grants. They leave the timestamp as it is,
		// so the tail still applies, and would lift them.
		d.SetRecord(meta.AddMeasures(d.Record(), document.MeasuresOf(base)))
	}
	out.Snapshot = d.Snapshot().Resume(resumeTimestamp(base, tail))
	return out, nil
}

// resumeTimestamp returns a timestamp beyond all that the room may have issued before the crash.
func resumeTimestamp(stored *document.Snapshot, tail *tail) int64 {
	resume := max(meta.Clock(time.Now()), tail.endTimestamp+1)
	for _, gap := range stored.Forgotten() { // the storage may know that the clock was set back
		resume = max(resume, gap.Before)
	}
	return resume
}

// otherRoomError is [errOtherRoom] with the stored state, and the last state that the log knows.
func otherRoomError(stored fingerprint, start replayStart) error {
	err := fmt.Errorf("%w: it has timestamp %d and checksum %x", errOtherRoom, stored.timestamp, stored.contentChecksum)
	if len(start.expected) == 0 {
		return err
	}
	last := start.expected[len(start.expected)-1]
	return fmt.Errorf("%w, and the last save in the log has %d and %x", err, last.timestamp, last.contentChecksum)
}
