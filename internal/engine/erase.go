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
	d.names, d.authors = nil, authorIndex{}
	was := d.Snapshot()
	for _, of := range []*Snapshot{was, lost} {
		if of == nil {
			continue
		}
		for _, c := range of.components() {
			at, known := d.index[c.key]
			dead := d.writable(at, known, []byte(c.key), d.timestamp)
			dead.delete(d, deleted, d.timestamp)
			dead.author = noAuthor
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
