package engine

import "github.com/weftsync/weft/room/protocol"

// create initializes a room, from a snapshot if there is one. If the room was previously deleted,
// the snapshot is applied as a new change so that reconnecting clients receive it.
//
// The room that a snapshot was taken from may have gone on, and pages may have seen that. So the next
// change takes its timestamp from the clock.
func (s *State) create(a *Answer, r *Request, limits *Limits, now int64) {
	record := s.doc.noted()
	snapshot := new(Snapshot)
	if len(r.Text) > 0 {
		var err error
		if snapshot, err = ParseSnapshot(r.Text); err != nil {
			a.Refused, a.Detail = "bad snapshot", err.Error()
			return
		}
	}
	if s.history.as(ChangeImport); limits.has(edition3) {
		snapshot = snapshot.writtenBy(r.User)
	}
	hadLife := limits.has(edition2) && (snapshot.timestamp > 0 || snapshot.Len() > 0)
	switch {
	case !limits.holds(snapshot.pages, snapshot.memory, true):
		a.Refused = "too large"
		return
	case s.doc.timestamp == 0 && s.doc.Len() == 0:
		was := s.doc
		s.doc = snapshot.Document()
		if hadLife {
			record.Superseded = min(now, s.doc.noted().Superseded)
		}
		s.doc.complete()
		s.doc.changed, s.doc.noticed = now, was.noticed
		if hadLife { // timestamp 0 is the empty room
			s.doc.timestamp = max(1, s.doc.timestamp)
		}
		if s.doc.timestamp > 0 {
			s.history.replaced(s.doc, 0, snapshot)
		}
		if was.passes() { // an earlier room with this id may have been lost
			s.doc.forget(was.next())
		}
		if s.hidden > 0 && s.doc.timestamp > 0 { // change streams are open
			s.broadcast("", protocol.Broadcast([]byte(`"server"`), s.doc.Snapshot().asPatches(), nil, s.doc.timestamp))
		}
		if hadLife {
			s.doc.forget(now)
		}
	default:
		forgotten := s.doc.forgotten
		if hadLife {
			s.doc.forget(now)
		}
		authors, _ := s.doc.authorsIn(snapshot, true)
		if !s.edit(a, &write{limits: limits, now: now, restores: true, authors: authors}, snapshot.asPatches()) {
			s.doc.forgotten = forgotten
			return
		}
	}
	record.Created, record.Deleted = s.doc.timestamp == 0, 0
	if s.doc.note(record); limits.hasRoles() { // a copy or a template has lost nothing
		s.doc.doubt(0, now)
	}
}

// asPatches returns a list with a single patch that creates the document.
func (s *Snapshot) asPatches() []byte { return s.wrapLive("[", "]") }

// wrapLive returns an object that has the live components, between a head and a tail.
func (s *Snapshot) wrapLive(head, tail string) []byte {
	b := append(make([]byte, 0, s.size), head+"{"...)
	first := true
	for _, c := range s.components() {
		if c.kind == live {
			b, first = c.appendWhole(comma(b, first)), false
		}
	}
	return append(b, "}"+tail...)
}
