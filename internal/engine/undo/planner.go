package undo

import (
	"cmp"
	"slices"

	"github.com/weftsync/weft/internal/engine/document"
	"github.com/weftsync/weft/internal/engine/meta"
	"github.com/weftsync/weft/internal/engine/patch"
	"github.com/weftsync/weft/internal/engine/rules"
	"github.com/weftsync/weft/internal/engine/value"
	"github.com/weftsync/weft/internal/wire"
)

// Planner follows a room's history and works out what the document would hold without the selected changes.
// It keeps one document. It also keeps the histories of an entity's components, once a selected change has touched
// that entity or an entity that it refers to. A write that changes no value is ignored.
type Planner struct {
	doc        *document.Document
	rules      *rules.Set
	entities   map[string]*entity
	components map[string]*component // those that have histories, by key
	size       int                   // of the histories, roughly in bytes of JSON
	floor      int64                 // changes up to this timestamp belong to an earlier room with the same id

	// The latest writes to the existence of an entity and of a component; see [Planner.flip].
	entityFlip, componentFlip *write

	writes        int // how many the histories have, for [Planner.Memory]
	memory        int // the sum of [component.memory]
	deletedFields int // of the deleted components that size counts
	widest        int // the most fields that a component has had

	lastRevert *document.Change // see repeat.go
}

// entity is an entity that exists or has existed, or a key that belongs to no entity.
type entity struct {
	live       int // the number of its components
	existence  *write
	components []*component // those that have histories; [Planner.decide] sorts them by key

	edited     *change        // the latest change, other than a recomputation
	moved      *change        // the latest of those changes that can reroute an arrow
	carried    *change        // the latest of those changes that moves the entity's children too
	recomputed *recomputation // nil unless the entity is an arrow
	sealed     int64          // no edit is merged into a write up to this timestamp, because a pin may fall between them
	restored   int64          // the planner's floor, if a restore has brought the entity over from the earlier room
	removed    int64          // when a foreign deletion that stays has removed the entity; set by [Planner.pinEntity]
	selected   bool           // a selected change has touched the entity
	shared     bool           // a foreign change has touched the entity since, or referred to it
}

// touch is the effect of one change on a component.
type touch struct {
	key           string
	before, after *document.Component // nil unless live
	changed       []string            // fields; until [Planner.compare], all that the change names
	whole         bool                // any field may have changed
}

func (t *touch) flips() bool { return (t.before == nil) != (t.after == nil) }

// NewPlanner returns a planner that begins at the empty document. The rules, which may be nil, define arrows and trees.
func NewPlanner(set *rules.Set) *Planner {
	return &Planner{doc: document.New(), rules: set, entities: map[string]*entity{}, components: map[string]*component{}}
}

// Timestamp is the timestamp that u has reached.
func (u *Planner) Timestamp() int64 { return u.doc.Timestamp() }

// Size estimates the planner's memory, in bytes of JSON: for the document, and for the earlier values.
func (u *Planner) Size() (doc, earlier int) { return u.doc.Size(), u.size }

// Memory estimates the heap that the planner takes, in bytes.
func (u *Planner) Memory() int {
	const perEntity, perComponent, perWrite = 180, 150, 200
	values := u.memory * 9 / 8 // the allocator rounds up
	return u.doc.ResidentMemory() + values + perEntity*len(u.entities) + perComponent*len(u.components) + perWrite*u.writes
}

// Scratch estimates the bytes that any step takes while it is at one component.
func (u *Planner) Scratch() int {
	const perField = 450
	return perField * u.widest
}

// Len returns the number of keys in the planner's document, and how many of them have histories.
func (u *Planner) Len() (keys, histories int) { return u.doc.Len(), len(u.components) }

// Shrink forgets the values of the components that selected changes have both created and deleted, with no foreign
// work on their entity. Those components cannot come back, so a component that needs them is skipped.
func (u *Planner) Shrink() {
	for _, c := range u.components {
		if !c.entity.shared && !c.existence.isSet() && c.existence.lastEffectiveForeign() == absent {
			u.grow(c, -c.size)
			u.writes, u.memory = u.writes-len(c.fields), u.memory-c.memory
			c.base, c.fields, c.memory, c.pin = nil, nil, 0, c.existence.first
		}
	}
}

