package clientview

import (
	"slices"

	"github.com/weftsync/weft/internal/engine/document"
	"github.com/weftsync/weft/internal/engine/patch"
	"github.com/weftsync/weft/internal/wire"
)

// A client treats a component that arrives whole as a new component. If the component's deletion arrives before the
// client's next frame, as in a hidden tab, the two cancel out, and the client keeps the component that it had. So the
// deletion of a component that was sent whole is sent twice.

// maxSentWhole bounds [Room.sentWhole].
const maxSentWhole = 1 << 16

// noteSentWhole notes that a component is sent whole to clients that may have it already.
func (r *Room) noteSentWhole(key string) {
	if len(r.sentWhole) < maxSentWhole {
		r.sentWhole = patch.With(r.sentWhole, []byte(key))
	}
}

// arrival says what a client may have had before a diff that it may have yet to show. Any component in a diff may be whole.
type arrival int

const (
	settled   arrival = iota // there is no such diff
	visiting                 // at most the app's initialState
	returning                // a state of the room
	arrivals
)

func (v *View) setArrival(a arrival) {
	v.room.arriving[v.arrival]--
	v.room.arriving[a]++
	v.arrival = a
}

// NoteStored notes that the document has just been loaded or imported. Any part of it may be in the app's initialState.
// What clients create later is not, so its deletion is sent once, as by the published server.
func (r *Room) NoteStored() { r.storedUpto = r.doc.Timestamp() }

// mayArriveAgain reports whether a client may have a component, and a diff with it that it has yet to show.
func (r *Room) mayArriveAgain(c *document.Component) bool {
	return r.arriving[returning] > 0 || r.arriving[visiting] > 0 && r.doc.WrittenAt(c, []byte(patch.ExistsName)) <= r.storedUpto
}

// findRedeleted notes the components that a write sends whole to clients that may have them, and finds the deletions to
// send twice.
func (r *Room) findRedeleted(w *patch.Write) {
	for _, key := range w.ResendWhole {
		r.noteSentWhole(key)
	}
	for _, p := range patch.Entries(&w.Document) {
		if p.Exists == wire.Updates {
			continue
		}
		c := r.doc.Live(p.Key)
		switch shown := c != nil && r.isForPages(c); {
		case p.Exists == wire.Deletes && (r.sentWhole[string(p.Key)] || shown && r.mayArriveAgain(c)):
			r.redeleted = append(r.redeleted, string(p.Key))
		case p.Exists == wire.Creates && (shown || c != nil && w.From(patch.Server) || w.From(patch.Merged|patch.Recovered)):
			r.noteSentWhole(string(p.Key))
			if shown && !r.Old.MixesWorkarounds() {
				r.replacedAt = r.doc.Next()
			}
		}
	}
}

// repeatDeletions returns the deletions to send a second time. Their writer does not need them.
func (r *Room) repeatDeletions() FollowUp {
	f := FollowUp{ExceptWriter: true}
	slices.Sort(r.redeleted)
	for _, key := range slices.Compact(r.redeleted) {
		if r.doc.Live([]byte(key)) == nil {
			f.Parts = append(f.Parts, document.Missing(key))
			delete(r.sentWhole, key)
		}
	}
	return f
}
