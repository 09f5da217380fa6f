package engine

import (
	"cmp"
	"fmt"

	"github.com/weftsync/weft/internal/engine/document"
	"github.com/weftsync/weft/internal/engine/patch"
	"github.com/weftsync/weft/internal/engine/value"
	"github.com/weftsync/weft/internal/wire"
)

// commit applies a checked write, and sends it to everyone but its writer. It reports whether the room has accepted
// the write. If not, a client's session is closed.
func (w *write) commit() bool {
	s := w.room
	w.distrustOldFirstWrite()
	s.views.BeforeCommit(&w.Write, w.session.viewOrNil())
	appliedForServer := false
	switch {
	case w.refusal != nil || !w.HasPatches():
	case w.session != nil:
		s.views.AfterCommit(&w.Write, w.commitForClient())
	default:
		appliedForServer = w.applyForServer()
		s.views.AfterCommit(&w.Write, appliedForServer)
	}
	if w.flagAffectedSelections(); appliedForServer {
		w.broadcastForServer()
	}
	if w.refusal != nil && w.session != nil && !w.survivesRefusal() {
		w.session.close(*w.refusal)
	}
	return w.refusal == nil
}

func (w *write) commitForClient() (applied bool) {
	s, x := w.room, w.session
	if x.dropForbiddenSelections(&w.Presence); !w.HasPatches() {
		return true
	}
	if len(w.Presence.Patches) > 0 {
		x.setRoleFields(&w.Presence)
		s.presence.dropForeign(x.client, &w.Presence)
		s.presence.open(x.client)
	}
	if !w.applyWithinLimits() {
		return false
	}
	if len(w.Presence.Patches) > 0 {
		s.presence.noteOwners(x, &w.Presence)
	}
	if w.ResendWhole != nil {
		w.Document.Raw = s.doc.ResendWhole(w.Document.Raw, w.ResendWhole)
	}
	s.out.Broadcast(x.id, wire.Broadcast(x.client.quoted, w.Document.RawOrNil(), w.Presence.RawOrNil(), s.doc.Timestamp()))
	return true
}

func (w *write) applyForServer() (applied bool) {
	s, l := w.room, &w.Document
	if w.removals != nil {
		if s.limits.old.BreaksLaterLinks() {
			l.Patches = l.Patches[:1] // without the patch that breaks a cycle
		}
		l.Patches = append([]wire.ComponentPatches{w.removals}, l.Patches...)
		patch.Reencode(l)
	}
	if !w.applyWithinLimits() {
		return false
	}
	l.Raw = s.doc.ResendWhole(l.Raw, w.ResendWhole)
	return true
}

func (w *write) broadcastForServer() {
	s, l := w.room, &w.Document
	if w.restores {
		clear(l.Patches) // a whole board is not in memory both parsed and as a frame
	}
	s.out.Broadcast("", wire.Broadcast(wire.AppendQuoted(nil, cmp.Or(w.client, "server")), l.Raw, nil, s.doc.Timestamp()))
}

// applyWithinLimits applies the write to the document and to its client's presence, and reports whether the write
// stays applied. Changes that the room had accepted before have no limit.
func (w *write) applyWithinLimits() bool {
	s := w.room
	edit := document.Edit{Patches: &w.Document, Now: s.now, TombstoneTTL: s.limits.TombstoneTTL, OmitsUnknown: w.mayUpdateRejected()}
	edit.KeepsText = w.restores // the room has built that text itself
	edit.MayRepeat = w.session != nil
	if !s.limits.old.LacksAuthors() && len(w.Document.Patches) > 0 {
		edit.Authors, edit.Reassigns = w.authors, w.authors != nil
		edit.Authors.AddNew(s.doc, &w.Document, w.author)
		if !w.DryRun && s.limits.needsMarks() {
			for entity := range edit.Authors {
				s.assigned = patch.With(s.assigned, []byte(entity))
			}
		}
	}
	if !w.From(patch.Recovered) && w.mayExceedLimits() {
		return w.applyOrRollBack(&edit)
	}
	return !w.DryRun && w.apply(&edit)
}

// mayUpdateRejected reports whether the write may update a component that the room lacks, and that another client has
// been told to delete. Rules can reject a component that several clients have, and a restore keeps lost components out.
// Otherwise such an update is broadcast, as by the published server: clients may share the component as initial state.
func (w *write) mayUpdateRejected() bool {
	l, x := w.room.limits, w.session
	superseded := x != nil && x.resync != nil && x.resync.Saw < w.room.doc.Record().Superseded
	return !l.old.BroadcastsStrayUpdates() && (l.rules != nil && !l.rules.Report || superseded)
}

func (w *write) mayExceedLimits() bool {
	s := w.room
	return s.doc.MayExceed(&w.Document, s.limits.MaxDocumentBytes) ||
		len(w.Presence.Patches) > 0 && w.session.client.presence.MayExceed(&w.Presence, s.presence.guaranteed(w.session.client, s.limits))
}

// apply returns false if a delta is rejected.
func (w *write) apply(edit *document.Edit) bool {
	return (len(w.Document.Patches) == 0 || w.room.doc.Commit(edit)) &&
		(len(w.Presence.Patches) == 0 || w.room.presence.apply(w.session.client, &w.Presence))
}

// applyOrRollBack applies a write, and rolls it back if it is refused or is a dry run.
func (w *write) applyOrRollBack(edit *document.Edit) bool {
	var presence *document.Savepoint
	doc := w.room.doc.Savepoint()
	defer doc.Release()
	if len(w.Presence.Patches) > 0 {
		presence = w.session.client.presence.Savepoint()
		defer presence.Release()
	}
	if w.refusal = w.exceededLimit(doc, presence, w.apply(edit)); w.refusal == nil && !w.DryRun {
		return true
	}
	if doc.Rollback(); presence != nil {
		w.room.presence.size -= presence.Growth()
		presence.Rollback()
	}
	return false
}

var closeTooMuchWork = wire.PolicyViolation("the buffer deltas are too expensive for one message; split them into several")

// exceededLimit returns why a write that has just been applied is refused, or nil. Only a write that causes growth can
// exceed a size, so a full document or presence can always be emptied. presence is nil if the write has no presence.
func (w *write) exceededLimit(doc, presence *document.Savepoint, complete bool) *wire.Close {
	s, l, size := w.room, w.room.limits, 0
	grown := presence != nil && presence.Growth() > 0
	if grown {
		size = w.session.client.presence.Memory()
	}
	var why wire.Close
	switch {
	case doc.TooMuchWork(), presence != nil && presence.TooMuchWork():
		why = closeTooMuchWork
	case !complete:
		why = wire.PolicyViolation(fmt.Sprintf("a buffer delta adds more than %d elements without writing to them (%d in presence)", value.MaxUnwritten, value.MaxUnwritten/2))
	case doc.Growth() > 0 && !l.fits(s.doc.Components(), s.doc.Memory(), w.restores):
		why = wire.PolicyViolation(fmt.Sprintf("document is full: it may have %d bytes", l.MaxDocumentBytes))
	case grown && size > l.MaxPresenceBytes:
		why = wire.PolicyViolation(fmt.Sprintf("presence is full: it may have %d bytes", l.MaxPresenceBytes))
	case grown && s.presence.size > l.roomPresence() && size > l.roomPresence()/len(s.presence.clients):
		why = wire.Close{Code: wire.CodeTryLater, Reason: "the room has too much presence"}
	default:
		return nil
	}
	return &why
}