// EndRoom notes that the room was deleted at a timestamp, and not brought back. No change of the deleted room is
// undone, because that would put its content into a new room with the same id.
func (u *Planner) EndRoom(timestamp int64) { u.floor = timestamp }

// Follow takes the next change, which is to be undone if selected is true. The error may quote the change.
func (u *Planner) Follow(c *document.Change, selected bool) error {
	m, err := patch.Parse(c.Patches, patch.NoLimits)
	if err != nil {
		return err
	}
	touches := map[string]*touch{}
	for _, p := range patch.Entries(&m.Document) {
		t := touches[string(p.Key)]
		if t == nil {
			t = &touch{before: u.doc.Live(p.Key)}
			touches[string(p.Key)] = t
		}
		t.whole = t.whole || p.Exists != wire.Updates || t.before == nil
		for _, f := range p.Fields {
			if !patch.IsExists(f) && t.before != nil { // a creation is compared whole
				t.changed = append(t.changed, string(f.Name))
			}
		}
	}
	u.doc.Freeze()
	if err := u.doc.Replay(c); err != nil {
		return err
	}
	refers := false
	for name := range value.Strings(string(c.Patches)) {
		refers = refers || u.entities[name] != nil && u.entities[name].selected
	}
	author := meta.Author{Subject: c.Subject, User: c.User, Client: c.Client}
	u.note(&change{Author: author, source: document.SourceOf(c), timestamp: c.Timestamp, time: c.Time, kind: c.Kind, selected: selected}, touches, refers)
	if c.Kind == document.ChangeRevert && !selected {
		u.lastRevert = new(*c)
	}
	return nil
}

// Jump goes on to a state that no recorded patches lead to, as if by one change.
func (u *Planner) Jump(to *document.Snapshot, selected bool) {
	touches := map[string]*touch{}
	for c := range document.ComponentsOf(to).All() {
		touches[c.Key] = &touch{whole: true}
	}
	for c := range u.doc.Components().All() {
		if c.IsLive() {
			touches[c.Key] = &touch{before: c, whole: true}
		}
	}
	u.doc = document.Open(to)
	u.note(&change{timestamp: to.Timestamp(), selected: selected}, touches, u.size > 0)
}

// note records a change that has just been applied to the planner's document. refers is false if the change cannot
// have written a reference to an entity with selected work.
func (u *Planner) note(by *change, touches map[string]*touch, refers bool) {
	touched := map[string][]*touch{}
	for key, t := range touches {
		if t.after = u.doc.Live([]byte(key)); t.before != nil || t.after != nil {
			t.key = cmp.Or(t.after, t.before).Key // the document's string, so that no copy is kept
			touched[patch.GroupOf(t.key)] = append(touched[patch.GroupOf(t.key)], t)
		}
		if t.after != nil {
			u.widest = max(u.widest, t.after.Len())
		}
	}
	for name, parts := range touched {
		u.noteExistence(name, parts, by)
	}
	for _, name := range patch.SortedKeys(touched) {
		e, parts, ends := u.entities[name], touched[name], u.endsOf(name)
		if !by.selected && !refers && e.components == nil && ends == nil {
			u.noteEdit(e, parts, by)
			continue
		}
		if parts = slices.DeleteFunc(slices.Clone(parts), func(t *touch) bool { return !u.compare(t) }); len(parts) == 0 {
			continue
		}
		by := u.attribute(by, name, parts, ends, touched)
		if !by.recomputed {
			if !by.continues(e.edited) {
				e.sealed = by.timestamp - 1
			}
			u.noteEdit(e, parts, by)
		}
		if by.selected || refers && u.noteReferences(parts, by) || e.components != nil {
			u.noteComponents(e, parts, by)
		}
		for _, t := range parts {
			if t.flips() {
				t.changed = nil // it names every field, and is worked out again if it is needed
			}
		}
	}
	for name, parts := range touched {
		if u.lastRevert != nil && u.affectsPins(u.entities[name], parts, by) {
			u.lastRevert = nil
		}
	}
}

