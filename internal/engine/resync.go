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
	// room may have lacked, and of what its role has refused. In the answer, these fields are real edits.
	Own []uint64 `json:"own,omitempty"`
}

// maxOwn bounds [Resync.Own]. Further fields are treated like the rest of the answer.
const maxOwn = 4096

func hashOf(key, field []byte) uint64 { return xxhash.Sum64(key)*31 + xxhash.Sum64(field) }

// noteOwn notes the edits that need what the room may have lost: deltas, and updates to missing components.
func (s *State) noteOwn(w *write) {
	if w.by.back.resync == nil {
		return
	}
	r := *w.by.back.resync
	r.Own = slices.Clip(r.Own) // a checkpoint may share it
	for _, p := range entries(&w.Document) {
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
	w.by.back.resync = &r
}

// withOwn returns r with an entry that the page's role has refused, or with as much of it as fits.
func (r Resync) withOwn(p *protocol.ComponentPatch) *Resync {
	if len(r.Own) == maxOwn {
		return &r
	}
	if r.Own = slices.Clip(r.Own); p.Exists != protocol.Updates {
		r.Own = append(r.Own, hashOf(p.Key, nil))
	}
	for _, f := range p.Fields {
		r.Own = append(r.Own, hashOf(p.Key, f.Name))
	}
	r.Own = r.Own[:min(len(r.Own), maxOwn)]
	return &r
}

// answersResync reports whether m is the published client's answer to a resync. Only its id tells
// it from an edit that was already on its way.
func answersResync(m *protocol.Message) bool {
	rest := bytes.TrimRight(bytes.TrimSuffix(m.ID, []byte(`"`)), "0123456789")
	return bytes.HasSuffix(rest, []byte("-resync-"))
}

// takeAnswer takes the answer to a resync as two writes: what the room had lost, and the page's own edits
// of that. Then it corrects the page, which has ignored the room's values for everything in its answer.
func (s *State) takeAnswer(w *write) {
	back := &w.by.back
	f := newFiller(s.doc, back.resync)
	credited := len(back.resync.Own) < maxOwn && s.doc.credits(float64(back.resync.Saw), w.now)
	back.resync = nil
	for _, p := range entries(&w.Document) {
		if w.limits.has(edition3) {
			s.noteIgnored(w, p)
		}
		f.consider(p)
	}
	lost, own := w.part(fromAnswer, f.fill), w.part(fromAnswer, f.edits)
	if lost.Presence = w.Presence; credited {
		lost.role = nil
	}
	s.history.as(ChangeResent)
	open := s.take(lost)
	if open {
		if w.role != nil && len(lost.Document.Patches) == 0 {
			f.fill = nil
		}
		f.record()
		s.history.as(ChangeEdit)
		open = s.take(own)
	}
	w.Correct.Patches = slices.Concat(w.Correct.Patches, lost.Correct.Patches, own.Correct.Patches)
	w.dropped = slices.Concat(lost.dropped, own.dropped)
	w.Document.Raw = encodePatches(slices.Concat(lost.Document.Patches, own.Document.Patches)) // for [State.Changed]
	if !open || !s.mayAsk(w) {
		return
	}
	s.send(w.id, protocol.Ack(w.ID, s.doc.timestamp))
	if list := f.corrections(back.owed); list != nil {
		var whole map[string]bool
		for _, c := range list {
			if c.epoch != 0 {
				whole = withEntity(whole, c.key)
			}
		}
		back.owe(f.edits, false)
		s.sendCorrection(w, list, whole)
	}
	if w.crossed != nil {
		s.echo(w)
	}
	s.correct(w)
}
