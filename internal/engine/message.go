package engine

import (
	"slices"

	"github.com/weftsync/weft/room/protocol"
)

// receive handles a page's patch or reconnect.
func (s *State) receive(w *write) {
	reconnects := w.Kind == protocol.Reconnect
	switch {
	case reconnects && w.ProtocolVersion != protocol.Version:
		s.send(w.id, protocol.VersionMismatch())
	case reconnects || w.Kind == protocol.Patch:
		s.takeRole(w)
		ignored, due := s.foreignPresence(w.by.client, &w.Presence), s.trackHolds(w)
		if reconnects {
			s.reconnect(w)
		} else if w.HasPatches() || len(w.Correct.Patches) > 0 {
			s.patch(w)
		}
		if w.by.cause == "" { // the session is still open
			s.sendSequel(w, ignored, due)
		}
	}
}

// patch takes a page's patch. The ack comes first, and then the corrections.
func (s *State) patch(w *write) {
	writes, answers := !w.reads, answersResync(w.Message)
	switch {
	case !writes:
		w.origin = fromReader
		s.check(w)
	case answers && w.limits.has(edition2) && w.by.back.resync != nil && len(w.Document.Patches) == 1:
		s.takeAnswer(w)
		return
	default:
		if w.origin = fromEdit; !s.take(w) {
			return
		}
	}
	if !s.mayAsk(w) {
		return
	}
	ack := protocol.Ack(w.ID, s.doc.timestamp)
	if !w.IsEdit() {
		ack = ack.AsSoft()
	}
	if s.send(w.id, ack); !answers { // an answer leaves the page's buffer as it is
		s.hear(&w.by.sight, w.now)
	}
	if w.crossed != nil {
		s.echo(w)
	}
	s.correct(w)
}

// reconnect takes a page's offline edits, and sends it what it has missed.
func (s *State) reconnect(w *write) {
	x, before, writes := w.by, s.doc.timestamp, !w.reads
	since, lost := s.agree(w)
	ahead := writes && w.LastTimestamp > float64(before)
	x.back.predates = s.doc.predates(w.LastTimestamp)
	if writes && w.limits.has(edition2) {
		x.back.resync = nil
		if lost || ahead {
			x.back.resync = &Resync{Saw: int64(min(w.LastTimestamp, float64(s.doc.next())))}
		}
	}
	if w.origin, w.since = fromOffline, since; since < float64(s.doc.noted().Cured) && !IsHidden(w.id) {
		w.since = 0
	}
	replaced := replacedKeys(&w.Document)
	if writes && !s.take(w) {
		return
	}
	// A client removes a component only when it is sent that key. So a reader is asked too: its answer
	// changes nothing, and is corrected. A backend does not answer, but needs to know.
	if lost {
		s.send(w.id, protocol.Resync(int64(since)))
	} else if ahead {
		s.send(w.id, protocol.Resync(before))
	}
	if lost && !writes {
		w.since = 0 // send the whole document
	}
	if !s.mayAsk(w) {
		return
	}
	expired := int64(0)
	if !(w.LastTimestamp > 0) { // a new client has nothing to delete; the timestamp may be NaN
		expired = s.doc.old(w.now, w.limits.TombstoneTTL)
	}
	returns := since > 0 && !IsHidden(w.id)
	if s.hear(&x.sight, w.now); returns { // its buffer may hold edits from before it lost its socket
		x.sight.seen, x.sight.heard = int64(min(since, float64(before))), 0
	}
	if s.doc.timestamp != before {
		x.sight.own = s.doc.timestamp
	}
	// A page that gets no diff sends its offline edits again at once.
	if s.catchUp(w.id, x, missed{w.since, expired, w.updated, returns && w.since > 0}) || writes {
		s.correct(w)
	}
	if returns {
		s.unbindMissed(w)
	}
	x.back.owe(append(slices.Concat(w.Correct.Patches...), w.dropped...), w.CorrectAll)
	if !writes {
		x.back.owe(slices.Concat(w.Document.Patches...), false)
	}
	if len(x.back.owed) > 0 || x.back.owedAll {
		x.back.replaced = replaced
	}
	s.send(w.id, protocol.Synced(s.doc.timestamp))
}

// sendAll sends a page the whole document.
func (s *State) sendAll(id string, x *session, now int64) {
	s.catchUp(id, x, missed{})
	x.sight.toldAll, x.sight.toldAny = now+arrivesIn, now+arrivesIn
}

// smallDocument is the largest size for which a diff is built inline. A larger one would block the
// room's other sessions.
const smallDocument = 256 << 10

// mostAnswered limits the inline diffs per session. A client normally asks once per connection, and
// one that asks in a loop must not block the others.
const mostAnswered = 8

// catchUp sends a session what it has missed, and the other clients' presence. It reports whether
// anything was written.
func (s *State) catchUp(id string, x *session, m missed) (written bool) {
	others := s.othersPresence(x.client)
	if !s.doc.hasAfter(m.since) {
		if others != nil {
			s.sendDiff(id, others, true)
		}
		return false
	}
	presence := others.greeted()
	if x.answered++; s.doc.size > smallDocument || x.answered > mostAnswered {
		diff := &Diff{snapshot: s.doc.Snapshot(), missed: m, presence: presence}
		s.sendDiff(id, diff, false)
		return true
	}
	if f := diffFrame(s.doc.pages, s.doc.timestamp, 0, m, presence); !f.IsZero() {
		s.send(id, f)
	}
	return true
}
