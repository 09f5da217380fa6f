package archive

import (
	"context"
	"errors"
	"slices"

	"github.com/weftsync/weft/room"
	"github.com/weftsync/weft/room/history"
)

// A change that cannot be replayed may carry the document after it. That becomes a snapshot with the
// change's number, so that the moments after it are exact.

// needsSnapshot reports whether the document after changes cannot be had by replaying them.
func needsSnapshot(changes []room.Change) bool {
	for _, c := range slices.Backward(changes) {
		if c.State != nil || unreplayable(c) {
			return c.State == nil
		}
	}
	return false
}

// uploadStates adds the uploads of the snapshots that [draft.record] has listed for changes. The list
// must not change afterwards.
func (d *draft) uploadStates(changes []room.Change) {
	first := d.Seq - int64(len(changes)) + 1
	for i := range d.Snapshots {
		s := &d.Snapshots[i]
		if s.Seq < first || slices.ContainsFunc(d.uploads, func(u upload) bool { return u.named == &s.object }) {
			continue
		}
		if state := changes[s.Seq-first].State; state != nil {
			d.uploads = append(d.uploads, upload{content: state, named: &s.object})
		}
	}
}

// rejoin gives the first of changes its state, if they go on from an earlier moment of the head's
// history, as they do once Redis has rolled back. They could not be replayed across that gap.
func (a *Archive) rejoin(ctx context.Context, id string, h *head, changes []room.Change) error {
	if len(changes) < 2 || changes[0].Before >= h.Timestamp || unreplayable(changes[0]) {
		return nil
	}
	doc, _, err := a.documentAt(ctx, id, h, history.Timestamp(changes[0].Before), nil)
	if err == nil {
		changes[0].State, err = doc.Replay(changes[:1])
	}
	if _, gone := errors.AsType[*history.GoneError](err); gone || errors.Is(err, room.ErrBadSnapshot) {
		return nil // that moment is not kept
	}
	return err
}
