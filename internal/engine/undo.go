package engine

import (
	"maps"
	"slices"

	"github.com/weftsync/weft/room/protocol"
)

// Undo follows a room's history and works out what the document would hold without some of its changes,
// here called the author's. It keeps one document, and a [trail] for each field that has changed in an
// entity since the author first touched that. A write that changes no value is no change.
type Undo struct {
	doc      *Document
	lives    map[string]int // how many components each entity has
	entities map[string]*undoneEntity
	reverted map[string]*step // the entities that are gone because of someone else's revert
	size     int              // of the trails, roughly in bytes of JSON
	floor    int64            // the timestamp up to which changes were those of an earlier room with this id
	removal  int64            // when someone else last removed an entity, or the room
}

// undoneEntity is an entity that the author has touched.
type undoneEntity struct {
	parts map[string]trail // the existence of the components that have changed, by key
	// holders has the fields in which others have referred to the entity while it lived, and when.
	holders map[place]int64
	shared  int64 // when someone else last changed it or referred to it
	lifted  int64 // the floor, if a restore has brought the entity over from the earlier room
}

// touch is what one change does to a component.
type touch struct {
	before, after *component // nil unless live
	named         []string   // the fields of its updates
	whole         bool
}

// NewUndo returns an Undo that begins at the empty document.
func NewUndo() *Undo {
	return &Undo{doc: newDocument(), lives: map[string]int{}, entities: map[string]*undoneEntity{}, reverted: map[string]*step{}}
}

// Timestamp is the timestamp that u has reached.
func (u *Undo) Timestamp() int64 { return u.doc.timestamp }

// Size estimates what u holds, in bytes of JSON: the document, and the earlier values.
func (u *Undo) Size() (document, earlier int) { return u.doc.size, u.size }

// EndRoom notes that the room was deleted at a timestamp, and not brought back. Nothing of it is undone,
// because that would put its content into a new room with the same id.
func (u *Undo) EndRoom(timestamp int64) { u.floor, u.removal = timestamp, timestamp }

// Follow takes the next change. The error may quote it.
func (u *Undo) Follow(c *Change, authors bool) error {
	m, err := ParsePatches(c.Patches, noLimits)
	if err != nil {
		return err
	}
	touches, concerns := map[string]*touch{}, authors
	for _, p := range slices.Concat(m.Document.Patches...) {
		t := touches[string(p.Key)]
		if t == nil {
			t = &touch{before: u.doc.liveComponent(p.Key)}
			touches[string(p.Key)] = t
		}
		concerns = concerns || u.entities[groupOf(string(p.Key))] != nil
		t.whole = t.whole || p.Exists != protocol.Updates
		for _, f := range p.Fields {
			t.named = append(t.named, string(f.Name))
		}
	}
	for name := range namedIn(string(c.Patches)) {
		concerns = concerns || u.entities[name] != nil
	}
	if concerns {
		u.doc.epoch++ // what was there before must not be changed in place
	}
	if err := u.doc.replay(c); err != nil {
		return err
	}
	s := &step{source: c.source(), Author: Author{Subject: c.Subject, User: c.User, Client: c.Client}, timestamp: c.Timestamp, kind: c.Kind, selected: authors}
	u.note(s, touches, concerns)
	return nil
}

// Jump goes on to a state that no recorded patches lead to, as if by one change.
func (u *Undo) Jump(to *Snapshot, authors bool) {
	touches := map[string]*touch{}
	for _, c := range to.components() {
		touches[c.key] = &touch{whole: true}
	}
	for _, c := range u.doc.Snapshot().components() {
		if c.kind == live {
			touches[c.key] = &touch{before: c, whole: true}
		}
	}
	u.doc = to.Document()
	u.note(&step{timestamp: to.timestamp, selected: authors}, touches, authors || len(u.entities) > 0)
}

// note takes account of a change that the document has just had.
func (u *Undo) note(s *step, touches map[string]*touch, concerns bool) {
	s.gone = func(entity string) bool { return u.reverted[entity] != nil && u.reverted[entity] != s }
	lived := map[string]bool{} // before the change, for the entities that it has touched
	for key := range touches {
		lived[groupOf(key)] = u.lives[groupOf(key)] > 0
	}
	for key, t := range touches {
		switch t.after = u.doc.liveComponent([]byte(key)); {
		case t.before == nil && t.after != nil:
			u.lives[groupOf(key)]++
		case t.before != nil && t.after == nil:
			u.lives[groupOf(key)]--
		}
	}
	for name, did := range lived {
		if u.lives[name] > 0 {
			delete(u.reverted, name)
		} else if did && !s.selected {
			if u.removal = s.timestamp; s.kind == ChangeRevert {
				u.reverted[name] = s
			}
		}
	}
	if !concerns {
		return
	}
	for key, t := range touches {
		changed := u.differing(t.before, t.after, t.named, t.whole)
		if len(changed) > 0 && (s.selected || u.entities[groupOf(key)] != nil) {
			u.noteComponent(s, key, t, changed, lived)
		}
		if e := u.entities[groupOf(key)]; e != nil && e.parts[key] != nil && t.after != nil {
			e.parts[key].top().life.component = t.after
		}
		t.named = changed
	}
	for key, t := range touches {
		for _, field := range t.named {
			u.noteHolder(s, place{key, field}, u.valueOf(t.after, field))
		}
	}
}

