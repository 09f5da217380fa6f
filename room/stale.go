package room

import (
	"slices"

	"github.com/weftsync/weft/room/protocol"
)

// A delta is stale if its list has been cut so short that it would exceed maxUnnamed, as when a
// backend empties a buffer that a client is editing. Like any such delta, it closes its session.
// But the published client sends a refused patch again on every reconnect, merged with all its
// later edits, so it would never get back in. A session that reconnects with stale deltas therefore
// has them dropped instead, and gets a correction with its ack.

// dropStale removes the stale deltas from a message of such a session.
func (s *State) dropStale(x *session, m *protocol.Message) {
	l := &m.Document
	// The client merges its patches into one. Among several, one could change the list for the next.
	if l.Deltas == 0 || len(l.Patches) != 1 || m.Kind != protocol.Reconnect && !x.stale {
		return
	}
	var dropped protocol.ComponentPatches
	for i := range l.Patches[0] {
		p := &l.Patches[0][i]
		if p.Exists != protocol.Updates {
			continue
		}
		var names []protocol.Field // without the runs, which the parser reuses
		p.Fields = slices.DeleteFunc(p.Fields, func(f protocol.Field) bool {
			stale := f.IsDelta && s.doc.value(p.Key, f.Name).tooShortFor(&f.Delta)
			if stale {
				names = append(names, protocol.Field{Name: f.Name})
			}
			return stale
		})
		if names != nil {
			dropped = append(dropped, protocol.ComponentPatch{Key: p.Key, Fields: names})
		}
	}
	if dropped == nil {
		return
	}
	x.stale, l.Raw = true, encodePatches(l.Patches)
	if m.Kind == protocol.Patch { // a reconnect gets the list with the other changes that it missed
		m.Tell.Patches = append(m.Tell.Patches, dropped)
	}
}

// tooShortFor reports whether v is a list to which d would add too many unwritten elements.
func (v value) tooShortFor(d *protocol.Delta) bool {
	n := 0
	switch {
	case v.arr != nil:
		n = v.arr.n
	case v.raw == "" || v.raw[0] != '[':
		return false
	default:
		for range elements([]byte(v.raw)) {
			n++
		}
	}
	return !mayApply(d, n, zeros, maxUnnamed)
}
