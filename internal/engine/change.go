package engine

import (
	"fmt"
	"math"

	"github.com/weftsync/weft/room/protocol"
)

// change applies and broadcasts a message's changes. Limits apply to the result: if it is over the
// limit and larger than before, the change is rolled back and the session is closed. A full
// document or presence can therefore always be emptied. change reports whether the session stays
// open.
func (s *State) change(id string, x *session, m *protocol.Message, limits *Limits, now int64) bool {
	c := x.client
	presence := s.withoutForeign(c, &m.Presence)
	if c.presence == nil && len(m.Presence.Patches) > 0 {
		c.presence = newPresence()
		s.present = append(s.present, c)
	}
	if !s.doc.mayExceed(&m.Document, limits.MaxDocumentBytes) && !c.presence.mayExceed(&m.Presence, s.presenceLeft(c, limits)) {
		s.applyPatches(c, m, limits, now)
	} else if !s.tryPatches(id, c, m, limits, now) {
		return false
	}
	if len(m.Presence.Patches) > 0 {
		s.announced(x, &m.Presence)
	}
	s.broadcast(id, protocol.Broadcast(c.quoted, m.Document.RawOrNil(), presence, s.doc.timestamp))
	return true
}

// applyPatches applies a message to the document and to its client's presence. It returns false if
// a delta is rejected.
func (s *State) applyPatches(c *client, m *protocol.Message, limits *Limits, now int64) bool {
	taken := len(m.Document.Patches) == 0 || s.applyDocument(&m.Document, limits, now)
	if taken && len(m.Presence.Patches) > 0 {
		s.presenceSize -= c.presence.memory
		taken = c.presence.applyAll(&m.Presence, 0)
		s.presenceSize += c.presence.memory
	}
	return taken
}

// tryPatches applies a message that may exceed a limit. If it does, tryPatches rolls it back,
// closes the session and returns false.
func (s *State) tryPatches(id string, c *client, m *protocol.Message, limits *Limits, now int64) bool {
	undo := &before{doc: s.doc.mark()}
	defer s.doc.unmark()
	if c.presence != nil {
		undo.presence = c.presence.mark()
		defer c.presence.unmark()
	}
	why := s.judge(c, undo, s.applyPatches(c, m, limits, now), limits)
	if why != nil {
		s.goBack(c, undo)
		s.close(id, *why)
	}
	return why == nil
}

// applyDocument applies a list of patches as one change. It returns false if a delta is rejected;
// see [Document.apply].
func (s *State) applyDocument(l *protocol.List, limits *Limits, now int64) bool {
	s.doc.age(now, limits.TombstoneTTL)
	before := s.doc.timestamp
	s.doc.count()
	s.doc.updatedDead = false
	if s.history != nil {
		clear(s.history.dropped)
		s.history.flips, s.doc.history = flips{}, s.history
	}
	if !s.doc.applyAll(l, s.doc.timestamp) {
		return false
	}
	if s.history != nil {
		s.history.applied(s.doc, before, l)
	}
	if s.doc.updatedDead {
		s.doc.omitDeadUpdates(l)
	}
	s.doc.changed = now
	s.doc.undelete() // the lockout has ended, or nobody could write
	return true
}

func (d *Document) undelete() {
	if r := d.noted(); r.Deleted != 0 {
		r.Deleted = 0
		d.note(r)
	}
}

// before holds the document and the client's presence, if any, from before a message that may need
// to be rolled back.
type before struct{ doc, presence *Snapshot }

func (s *State) goBack(c *client, to *before) {
	s.doc.restore(to.doc)
	s.history.undo(to.doc.timestamp)
	if to.presence != nil {
		s.presenceSize += to.presence.memory - c.presence.memory
		c.presence.restore(to.presence)
	}
}

// judge returns why a message must be rolled back, or nil if it is accepted. A message that was not
// fully applied is always rolled back.
func (s *State) judge(c *client, was *before, taken bool, l *Limits) *protocol.Close {
	document, size, grown := s.doc.memory, 0, false
	if was.presence != nil {
		size = c.presence.memory
		grown = size > was.presence.memory
	}
	var why protocol.Close
	switch {
	case s.doc.steps > maxSteps, was.presence != nil && c.presence.steps > maxSteps:
		why = closeTooMuchWork
	case !taken:
		why = protocol.PolicyViolation(fmt.Sprintf("a buffer delta adds more than %d elements without writing to them (%d in presence)", maxUnnamed, maxUnnamed/2))
	case document > l.MaxDocumentBytes && document > was.doc.memory:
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
	for _, patch := range l.Patches {
		for i := range patch {
			c := d.liveComponent(patch[i].Key)
			for k := range patch[i].Fields {
				f := &patch[i].Fields[k]
				if !f.IsDelta {
					continue
				}
				if !d.valueIn(c, f.Name).surelyTakes(&f.Delta, len(l.Patches) == 1) {
					return true
				}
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

// valueIn returns a field's value, or the zero value if c is nil or lacks the field.
func (d *Document) valueIn(c *component, name []byte) value {
	if c != nil {
		if i := c.find(d, name); i >= 0 {
			return c.field(i).value
		}
	}
	return value{}
}

// liveComponent returns the component with the given key, or nil if it does not exist.
func (d *Document) liveComponent(key []byte) *component {
	if c := d.known(key); c != nil && c.kind == live {
		return c
	}
	return nil
}

// mark takes a snapshot that restore can roll back to until unmark is called.
func (d *Document) mark() *Snapshot {
	d.marked = true
	return d.Snapshot()
}

func (d *Document) unmark() { d.marked, d.added, d.steps = false, nil, 0 }

// restore rolls the document back to the snapshot taken by mark.
func (d *Document) restore(s *Snapshot) {
	if len(d.index) > 2*s.Len() {
		d.index = s.positions() // maps never shrink
	}
	for i := len(d.index) - 1; i >= s.Len(); i-- {
		delete(d.index, d.at(uint32(i)).key)
	}
	forget(d.added)
	clear(d.pages)
	d.pages, d.size, d.memory = append(d.pages[:0], s.pages...), s.size, s.memory
	d.shared = nil
	d.timestamp, d.forgotten = s.timestamp, s.forgotten
	d.changed, d.record = s.changed, s.record
}
