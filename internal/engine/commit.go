package engine

import (
	"cmp"
	"fmt"
	"maps"
	"math"

	"github.com/weftsync/weft/room/protocol"
)

// commit applies a write that has its verdict, and sends it to everyone but its writer. It reports
// whether the room has accepted it. If not, a session is closed.
func (s *State) commit(w *write) bool {
	switch {
	case w.refusal != nil || !w.HasPatches():
	case w.by != nil:
		s.commitPage(w)
	case s.applyWithin(w, nil):
		w.Document.Raw = s.doc.rewriteWhole(w.Document.Raw, w.whole)
		s.history.rewrote(s.doc, w.whole)
		s.broadcast("", protocol.Broadcast(protocol.AppendQuoted(nil, cmp.Or(w.client, "server")), w.Document.Raw, nil, s.doc.timestamp))
		s.serve(w.now)
	}
	if w.refusal != nil && w.by != nil {
		s.close(w.id, *w.refusal)
	}
	return w.refusal == nil
}

// commitPage is the part of commit for a page, which also has presence.
func (s *State) commitPage(w *write) {
	c := w.by.client
	presence := s.withoutForeign(c, &w.Presence)
	if c.presence == nil && presence != nil {
		c.presence = newPresence()
		s.present = append(s.present, c)
	}
	if !s.applyWithin(w, c) {
		return
	}
	if presence != nil {
		s.announced(w.by, &w.Presence)
	}
	s.broadcast(w.id, protocol.Broadcast(c.quoted, w.Document.RawOrNil(), presence, s.doc.timestamp))
}

// applyWithin applies a write to the document and to the presence of c, which may be nil, and reports
// whether it stands. Limits apply to the result: if it is over a limit and larger than before, the write is
// rolled back and refused. A full document or presence can therefore always be emptied. What the room has
// accepted before has no limit.
func (s *State) applyWithin(w *write, c *client) bool {
	if w.origin == fromArchive || !s.doc.mayExceed(&w.Document, w.limits.MaxDocumentBytes) &&
		(c == nil || !c.presence.mayExceed(&w.Presence, s.presenceLeft(c, w.limits))) {
		return !w.dryRun && s.applyPatches(w, c)
	}
	var presence *Snapshot
	doc := s.doc.mark()
	defer s.doc.unmark()
	if c != nil && c.presence != nil {
		presence = c.presence.mark()
		defer c.presence.unmark()
	}
	if w.refusal = s.judge(w, doc, presence, s.applyPatches(w, c)); w.refusal == nil && !w.dryRun {
		return true
	}
	s.doc.restore(doc)
	s.history.undo(doc.timestamp)
	if s.revived = nil; presence != nil {
		s.presenceSize += presence.memory - c.presence.memory
		c.presence.restore(presence)
	}
	return false
}

// applyPatches returns false if a delta is rejected.
func (s *State) applyPatches(w *write, c *client) bool {
	taken := len(w.Document.Patches) == 0 || s.applyDocument(w)
	if taken && len(w.Presence.Patches) > 0 {
		s.presenceSize -= c.presence.memory
		taken = c.presence.applyAll(&w.Presence, 0)
		s.presenceSize += c.presence.memory
	}
	if s.revived == nil {
		s.revived = w.revived
	} else {
		maps.Copy(s.revived, w.revived)
	}
	return taken
}

// applyDocument applies a write's document patches as one change. It returns false if a delta is rejected;
// see [Document.apply].
func (s *State) applyDocument(w *write) bool {
	l, before, first := &w.Document, s.doc.timestamp, s.doc.Len()
	s.doc.age(w.now, w.limits.TombstoneTTL)
	s.doc.count()
	s.doc.updatedDead = false
	if s.history != nil {
		clear(s.history.dropped)
		s.history.flips, s.doc.history = flips{}, s.history
	}
	if !s.doc.applyAll(l, s.doc.timestamp) {
		return false
	}
	if w.reassigns {
		first = 0
	}
	if authors := s.doc.attribute(w.authors, first, s.doc.timestamp); s.history != nil {
		s.history.applied(s.doc, before, l, authors)
	}
	if s.doc.updatedDead {
		s.doc.omitDeadUpdates(l)
	}
	s.doc.changed = w.now
	s.doc.undelete() // the lockout has ended, or nobody could write
	return true
}

