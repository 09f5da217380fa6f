package engine

import (
	"bytes"
	"cmp"
	"fmt"

	"github.com/weftsync/weft/internal/pieces"
	"github.com/weftsync/weft/room/protocol"
)

// edit applies and broadcasts a list of patches. It reports whether the room accepted them.
func (s *State) edit(a *Answer, client string, patches []byte, limits *Limits, now int64) bool {
	m, err := ParsePatches(patches, noLimits)
	if err != nil {
		a.Refused, a.Detail = "bad patch", err.Error()
		return false
	}
	if len(m.Document.Patches) == 0 {
		return true
	}
	var whole []string
	if !limits.FirstRules {
		s.doc.keepSingletons(&m.Document, false)
		whole = s.doc.asUpdates(&m.Document)
	}
	var undo *before
	if s.doc.mayExceed(&m.Document, limits.MaxDocumentBytes) {
		undo = &before{doc: s.doc.mark()}
		defer s.doc.unmark()
	}
	taken := s.applyDocument(&m.Document, limits, now)
	if undo != nil {
		if why := s.judge(nil, undo, taken, limits); why != nil {
			s.goBack(nil, undo)
			a.Refused, a.Detail = "too large", why.Reason
			return false
		}
	}
	a.Patches = s.doc.rewriteWhole(m.Document.Raw, whole)
	s.history.rewrote(s.doc, whole)
	s.announce(client, a.Patches)
	s.watch(&m.Document, now)
	return true
}

// announce broadcasts a backend's change.
func (s *State) announce(client string, patches []byte) {
	s.broadcast("", protocol.Broadcast(protocol.AppendQuoted(nil, cmp.Or(client, "server")), patches, nil, s.doc.timestamp))
}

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
	s.history.as(ChangeImport)
	hadLife := !limits.FirstRules && (snapshot.timestamp > 0 || snapshot.Len() > 0)
	switch {
	case snapshot.memory > limits.MaxDocumentBytes:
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
			s.announce("", s.doc.Snapshot().asPatches())
		}
		if hadLife {
			s.doc.forget(now)
		}
	default:
		forgotten := s.doc.forgotten
		if hadLife {
			s.doc.forget(now)
		}
		if !s.edit(a, "", snapshot.asPatches(), limits, now) {
			s.doc.forgotten = forgotten
			return
		}
	}
	record.Created, record.Deleted = s.doc.timestamp == 0, 0
	s.doc.note(record)
}

// ParsePatches parses a list of patches, as in a message's documentPatches member. Any error wraps
// [ErrBadPatch] and gives the location.
func ParsePatches(text []byte, limits protocol.Limits) (*protocol.Message, error) {
	text = bytes.TrimSpace(text)
	b := pieces.Append([]byte(`{"type":"patch","documentPatches":`), text)
	m, err := protocol.NewParser(limits).Parse(append(b, '}'))
	if err != nil {
		return nil, fmt.Errorf("%w: %w", ErrBadPatch, err)
	}
	if m.Kind != protocol.Patch || len(m.Document.Raw) != len(text) {
		return nil, fmt.Errorf("%w: this is not JSON", ErrBadPatch)
	}
	return m, nil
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