func (u *Planner) noteEdit(e *entity, parts []*touch, by *change) {
	if e.edited = by; u.reroutes(parts) {
		if e.moved = by; u.movesChildren(parts) {
			e.carried = by
		}
	}
}

func (u *Planner) noteExistence(name string, parts []*touch, by *change) {
	e := u.entities[name]
	if e == nil {
		e = &entity{existence: absent, edited: unknownChange, moved: unknownChange, carried: unknownChange}
		u.entities[name] = e
	}
	for _, t := range parts {
		if t.before == nil {
			e.live++
		} else if t.after == nil {
			e.live--
		}
	}
	if lives := e.live > 0; lives != e.existence.isSet() {
		if lives && e.existence != absent { // the document's size covers an entity's first incarnation
			u.size += document.PerField
		}
		e.existence = u.flip(&u.entityFlip, e.existence, by, lives, by.undoes())
	}
}

// flip returns the write with which a change ends or begins an existence. The histories that one change extends alike
// share that write, which is kept in last. So the deletion of a whole board takes one write, not one for each key.
func (u *Planner) flip(last **write, w *write, by *change, lives, mayBringBack bool) *write {
	if *last == nil || (*last).previous != w || (*last).by != by || (*last).isSet() != lives {
		*last, u.writes = w.followedBy(by, existence(lives), value.Value{}), u.writes+1
		if mayBringBack {
			(*last).findBack(u.gone)
		}
	}
	return *last
}

// compare works out [touch.changed], and reports whether the component has changed at all.
func (u *Planner) compare(t *touch) bool {
	if t.whole {
		t.changed = slices.Concat(fieldNames(t.before), fieldNames(t.after))
	}
	t.changed = slices.DeleteFunc(sortedSet(t.changed), func(field string) bool {
		return u.valueOf(t.before, field).Identical(u.valueOf(t.after, field))
	})
	return t.flips() || len(t.changed) > 0
}

// noteReferences marks the entities with selected work that a foreign change refers to, and reports whether there are any.
func (u *Planner) noteReferences(parts []*touch, by *change) (found bool) {
	for _, t := range parts {
		for _, field := range t.changed {
			for name := range references(u.valueOf(t.after, field), fieldRef{t.key, field}) {
				if target := u.entities[name]; target != nil && target.selected {
					target.shared, target.sealed, found = true, by.timestamp, true
				}
			}
		}
	}
	return found
}

func (u *Planner) noteComponents(e *entity, parts []*touch, by *change) {
	e.selected, e.shared = e.selected || by.selected, e.shared || !by.selected
	if by.kind == document.ChangeRestore && by.source != nil && by.source.From < u.floor {
		e.restored = u.floor
	}
	for _, t := range parts {
		if t.flips() || slices.Contains(t.changed, patch.VersionName) {
			e.sealed = by.timestamp
		}
	}
	for _, t := range parts {
		c := u.components[t.key]
		if c == nil {
			if c = (&component{key: t.key, entity: e, existence: absent}); t.before != nil {
				c.existence, c.base = present, document.Detached(t.before) // or it would keep an old version of its page
				u.keep(c, c.base.ResidentMemory())
			}
			u.components[t.key], e.components, u.size = c, append(e.components, c), u.size+len(t.key)
		}
		u.record(c, t, by)
	}
}

// gone is the planner's [absenceFunc].
func (u *Planner) gone(name string, at int64, undone func(*write) bool) bool {
	e := u.entities[name]
	if e == nil || e.existence.at(at).isSet() {
		return false
	}
	for w := e.existence.at(at); w != nil; w = w.previous {
		if !w.isSet() && w.by.kind == document.ChangeRevert && !undone(w) {
			return true
		}
	}
	return false
}