func (d *Document) undelete() {
	if r := d.noted(); r.Deleted != 0 {
		r.Deleted = 0
		d.note(r)
	}
}

// judge returns why a write must be rolled back to the given document and presence, or nil if it is
// accepted. One that was not fully applied is always rolled back.
func (s *State) judge(w *write, doc, presence *Snapshot, taken bool) *protocol.Close {
	l, size, grown := w.limits, 0, false
	if presence != nil {
		size = w.by.client.presence.memory
		grown = size > presence.memory
	}
	var why protocol.Close
	switch {
	case s.doc.steps > maxSteps, presence != nil && w.by.client.presence.steps > maxSteps:
		why = closeTooMuchWork
	case !taken:
		why = protocol.PolicyViolation(fmt.Sprintf("a buffer delta adds more than %d elements without writing to them (%d in presence)", maxUnnamed, maxUnnamed/2))
	case s.doc.memory > doc.memory && !l.holds(s.doc.pages, s.doc.memory, w.restores):
		why = protocol.PolicyViolation(fmt.Sprintf("document is full: it may have %d bytes", l.MaxDocumentBytes))
	case grown && size > l.MaxPresenceBytes:
		why = protocol.PolicyViolation(fmt.Sprintf("presence is full: it may have %d bytes", l.MaxPresenceBytes))
	case grown && s.presenceSize > l.roomPresence() && size > l.roomPresence()/len(s.present):
		why = protocol.Close{Code: protocol.CodeTryLater, Reason: "the room has too much presence"}
	default:
		return nil
	}
	return &why
}

// holds reports whether a document of a size is within the limit. Tombstones are never dropped, and must
// not keep earlier work from coming back. So where that happens, they may take as much again.
func (l *Limits) holds(pages []*page, memory int, restores bool) bool {
	if memory <= l.MaxDocumentBytes || !restores || !l.has(edition3) || memory/2 > l.MaxDocumentBytes {
		return memory <= l.MaxDocumentBytes
	}
	for _, c := range (&Snapshot{pages: pages}).components() {
		if c.kind != live {
			memory -= c.memory()
		}
	}
	return memory <= l.MaxDocumentBytes
}

// roomPresence returns the byte limit for the combined presence of a room's clients. Above it, only
// clients using less than their share may add presence, so no client can crowd out the others'
// cursors.
func (l *Limits) roomPresence() int { return 4 * min(l.MaxPresenceBytes, math.MaxInt/4) }

// presenceLeft returns a size that the client's presence is guaranteed to be allowed to reach.
func (s *State) presenceLeft(c *client, l *Limits) int {
	left := l.roomPresence() - s.presenceSize
	if c.presence != nil {
		left += c.presence.memory
	}
	return min(l.MaxPresenceBytes, left)
}

// mayExceed reports whether l might grow the document beyond most bytes, or contain a delta that
// is rejected. It errs on the side of true and is cheap for a well-behaved client's messages.
func (d *Document) mayExceed(l *protocol.List, most int) bool {
	if len(l.Patches) == 0 {
		return false
	}
	const perByte = 24    // most memory a field, component or array part uses per message byte
	const perElement = 12 // per element a delta adds without writing it: zeros, or former text
	size := d.memory + perByte*len(l.Raw) + perElement*maxUnnamed*l.Deltas
	if size > most || l.Deltas == 0 {
		return size > most
	}
	if mostSteps(l) > maxSteps {
		return true
	}
	for _, p := range entries(l) {
		c := d.liveComponent(p.Key)
		for k := range p.Fields {
			if f := &p.Fields[k]; f.IsDelta && !d.valueIn(c, f.Name).surelyTakes(&f.Delta, len(l.Patches) == 1) {
				return true
			}
		}
	}
	return false
}

// surelyTakes reports whether d is certain not to leave too many unwritten elements. stays
// indicates that v will not change before d is applied.
func (v value) surelyTakes(d *protocol.Delta, stays bool) bool {
	n := 0
	if v.arr != nil && stays {
		n = v.arr.n
	}
	const fewest = maxUnnamed / 2 * len("0,") / len("null,")
	if d.Len-n <= fewest {
		return true
	}
	return unnamed(d, int64(n)) <= int64(fewest)
}
