package engine

import (
	"slices"

	"github.com/weftsync/weft/room/protocol"
)

// Erased returns the timestamp of the room's latest erasure, or 0.
func (s *Snapshot) Erased() int64 {
	if s.record == nil {
		return 0
	}
	return s.record.Erased
}

// erase deletes the room, and leaves only bare tombstones: of its own keys, and of those in lost, which
// may be nil. Its timestamp comes from the clock, so it is later than any that a page has seen.
func (s *State) erase(lost *Snapshot, closedUntil, now int64) {
	d, before := s.doc, s.doc.timestamp
	s.ending = s.ending || s.notifies && s.exists()
	d.forget(now)
	d.count()
	d.names = nil
	was := d.Snapshot()
	for _, of := range []*Snapshot{was, lost} {
		if of == nil {
			continue
		}
		for _, c := range of.components() {
			at, known := d.index[c.key]
			d.writable(at, known, []byte(c.key), d.timestamp).delete(d, deleted, d.timestamp)
		}
	}
	s.history.as(ChangeErase)
	s.history.replaced(d, before, was)
	for _, x := range s.sessions { // their patches may be on the way
		x.grant.Permission = ReadOnly
	}
	record := d.noted()
	record.Erased, record.Superseded, record.Fills = d.timestamp, d.timestamp, nil
	s.end(record, closedUntil, now)
}

// erased reports whether c is a tombstone that the latest erasure left.
func (d *Document) erased(c *component) bool {
	return c != nil && d.record != nil && d.record.Erased != 0 && c.expired(d.record.Erased)
}

// predates reports whether a page that reconnects with timestamp last was last here before the latest erasure.
func (d *Document) predates(last float64) bool { return last > 0 && last < float64(d.noted().Erased) }

// writesErased reports whether l creates or updates a component that is still erased. Singletons do not
// count, because a page never removes them.
func (d *Document) writesErased(l *protocol.List) bool {
	return d.noted().Erased != 0 && slices.ContainsFunc(l.Patches, func(patch protocol.ComponentPatches) bool {
		return slices.ContainsFunc(patch, func(p protocol.ComponentPatch) bool {
			return p.Exists != protocol.Deletes && !isSingleton(p.Key) && d.erased(d.known(p.Key))
		})
	})
}

// dropErased takes out of a reconnect what may be from before an erasure. That is everything if the page
// was last here before it. Another page may have no timestamp yet, or may have lost its socket while it
// was being corrected: if it writes erased components, it loses those and the erased singletons. The
// page sends the same edits once more with its next patch, so their keys are noted.
func (s *State) dropErased(x *session, m *protocol.Message) {
	x.later.Void = nil
	if !x.later.Predates && !s.doc.writesErased(&m.Document) {
		return
	}
	dropped := takeOut(&m.Document, func(key []byte) bool { return x.later.Predates || s.doc.erased(s.doc.known(key)) })
	if dropped == nil {
		return
	}
	for _, p := range dropped[:min(len(dropped), maxOwn)] {
		x.later.Void = append(x.later.Void, hashOf(p.Key, nil))
	}
	slices.Sort(x.later.Void)
	m.Correct.Patches = append(m.Correct.Patches, dropped)
	x.sendWholeLater(keysOf(dropped))
}

// dropVoid takes out of a patch what [State.dropErased] took out of the reconnect before it. A page
// from before the erasure also has edits that it had yet to send, and can undo. So a patch of its that
// writes an erased component is dropped whole.
func (s *State) dropVoid(x *session, m *protocol.Message, now int64) {
	void := x.later.Void
	all := len(void) == maxOwn || x.later.Predates && s.doc.writesErased(&m.Document)
	x.later.Void = nil
	dropped := takeOut(&m.Document, func(key []byte) bool {
		_, found := slices.BinarySearch(void, hashOf(key, nil))
		return found || all
	})
	if dropped != nil {
		s.askWhole(m, dropped, now)
	}
}

// takeOut removes the entries with matching keys from a list, and returns the keys.
func takeOut(l *protocol.List, matches func(key []byte) bool) (keys protocol.ComponentPatches) {
	for i, patch := range l.Patches {
		l.Patches[i] = slices.DeleteFunc(patch, func(p protocol.ComponentPatch) bool {
			out := matches(p.Key)
			if out {
				keys = append(keys, protocol.ComponentPatch{Key: p.Key})
			}
			return out
		})
	}
	if keys != nil {
		if !slices.ContainsFunc(l.Patches, func(p protocol.ComponentPatches) bool { return len(p) > 0 }) {
			l.Patches = nil
		}
		l.Raw = encodePatches(l.Patches)
	}
	return keys
}
