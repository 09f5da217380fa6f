package engine

import (
	"maps"
	"slices"
	"strings"

	"github.com/weftsync/weft/room/protocol"
)

// An editor may not survive the deletion of what its user is working on: Woven Canvas stops for
// good if a selected shape is deleted from outside. It marks such a shape with a presence key,
// "SHAPE/held". So a correction's deletions are withheld while the session holds any presence key of
// their entity, and are sent when it releases the last one.

const (
	// maxHolds and maxRoomHolds limit the memory of one session's holds and of a room's, in bytes.
	// Every session may use leastHolds, whatever the others do.
	maxHolds, maxRoomHolds, leastHolds = 4 << 20, 16 << 20, 4 << 10
	// perHeldKey is the memory that a key uses besides its text.
	perHeldKey = 256
)

// holds is the presence that a session's client believes it has, including what the room ignored,
// and the deletions that wait for it. Keys are JSON strings.
type holds struct {
	keys     map[string]bool
	entities map[string]*heldEntity
	size     int
	// overflowed means that a presence key did not fit. Any entity may then be held, so the session
	// is sent no more deletions.
	overflowed bool
}

type heldEntity struct {
	keys     int
	withheld map[string]bool
}

// entityOf returns the part of a key before its component's name. ok is false if the key is not
// that of an entity's component.
func entityOf(key string) (entity string, ok bool) {
	entity, _, ok = strings.Cut(key, "/")
	return entity, ok && !shared(key)
}

// holdsOf returns a session's holds. Most writers are never corrected, so theirs are derived from
// their presence when they are first needed.
func (s *State) holdsOf(x *session) *holds {
	if x.holds == nil {
		x.holds = newHolds()
		for c := range x.client.announced() {
			if x.keys == nil || x.keys[c.key] {
				s.addHold(x.holds, c.key)
			}
		}
	}
	return x.holds
}

func newHolds() *holds { return &holds{keys: map[string]bool{}, entities: map[string]*heldEntity{}} }

// fits reports whether the limits allow h one more key.
func (s *State) fits(h *holds, key string) bool {
	n := perHeldKey + len(key)
	return h.size+n <= leastHolds || h.size+n <= maxHolds && s.holdsSize+n <= maxRoomHolds
}

// countHeld adds a key's memory to the totals, or subtracts it if sign is -1.
func (s *State) countHeld(h *holds, key string, sign int) {
	n := sign * (perHeldKey + len(key))
	h.size, s.holdsSize = h.size+n, s.holdsSize+n
}

// addHold records a presence key, if it is an entity's and the limits allow it.
func (s *State) addHold(h *holds, key string) {
	switch _, ok := entityOf(key); {
	case !ok || h.keys[key]:
	case s.fits(h, key):
		s.keepHold(h, key)
	default:
		h.overflowed = true
	}
}

func (s *State) keepHold(h *holds, key string) {
	entity, _ := entityOf(key)
	if h.entities[entity] == nil {
		h.entities[strings.Clone(entity)] = &heldEntity{} // may outlive this key
	}
	h.entities[entity].keys++
	h.keys[key] = true
	s.countHeld(h, key, 1)
}

func (s *State) keepWithheld(h *holds, e *heldEntity, key string) {
	if e.withheld == nil {
		e.withheld = map[string]bool{}
	}
	e.withheld[key] = true
	s.countHeld(h, key, 1)
}

// trackHolds records the presence keys that a message creates and deletes. It returns the keys whose
// deletion no longer has to wait, as a patch.
func (s *State) trackHolds(w *write) (due protocol.ComponentPatches) {
	x, l := w.by, &w.Presence
	if x.holds == nil && !w.reads {
		return nil
	}
	for _, p := range entries(l) {
		switch p.Exists {
		case protocol.Creates:
			s.addHold(s.holdsOf(x), string(p.Key))
		case protocol.Deletes:
			for _, key := range s.releaseHold(s.holdsOf(x), string(p.Key)) {
				due = append(due, deletion(key))
			}
		}
	}
	return due
}

// releaseHold forgets a presence key. If it was its entity's last, it returns the withheld keys.
func (s *State) releaseHold(h *holds, key string) []string {
	if !h.keys[key] {
		return nil
	}
	delete(h.keys, key)
	s.countHeld(h, key, -1)
	entity, _ := entityOf(key)
	e := h.entities[entity]
	if e.keys--; e.keys > 0 {
		return nil
	}
	delete(h.entities, entity)
	for key := range e.withheld {
		s.countHeld(h, key, -1)
	}
	return slices.Sorted(maps.Keys(e.withheld))
}

// withhold reports whether a session must not be told now that a component does not exist. It is
// told later, unless the key exceeds the limits.
func (s *State) withhold(x *session, key string) bool {
	entity, ok := entityOf(key)
	if !ok {
		return false
	}
	h := s.holdsOf(x)
	e := h.entities[entity]
	if e == nil {
		return h.overflowed
	}
	if !e.withheld[key] && s.fits(h, key) {
		s.keepWithheld(h, e, key)
	}
	return true
}

// Holds is a session's presence keys and the deletions that wait for their release, as stored in a
// checkpoint. Keys are canonical JSON strings, in order.
type Holds struct {
	Keys       []string `json:"keys,omitempty"`
	Withheld   []string `json:"withheld,omitempty"`
	Overflowed bool     `json:"overflowed,omitempty"` // there were more keys than these
}

func (h *holds) checkpoint() *Holds {
	if h == nil {
		return nil
	}
	stored := &Holds{Keys: slices.Sorted(maps.Keys(h.keys)), Overflowed: h.overflowed}
	for _, e := range h.entities {
		stored.Withheld = slices.AppendSeq(stored.Withheld, maps.Keys(e.withheld))
	}
	slices.Sort(stored.Withheld)
	return stored
}

func (s *State) restoreHolds(stored *Holds) *holds {
	if stored == nil {
		return nil
	}
	h := newHolds()
	h.overflowed = stored.Overflowed
	for _, key := range stored.Keys {
		s.keepHold(h, key)
	}
	for _, key := range stored.Withheld {
		if entity, _ := entityOf(key); h.entities[entity] != nil {
			s.keepWithheld(h, h.entities[entity], key)
		}
	}
	return h
}
