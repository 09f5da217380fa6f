package engine

import (
	"slices"

	"github.com/weftsync/weft/room/protocol"
)

// A delta is stale if its list has been cut so short that it would exceed maxUnnamed, as when a
// backend empties a buffer that a client is editing. Like any such delta, it closes its session.
// But the published client sends a refused patch again on every reconnect, merged with all its
// later edits, so it would never get back in. A session that reconnects with stale deltas therefore
// has them dropped instead. The client ignores updates to a field that it has yet to send, so it
// keeps its own list until it has sent a patch for it and got a correction.

// patchStale handles a patch from such a session.
func (s *State) patchStale(id string, x *session, m *protocol.Message, limits *Limits, now int64) {
	if x.excessBytes > mostAnswers {
		s.close(id, closeAsksMuch)
		return
	}
	dropped := protocol.List{Raw: m.Document.Raw}
	dropped.Patches = append(dropped.Patches, s.doc.dropStale(&m.Document))
	if !m.HasPatches() || s.change(id, x, m, limits, now) {
		s.acknowledge(id, x, m, now)
		s.sendCorrection(id, x, &dropped)
	}
}

// dropStale removes the stale deltas from l and returns them.
func (d *Document) dropStale(l *protocol.List) (dropped protocol.ComponentPatches) {
	// The client merges its patches into one. Among several, one could change the list for the next.
	if l.Deltas == 0 || len(l.Patches) != 1 {
		return nil
	}
	for i := range l.Patches[0] {
		p := &l.Patches[0][i]
		c := d.liveComponent(p.Key)
		if c == nil || p.Exists != protocol.Updates {
			continue
		}
		var fields []protocol.Field
		p.Fields = slices.DeleteFunc(p.Fields, func(f protocol.Field) bool {
			stale := f.IsDelta && !d.valueIn(c, f.Name).takes(&f.Delta, maxUnnamed)
			if stale {
				fields = append(fields, f)
			}
			return stale
		})
		if fields != nil {
			dropped = append(dropped, protocol.ComponentPatch{Key: p.Key, Fields: fields})
		}
	}
	if dropped != nil {
		l.Raw = encodePatches(l.Patches)
	}
	return dropped
}
