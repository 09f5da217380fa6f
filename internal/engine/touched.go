package engine

import (
	"encoding/binary"

	"github.com/weftsync/weft/room/protocol"
)

// Touch says what was done to a component. Several can be combined.
type Touch uint8

// The ways to touch a component.
const (
	TouchCreated Touch = 1 << iota
	TouchChanged
	TouchDeleted
)

// flips builds [Change.Flips] while the entries of a change are applied.
type flips struct {
	list   []byte
	passed uint64 // entries since the last one in the list
}

// note takes the next entry, which may have created or deleted its component.
func (f *flips) note(flipped bool) {
	if f.passed++; flipped {
		f.list, f.passed = binary.AppendUvarint(f.list, f.passed-1), 0
	}
}

// allFlips returns the [Change.Flips] of a change that has created or deleted every live component of s.
func allFlips(s *Snapshot) []byte {
	var f flips
	for _, c := range s.components() {
		if c.kind == live {
			f.note(true)
		}
	}
	return f.list
}

// Touched returns what a change did to each component, by its key as a canonical JSON string. It leaves
// out those that existed neither before nor after. For a change without patches, see [Change.Replaced].
func (c *Change) Touched() (map[string]Touch, error) {
	if c.Patches == nil {
		return nil, nil
	}
	m, err := ParsePatches(c.Patches, noLimits)
	if err != nil {
		return nil, err
	}
	type life struct{ before, after bool }
	lives, rest, passed := map[string]life{}, c.Flips, uint64(0)
	for _, patch := range m.Document.Patches {
		for _, p := range patch {
			skip, n := binary.Uvarint(rest)
			flipped := n > 0 && skip == passed
			if passed++; flipped {
				rest, passed = rest[n:], 0
			}
			l, seen := lives[string(p.Key)]
			if l.after = p.Exists != protocol.Deletes; !seen {
				l.before = l.after != flipped
			}
			lives[string(p.Key)] = l
		}
	}
	touched := make(map[string]Touch, len(lives))
	for key, l := range lives {
		if how := TouchOf(l.before, l.after); how != 0 {
			touched[key] = how
		}
	}
	return touched, nil
}

// Replaced counts the components that a change without patches has created or deleted.
func (c *Change) Replaced() (created, deleted int) {
	switch {
	case c.Patches != nil:
		return 0, 0
	case c.Kind == ChangeErase:
		return 0, len(c.Flips)
	}
	return len(c.Flips), 0
}
