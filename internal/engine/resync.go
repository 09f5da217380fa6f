package engine

import (
	"bytes"
	"slices"

	"github.com/cespare/xxhash/v2"

	"github.com/weftsync/weft/room/protocol"
)

// A client that has seen changes which the room has lost is asked to resync. Its answer is not an
// edit. It is what the client saw at its last timestamp, often the whole document, and may come days
// later. A [filler] decides how much of that the room takes.

// Resync is what a room knows about a session that it has asked to resync.
type Resync struct {
	// Saw is the timestamp with which the client reconnected.
	Saw int64 `json:"saw"`
	// Own holds hashes of the fields that the session has edited since, but whose earlier value the
	// room may have lacked. In the answer, these fields are real edits.
	Own []uint64 `json:"own,omitempty"`
}

// maxOwn bounds [Resync.Own]. Further fields are treated like the rest of the answer.
const maxOwn = 4096

func hashOf(key, field []byte) uint64 { return xxhash.Sum64(key)*31 + xxhash.Sum64(field) }

// noteOwn notes the edits in l that need what the room may have lost: deltas, and updates to missing
// components.
func (s *State) noteOwn(x *session, l *protocol.List) {
	r := *x.later.Resync
	r.Own = slices.Clip(r.Own) // a checkpoint may share it
	for _, patch := range l.Patches {
		for _, p := range patch {
			missing := s.doc.liveComponent(p.Key) == nil
			for _, f := range p.Fields {
				if p.Exists != protocol.Updates || !missing && !f.IsDelta || len(r.Own) == maxOwn {
					continue
				}
				if h := hashOf(p.Key, f.Name); !slices.Contains(r.Own, h) {
					r.Own = append(r.Own, h)
				}
			}
		}
	}
	x.later.Resync = &r
}

// answersResync reports whether m is the published client's answer to a resync. Only its id tells
// it from an edit that was already on its way.
func answersResync(m *protocol.Message) bool {
	rest := bytes.TrimRight(bytes.TrimSuffix(m.ID, []byte(`"`)), "0123456789")
	return bytes.HasSuffix(rest, []byte("-resync-"))
}

// takeAnswer applies the answer to a resync, and then corrects the client: it has ignored the room's
// values for everything in its answer.
func (s *State) takeAnswer(id string, x *session, m *protocol.Message, limits *Limits, now int64) {
	f := newFiller(s.doc, x.later.Resync)
	x.later.Resync = nil
	for i := range m.Document.Patches[0] {
		f.consider(&m.Document.Patches[0][i])
	}
	var applied []protocol.ComponentPatches
	apply := func(patch protocol.ComponentPatches, presence protocol.List) bool {
		part := protocol.Message{Presence: presence}
		if patch != nil {
			part.Document.Patches = []protocol.ComponentPatches{patch}
			part.Document.Raw = encodePatches(part.Document.Patches)
			s.doc.keepSingletons(&part.Document, true)
			applied = append(applied, patch)
		}
		return !part.HasPatches() || s.change(id, x, &part, limits, now)
	}
	s.history.as(ChangeResent)
	open := apply(f.fill, m.Presence)
	if open {
		f.record()
		s.history.as(ChangeEdit)
		open = apply(f.edits, protocol.List{})
	}
	m.Document.Raw = encodePatches(applied) // for [State.Changed]
	if !open || !s.mayAsk(id, x, m) {
		return
	}
	s.send(id, protocol.Ack(m.ID, s.doc.timestamp))
	if list := f.corrections(x.later.Whole); list != nil {
		x.sendWholeLater(keysOf(f.edits))
		s.doc.epoch++ // the diff's data must not be changed in place
		d := newCorrection(list, s.doc.timestamp)
		s.sendDiff(id, d, d.Size() <= smallDocument)
		for _, c := range list {
			s.crossable.add(place{key: c.key}, now)
		}
	}
	s.sendCorrection(id, x, &m.Correct)
}
