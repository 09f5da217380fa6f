package archive

import (
	"slices"

	"github.com/weftsync/weft/room"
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
