package clientview

import (
	"maps"
	"slices"

	"github.com/weftsync/weft/internal/engine/document"
	"github.com/weftsync/weft/internal/engine/old"
	"github.com/weftsync/weft/internal/engine/patch"
	"github.com/weftsync/weft/internal/engine/rules"
	"github.com/weftsync/weft/internal/wire"
)

// Room is the state of the workarounds that concern all clients of a room.
type Room struct {
	doc           *document.Document
	visible       map[*View]bool  // the views of the sessions that are sent follow-ups
	serverChanges []delivery      // the latest changes that came from no client; see echo.go
	replacedAt    int64           // the latest change with a whole component that clients had already; see echo.go
	sentWhole     map[string]bool // the keys that were sent whole, whose deletion must be sent twice
	arriving      [arrivals]int   // the number of views by their arrival, except the settled ones; see redelete.go
	storedUpto    int64           // see [Room.NoteStored]
	selectionSize int             // of all sessions, in bytes; see withhold.go
	event
}

// Settings is the time and the rules of one event.
type Settings struct {
	Now int64
	// Rules is nil if there are no rules. RolesEnforced means that they have roles and do not only report.
	Rules         *rules.Logged
	RolesEnforced bool
	Old           old.Edition
}

// event is the state that lasts from [Room.Begin] to [Room.End].
type event struct {
	Settings

	// These concern the client whose message is being handled.
	echoes    wire.ComponentPatches // the fields to send back after the ack
	asUpdates map[string]bool       // the keys that its catch-up must send as updates
	undone    map[string]bool       // the entities that it may have deleted and brought back, before it sent either

	// These concern all clients.
	before    int64           // the document's timestamp before the event
	reviving  map[string]bool // the entities that the current write brings back, if it is applied
	revived   map[string]bool // the entities that the event has brought back
	dangling  map[string]bool // the entities to which links may now dangle
	redeleted []string        // the keys whose deletion by the event must be sent twice
}

// NewRoom returns the state for a room with the given document.
func NewRoom(d *document.Document) *Room {
	return &Room{doc: d, storedUpto: d.Timestamp(), visible: map[*View]bool{}}
}

// Memory estimates the memory that grows with the clients' presence, in bytes.
func (r *Room) Memory() int { return r.selectionSize }

// Begin starts an event.
func (r *Room) Begin(s Settings) { r.Settings, r.before = s, r.doc.Timestamp() }

// BeforeCommit looks at a checked write while the document is still unchanged. writer may be nil. The write may get
// more fields to correct.
func (r *Room) BeforeCommit(w *patch.Write, writer *View) {
	if r.reviving = nil; len(w.Document.Patches) == 0 {
		return
	}
	if writer != nil && w.From(patch.Edit) {
		writer.findConcurrent(w)
	}
	r.findRevived(w, writer)
	if !w.DryRun {
		r.findRedeleted(w)
		r.findDangling(w)
	}
}

// AfterCommit notes whether the write of the last BeforeCommit was applied or rolled back.
func (r *Room) AfterCommit(w *patch.Write, applied bool) {
	switch {
	case !applied:
		r.revived = nil
	case r.revived == nil:
		r.revived = r.reviving
	default:
		maps.Copy(r.revived, r.reviving)
	}
	w.CorrectFields, r.undone = append(w.CorrectFields, r.doc.LinksTo(r.undone, r.doc.Timestamp())...), nil
	if applied && w.From(patch.Server) {
		r.noteServerChange()
	}
}

// FollowUp is a patch for every visible session that has a view.
type FollowUp struct {
	Parts        document.Parts
	ExceptWriter bool
	// If Prompted is not 0, the patch counts against the writer's allowance as if a message of that size had caused it.
	Prompted int
}

// End ends an event, and returns the patches to send last. writer is the view of the event's session, or nil.
func (r *Room) End(writer *View) (list []FollowUp) {
	if r.revived != nil || r.dangling != nil || r.redeleted != nil {
		list = slices.DeleteFunc([]FollowUp{r.resendLinks(writer), r.clearDangling(), r.repeatDeletions()}, func(f FollowUp) bool { return f.Parts == nil })
	}
	for _, f := range list {
		for v := range r.visible {
			if v != writer || !f.ExceptWriter {
				v.inFlight.markSent(r.Now, f.Parts)
				v.pending.relink(r.revived)
			}
		}
	}
	r.event = event{}
	return list
}

// isForPages reports whether pages may show a component: the room has rules, or the component has the field _version,
// as all that the published client creates do. Rooms of other programs are not sent some of the repeats.
func (r *Room) isForPages(c *document.Component) bool {
	return r.Rules != nil || !r.doc.Value(c, []byte(patch.VersionName)).IsZero()
}

// follows returns the links by which one entity follows another, or nil unless roles are enforced.
func (r *Room) follows() []rules.FieldRef {
	if !r.RolesEnforced {
		return nil
	}
	return r.Rules.Follows
}
