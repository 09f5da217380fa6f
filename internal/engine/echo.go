package engine

import (
	"maps"
	"slices"

	"github.com/weftsync/weft/room/protocol"
)

// A page holds an edit back for up to a second, and then waits for the ack. If the server writes the
// same place meanwhile, the page shows the server's value, or a default, although the room ends up
// with the page's edit. So an edit that may have crossed a write by the server is sent back after its
// ack. That echo may cross the next edit in turn, so echoes go on until the page pauses.
//
// Echoes change no document, so checkpoints leave them out.

const (
	// crossesFor is how long after a write an edit may arrive that was made without knowing it.
	crossesFor = 3 * clockSecond
	// maxCrossable bounds the places that a room watches, and maxEcho the bytes by which an echo may
	// exceed its edit.
	maxCrossable, maxEcho = 1 << 16, 64 << 10
)

// crossable is the set of places that the server has just written.
type crossable struct {
	until map[place]int64 // [Clock] times
	last  int64           // the latest of them
	swept int64           // when expired places were last removed
}

// place is a field of a component, or the whole component if field is empty.
type place struct{ key, field string }

func (c *crossable) add(p place, now int64) {
	if c.until == nil {
		c.until = map[place]int64{}
	}
	if now > c.swept+crossesFor {
		maps.DeleteFunc(c.until, func(_ place, until int64) bool { return until < now })
		c.swept = now
	}
	if len(c.until) < maxCrossable {
		c.until[p], c.last = now+crossesFor, now+crossesFor
	}
}

// crossed reports whether a place is still watched, and if so watches it for longer.
func (c *crossable) crossed(p place, now int64) bool {
	if c.until[p] < now {
		return false
	}
	c.until[p], c.last = now+crossesFor, now+crossesFor
	return true
}

// watch notes the places that the server has written with l.
func (s *State) watch(l *protocol.List, now int64) {
	if s.visible() == 0 || now == 0 {
		return
	}
	for _, patch := range l.Patches {
		for i := range patch {
			p := &patch[i]
			c := s.doc.known(p.Key)
			switch {
			case c == nil:
			case p.Exists != protocol.Updates || len(p.Fields) == 0 || slices.ContainsFunc(p.Fields, isVersion):
				s.crossable.add(place{key: c.key}, now)
			default:
				for _, f := range p.Fields {
					s.crossable.add(place{c.key, s.doc.intern(f.Name)}, now)
				}
			}
		}
	}
}

// echo sends a session the current values of those edits in l that may have crossed a write.
func (s *State) echo(id string, l *protocol.List, now int64) {
	if now > s.crossable.last || now == 0 {
		s.crossable.until = nil
		return
	}
	var crossed protocol.ComponentPatches
	for _, patch := range l.Patches {
		for _, p := range patch {
			key := string(p.Key)
			if !s.crossable.crossed(place{key: key}, now) {
				p.Fields = slices.DeleteFunc(slices.Clone(p.Fields), func(f protocol.Field) bool {
					return !s.crossable.crossed(place{key, string(f.Name)}, now)
				})
			}
			if len(p.Fields) > 0 {
				crossed = append(crossed, p)
			}
		}
	}
	if crossed == nil {
		return
	}
	d := newCorrection(s.doc.named(&protocol.List{Patches: []protocol.ComponentPatches{crossed}}, false), s.doc.timestamp)
	if d.Size() <= min(smallDocument, maxEcho+2*len(l.Raw)) {
		s.sendDiff(id, d, true)
	}
}
