package engine

import (
	"github.com/weftsync/weft/internal/engine/document"
	"github.com/weftsync/weft/internal/engine/output"
	"github.com/weftsync/weft/internal/engine/patch"
	"github.com/weftsync/weft/internal/engine/resync"
	"github.com/weftsync/weft/internal/wire"
)

// receive handles a client's patch or reconnect.
func (x *session) receive(m *wire.Message) {
	switch {
	case m.Kind == wire.Reconnect && m.ProtocolVersion != wire.Version:
		x.send(wire.VersionMismatch())
		return
	case m.Kind != wire.Reconnect && m.Kind != wire.Patch:
		return
	}
	x.awaitsFirstMessage = false
	x.room.out.Quota.Open(m)
	if m.Kind == wire.Reconnect && m.Module && !x.room.limits.old.LacksModule() {
		x.becomeModule()
		x.sendSessionInfo()
	}
	w, patches, corrections := &x.room.write, len(m.Document.Patches), len(m.Correct.Patches) // before the marks are taken out
	w.init(x, m)
	foreign, released := x.room.presence.foreign(x.client, &m.Presence), x.view.Receive(&w.Write)
	switch {
	case m.Kind == wire.Reconnect:
		x.receiveReconnect(w)
	case x.resync != nil && !w.ReadOnly && patch.AnswersResync(m) && patches == 1 && !x.room.limits.old.TakesAnswersAsEdits():
		x.receiveAnswer(w)
	case x.isModule() && patches+corrections > 0:
		x.receiveFromModule(w)
	case m.HasPatches() || patches+corrections > 0:
		x.receivePatch(w)
	}
	if x.cause == "" { // the session is still open
		x.sendLastCorrections(w, released, foreign)
	}
	*w = write{} // it retains the message
}

// receivePatch handles an edit. The ack comes before the corrections, because a client ignores a field until its
// own edit of that field is acknowledged.
func (x *session) receivePatch(w *write) {
	if w.Origin = patch.Edit; w.ReadOnly {
		w.Origin = patch.Reader
		x.applyReaderDeselections(&w.Presence)
	}
	if w.check(); !w.ReadOnly && !w.commit() {
		return
	}
	if x.closeIfOverAllowance(w) {
		return
	}
	ack := wire.Ack(w.ID, x.room.doc.Timestamp())
	if !w.IsEdit() {
		ack = ack.AsSoft()
	}
	x.send(ack)
	echo := x.view.Acknowledged(&w.Write)
	if len(echo) > 0 {
		x.sendClearedLinks(w)
	}
	x.sendParts(echo)
	x.correct(w)
}

// sendClearedLinks sends the links that the rules have cleared in a write. They must precede an echo or a
// correction that would close the cycle in the client.
func (x *session) sendClearedLinks(w *write) {
	if w.clearedLinks != nil && !x.room.limits.old.BreaksLaterLinks() {
		x.sendParts(document.NamedFields(x.room.doc, w.clearedLinks))
	}
}

// receiveReconnect takes a client's offline edits, and sends the client the changes that it has missed.
func (x *session) receiveReconnect(w *write) {
	s, before := x.room, x.room.doc.Timestamp()
	if !w.ReadOnly {
		w.skipClaimed()
	}
	agreed, lost := resync.Agreed(s.doc, w.LastTimestamp, s.now)
	ahead := !w.ReadOnly && w.LastTimestamp > float64(before)
	if !x.isModule() || w.LastTimestamp > 0 { // the module keeps its undo history when it fetches the document anew
		x.erasure.Reconnected(s.doc, w.LastTimestamp)
	}
	if !w.ReadOnly && !s.limits.old.TakesAnswersAsEdits() {
		if x.resync = nil; lost || ahead {
			x.resync = &resync.Pending{Saw: int64(min(w.LastTimestamp, float64(s.doc.Next())))}
		}
	}
	missedRepair := agreed < float64(s.doc.Record().Cured) && !IsHidden(x.id)
	if w.Origin, w.Since = patch.Offline, agreed; missedRepair || lost && w.ReadOnly {
		w.Since = 0 // send the whole document
	}
	if !w.ReadOnly {
		if w.check(); !w.commit() {
			return
		}
	}
	x.resync = x.resync.AskedAt(s.doc.Timestamp())
	// A client removes a component only when it is sent that key. So a reader is asked to resync too: its answer
	// changes nothing, and is corrected. A backend does not answer, but needs to know.
	if lost {
		x.send(wire.Resync(int64(agreed)))
	} else if ahead {
		x.send(wire.Resync(before))
	}
	if !x.closeIfOverAllowance(w) {
		x.answerReconnect(w, agreed)
	}
}

// answerReconnect sends a client the changes that it has missed, its corrections, and the end of the reconnect.
func (x *session) answerReconnect(w *write, agreed float64) {
	s, c := x.room, output.CatchUp{Missed: document.Missed{Since: w.Since, Whole: x.isModule()}}
	if !(w.LastTimestamp > 0) { // a new client has nothing to delete; the timestamp may be NaN
		c.Expired = s.doc.ExpiredUpTo(s.now, s.limits.TombstoneTTL)
	}
	c.AsUpdates, c.Links = x.view.CatchUp(&w.Write, agreed)
	c.NoParents = x.view.MissingParents()
	// A reader that gets no diff sends its offline edits again at once, and is corrected then.
	if x.sendCatchUp(&c) || !w.ReadOnly {
		x.correct(w)
	}
	x.sendParts(x.view.CaughtUp(&w.Write, agreed))
	x.send(wire.Synced(s.doc.Timestamp()))
	x.sendMissedMarks(w.Since)
}

// maxInlineDiffs limits the inline diffs per session. A client normally asks once per connection, and
// a client that asks in a loop must not block the others.
const maxInlineDiffs = 8

// sendCatchUp sends the changes that c selects, and the other clients' presence. It reports whether the
// document has any such change.
func (x *session) sendCatchUp(c *output.CatchUp) (changed bool) {
	s := x.room
	var others *output.Diff
	if s.presence.size <= output.Small { // a large presence is not repeated: the client got it when it joined
		others = s.presence.ofOthers(x.client)
	}
	if !s.doc.Components().WrittenAfter(c.Since) {
		if others != nil {
			x.send(others.Frame())
		}
		return false
	}
	c.Presence = output.PresenceObject(others)
	if x.diffs++; s.doc.Size() > output.Small || x.diffs > maxInlineDiffs {
		s.out.Add(output.Effect{To: x.id, Diff: output.CatchUpDiff(s.doc.Snapshot(), *c)})
	} else if f := c.Frame(s.doc.Components(), s.doc.Timestamp(), 0); !f.IsZero() {
		x.send(f)
	}
	return true
}

// sendDocument sends the whole document.
func (x *session) sendDocument() {
	x.sendCatchUp(new(output.CatchUp))
	x.view.SentAll()
}
