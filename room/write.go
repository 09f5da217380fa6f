package room

import (
	"bytes"
	"cmp"
	"fmt"

	"github.com/weftsync/weft/internal/pieces"
	"github.com/weftsync/weft/room/protocol"
)

// write applies patches as if an invisible session had sent them.
func (s *State) write(a *Answer, r *Request, limits *Limits, now int64) {
	record := s.doc.noted()
	if r.Key != "" {
		for _, w := range record.Writes {
			if w.Key != r.Key || w.Until <= now {
				continue
			}
			if w.Body != r.Body {
				a.Refused = "key reused"
			}
			a.Info.Timestamp = w.Timestamp
			return
		}
		if !record.mayWrite(now) {
			a.Refused = "too many keys"
			return
		}
	}
	if r.If != nil && *r.If != s.doc.timestamp && (r.Keys == nil || s.doc.changedAfter(*r.If, r.Keys)) {
		a.Refused = "changed"
		return
	}
	if !s.edit(a, r.Client, r.Text, limits, now) {
		return
	}
	if r.Key != "" {
		record = s.doc.noted()
		record.written(KeyedWrite{Key: r.Key, Body: r.Body, Timestamp: s.doc.timestamp, Until: now + keyedFor}, now)
		s.doc.note(record)
	}
}

// changedAfter reports whether any of keys was written after timestamp, or the document has not
// reached timestamp.
func (d *Document) changedAfter(timestamp int64, keys []string) bool {
	for _, key := range keys {
		if at, known := d.index[key]; known && d.at(at).changedAfter(timestamp) {
			return true
		}
	}
	return timestamp > d.timestamp
}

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
	var undo *before
	if s.doc.mayExceed(&m.Document, limits.MaxDocumentBytes) {
		undo = &before{doc: s.doc.mark()}
		defer s.doc.unmark()
	}
	taken := s.applyDocument(&m.Document, limits, now)
	if undo != nil {
		if why := s.judge(nil, undo, taken, limits); why != nil {
			s.doc.restore(undo.doc)
			a.Refused, a.Detail = "too large", why.Reason
			return false
		}
	}
	a.Patches = m.Document.Raw
	s.broadcast("", protocol.Broadcast(protocol.AppendQuoted(nil, cmp.Or(client, "server")), m.Document.Raw, nil, s.doc.timestamp))
	return true
}

// create initializes a room, from a snapshot if there is one. If the room was previously deleted,
// the snapshot is applied as a new change so that reconnecting clients receive it.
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
	switch {
	case snapshot.memory > limits.MaxDocumentBytes:
		a.Refused = "too large"
		return
	case s.doc.timestamp == 0 && s.doc.Len() == 0:
		was := s.doc
		s.doc = snapshot.Document()
		s.doc.complete()
		s.doc.changed, s.doc.noticed = now, was.noticed
		if was.passes() { // an earlier room with this id may have been lost
			s.doc.forget(was.next())
		}
	case !s.edit(a, "", snapshot.asPatches(), limits, now):
		return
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
func (s *Snapshot) asPatches() []byte {
	b := make([]byte, 0, s.size)
	b = append(b, "[{"...)
	first := true
	for _, c := range s.components() {
		if c.kind != live {
			continue
		}
		b = append(append(comma(b, first), c.key...), `:{"_exists":true`...)
		first = false
		state := c.appendState(nil)
		if len(state) > len("{}") {
			b = append(append(b, ','), state[1:]...)
		} else {
			b = append(b, '}')
		}
	}
	return append(b, "}]"...)
}
