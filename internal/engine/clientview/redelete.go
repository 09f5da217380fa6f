package clientview

import (
	"github.com/weftsync/weft/internal/engine/document"
	"github.com/weftsync/weft/internal/engine/patch"
	"github.com/weftsync/weft/room/protocol"
)

// A client takes a component that arrives whole for a new component. If the component's deletion arrives before the
// client's next frame, as in a hidden tab, the two cancel out, and the client keeps the component that it had. So the
// deletion of a component that the server has sent whole is sent twice.

// maxSentWhole bounds [Room.sentWhole].
const maxSentWhole = 1 << 16

// noteSentWhole notes that a component is sent whole to clients that may have it already.
func (r *Room) noteSentWhole(key string) {
	if len(r.sentWhole) < maxSentWhole {
		r.sentWhole = patch.With(r.sentWhole, []byte(key))
	}
}

// findRedeleted notes the existing components that the server's write sends whole, and finds the deletions of such
// components in any write.
func (r *Room) findRedeleted(w *patch.Write) {
	if !w.From(patch.Server) && len(r.sentWhole) == 0 {
		return
	}
	for _, key := range w.ResendWhole {
		r.noteSentWhole(key)
	}
	for _, p := range patch.Entries(&w.Document) {
		if p.Exists == protocol.Deletes && r.sentWhole[string(p.Key)] {
			r.redeleted = append(r.redeleted, string(p.Key))
		} else if p.Exists == protocol.Creates && w.From(patch.Server) && r.doc.Live(p.Key) != nil {
			r.noteSentWhole(string(p.Key))
		}
	}
}

// repeatDeletions returns the deletions to send a second time. Their writer does not need them.
func (r *Room) repeatDeletions() FollowUp {
	f := FollowUp{ExceptWriter: true}
	for _, key := range r.redeleted {
		if r.sentWhole[key] && r.doc.Live([]byte(key)) == nil {
			f.Parts = append(f.Parts, document.Missing(key))
			delete(r.sentWhole, key)
		}
	}
	return f
}