// differing returns the fields in which two components differ, of those named or of all. Either may be nil.
func (u *Undo) differing(a, b *component, named []string, all bool) []string {
	if all {
		named = slices.Concat(fieldNames(a), fieldNames(b))
	}
	slices.Sort(named)
	return slices.DeleteFunc(slices.Compact(named), func(field string) bool { return u.valueOf(a, field).identical(u.valueOf(b, field)) })
}

// noteComponent adds what a change has done to a component to its trails.
func (u *Undo) noteComponent(s *step, key string, t *touch, changed []string, lived map[string]bool) {
	name := groupOf(key)
	e := u.entities[name]
	if e == nil {
		e = &undoneEntity{parts: map[string]trail{}, holders: map[place]int64{}}
		u.entities[name] = e
	}
	if !s.selected {
		e.shared = s.timestamp
	}
	if s.kind == ChangeRestore && s.source != nil && s.source.From < u.floor {
		e.lifted = u.floor
	}
	if e.parts[key] == nil {
		if e.parts[key], u.size = newTrail(u.valueOf(t.before, existsName)), u.size+len(key)+perField; t.before != nil {
			e.parts[key].top().life = newLife(t.before)
		}
	}
	write := func(below *layer, v value, replaced ...string) *layer {
		w := &layer{value: v, first: s.timestamp, last: s.timestamp, by: s, below: below}
		for _, field := range replaced {
			for target := range u.valueOf(t.before, field).references(place{key, field}) {
				if did, touched := lived[target]; s.selected && (did || !touched && u.lives[target] > 0) {
					w.links = append(w.links, target)
				}
			}
		}
		return w
	}
	if t.before == nil || t.after == nil {
		w := write(e.parts[key].top(), u.valueOf(t.after, existsName), changed...)
		w.alone = !lived[name] || u.lives[name] == 0
		if e.parts[key] = u.flip(e.parts[key], w, t.after); t.after == nil {
			return
		}
		t = &touch{before: e.parts[key].top().life.component, after: t.after}
		changed = u.differing(t.before, t.after, nil, true)
	}
	l := e.parts[key].top().life
	for _, field := range changed {
		history, v := l.fields[field], u.valueOf(t.after, field)
		if history == nil {
			history = newTrail(u.valueOf(t.before, field))
		}
		top := history.top()
		start := top.ownStart(s, v)
		if start == nil && history.goesOn(s) && top.last > l.began && (!s.selected || top.last > max(e.shared, u.removal)) {
			top.value, top.last = v, s.timestamp
			continue
		}
		l.fields[field], u.size = history.with(write(top, v, field), start), u.size+perField+top.value.len()
	}
}

// flip returns a component's existence after w, which has deleted it or has created it as c. If that brings
// back an earlier life, its fields are still as they were then.
func (u *Undo) flip(t trail, w *layer, c *component) trail {
	var start *layer
	if t.top().put.timestamp > u.floor {
		start = t.top().ownStart(w.by, w.value)
	}
	if u.size += perField; c == nil {
		u.size += t.top().life.component.textSize()
		if w.start = start; start != nil { // the life must stay within reach, for others may have built on it
			w.put = w.by
			return append(t, w)
		}
		return t.with(w, nil)
	}
	t = t.with(w, start)
	l := newLife(c)
	if earlier := t.top().life; earlier != nil {
		l.component, l.origin, l.began = earlier.component, earlier.origin, w.first
		for field, history := range earlier.fields {
			l.fields[field] = slices.Clip(history)
		}
	}
	t.top().life = l
	return t
}

// noteHolder notes the references in a value that someone else has written. The history has no new ones.
func (u *Undo) noteHolder(s *step, at place, v value) {
	if s.selected || s.kind == ChangeRevert || s.source != nil {
		return
	}
	for target := range v.references(at) {
		e := u.entities[target]
		if e == nil || u.lives[target] == 0 {
			continue
		}
		_, known := e.holders[at]
		if !known {
			u.size += len(at.key) + perField
		}
		if !known || !s.undoes() {
			e.holders[at], e.shared = s.timestamp, s.timestamp
		}
	}
}

// valueOf is [Document.valueIn], except that every live component has _exists.
func (u *Undo) valueOf(c *component, field string) value {
	if c != nil && field == existsName {
		return value{raw: "true"}
	}
	return u.doc.valueIn(c, []byte(field))
}

// fieldNames returns _exists and the fields that have a value, or nothing if c is nil.
func fieldNames(c *component) []string {
	if c == nil {
		return nil
	}
	names := []string{existsName}
	for f := range c.valued() {
		names = append(names, f.name)
	}
	return names
}

// groupOf returns a component's entity. Any other key, such as a singleton's, is an entity of its own.
func groupOf(key string) string {
	if entity, ok := entityOf(key); ok {
		return entity
	}
	return key
}

func sortedKeys[V any](m map[string]V) []string { return slices.Sorted(maps.Keys(m)) }
