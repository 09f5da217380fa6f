package clientview

import (
	"maps"
	"slices"
	"strings"

	"github.com/weftsync/weft/internal/engine/patch"
	"github.com/weftsync/weft/internal/wire"
)

// Woven Canvas freezes permanently if a selected shape is deleted from outside. It marks a selected shape with a
// presence key, "SHAPE/held". So a correction's deletions are withheld while the session has any presence key of their
// entity, and are sent when the session deletes the last such key.

const (
	// maxSelection and maxRoomSelection limit the memory of one session's selection and of all selections in a room, in
	// bytes. Every session may use minSelection, whatever the other sessions do.
	maxSelection, maxRoomSelection, minSelection = 4 << 20, 16 << 20, 4 << 10
	// memoryPerKey is the memory that a key uses besides its text.
	memoryPerKey = 256
)

// selection is the presence keys that a client believes it has, including keys that the room ignored, and the
// deletions that wait for them.
type selection struct {
	keys     map[string]bool
	entities map[string]*selectedEntity
	size     int
	roomSize *int // the size of all selections in the room
	// overflowed means that a presence key did not fit. Any entity may then be selected, so the session's
	// corrections have no more deletions.
	overflowed bool
}

type selectedEntity struct {
	keys     int
	withheld map[string]bool
}

func newSelection(roomSize *int) *selection {
	return &selection{keys: map[string]bool{}, entities: map[string]*selectedEntity{}, roomSize: roomSize}
}

// selected returns the session's selection. Most writers are never corrected, so a writer's selection is derived from
// its presence when it is first needed.
func (v *View) selected() *selection {
	if v.selection == nil {
		v.selection = newSelection(&v.room.selectionSize)
		for key := range v.session.PresenceKeys() {
			v.selection.add(key)
		}
	}
	return v.selection
}

// KeepSelection must be called before the room drops any presence of the session, because the selection cannot be
// derived afterwards. unapplied has the presence patches of the current message that the room has yet to apply.
func (v *View) KeepSelection(unapplied *wire.List) {
	if v != nil && v.selection == nil {
		v.selected()
		v.trackSelection(unapplied)
	}
}

// trackSelection records the keys that a list of presence patches creates and deletes. It returns the deletions that
// no longer have to wait.
func (v *View) trackSelection(presence *wire.List) (released wire.ComponentPatches) {
	for _, p := range patch.Entries(presence) {
		switch p.Exists {
		case wire.Creates:
			v.selected().add(string(p.Key))
		case wire.Deletes:
			for _, key := range v.selected().remove(string(p.Key)) {
				released = append(released, patch.Deletion(key))
			}
		}
	}
	return released
}

// withhold reports whether the client must not be sent the deletion of a component now. The deletion is sent
// later, unless its key exceeds the limits.
func (v *View) withhold(key string) bool {
	entity, ok := patch.EntityOf(key)
	if !ok {
		return false
	}
	s := v.selected()
	e := s.entities[entity]
	if e == nil {
		return s.overflowed
	}
	if !e.withheld[key] && s.fits(key) {
		s.insertWithheld(e, key)
	}
	return true
}

// fits reports whether the limits allow one more key.
func (s *selection) fits(key string) bool {
	n := memoryPerKey + len(key)
	return s.size+n <= minSelection || s.size+n <= maxSelection && *s.roomSize+n <= maxRoomSelection
}

// count adds a key's memory to the totals, or subtracts it if sign is -1.
func (s *selection) count(key string, sign int) {
	n := sign * (memoryPerKey + len(key))
	s.size, *s.roomSize = s.size+n, *s.roomSize+n
}

// add records a presence key, if it is an entity's and the limits allow it.
func (s *selection) add(key string) {
	switch _, ok := patch.EntityOf(key); {
	case !ok || s.keys[key]:
	case s.fits(key):
		s.insert(key)
	default:
		s.overflowed = true
	}
}

func (s *selection) insert(key string) {
	entity, _ := patch.EntityOf(key)
	if s.entities[entity] == nil {
		s.entities[strings.Clone(entity)] = &selectedEntity{} // the entry may outlive this key, and must not retain it
	}
	s.entities[entity].keys++
	s.keys[key] = true
	s.count(key, 1)
}

func (s *selection) insertWithheld(e *selectedEntity, key string) {
	if e.withheld == nil {
		e.withheld = map[string]bool{}
	}
	e.withheld[key] = true
	s.count(key, 1)
}

// remove forgets a presence key. If it was its entity's last, it returns the withheld keys.
func (s *selection) remove(key string) []string {
	if !s.keys[key] {
		return nil
	}
	delete(s.keys, key)
	s.count(key, -1)
	entity, _ := patch.EntityOf(key)
	e := s.entities[entity]
	if e.keys--; e.keys > 0 {
		return nil
	}
	delete(s.entities, entity)
	for key := range e.withheld {
		s.count(key, -1)
	}
	return slices.Sorted(maps.Keys(e.withheld))
}

// Holds is a session's presence keys and the deletions that wait for their release, as stored in a
// checkpoint. Keys are canonical JSON strings, in order.
type Holds struct {
	Keys       []string `json:"keys,omitempty"`
	Withheld   []string `json:"withheld,omitempty"`
	Overflowed bool     `json:"overflowed,omitempty"` // there were more keys than these
}

func (s *selection) checkpoint() *Holds {
	if s == nil {
		return nil
	}
	stored := &Holds{Keys: slices.Sorted(maps.Keys(s.keys)), Overflowed: s.overflowed}
	for _, e := range s.entities {
		stored.Withheld = slices.AppendSeq(stored.Withheld, maps.Keys(e.withheld))
	}
	slices.Sort(stored.Withheld)
	return stored
}

func restoreSelection(stored *Holds, roomSize *int) *selection {
	if stored == nil {
		return nil
	}
	s := newSelection(roomSize)
	s.overflowed = stored.Overflowed
	for _, key := range stored.Keys {
		s.insert(key)
	}
	for _, key := range stored.Withheld {
		if entity, _ := patch.EntityOf(key); s.entities[entity] != nil {
			s.insertWithheld(s.entities[entity], key)
		}
	}
	return s
}
