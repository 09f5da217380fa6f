package undo

import (
	"slices"

	"github.com/weftsync/weft/internal/engine/document"
	"github.com/weftsync/weft/internal/engine/meta"
	"github.com/weftsync/weft/internal/engine/patch"
	"github.com/weftsync/weft/internal/engine/value"
	"github.com/weftsync/weft/room/protocol"
)

// Planner follows a room's history and works out what the document would hold without the selected changes.
// It keeps one document. From the first selected change to an entity on, it also keeps a [history] for each
// field of that entity that changes. A write that changes no value is ignored.
type Planner struct {
	doc         *document.Document
	liveCount   map[string]int // the number of live components of each entity
	entities    map[string]*trackedEntity
	reverted    map[string]*changeInfo // the entities that a foreign revert has removed, with that revert
	size        int                    // of the histories, roughly in bytes of JSON
	floor       int64                  // changes up to this timestamp belong to an earlier room with the same id
	lastRemoval int64                  // when a foreign change last removed an entity, or the room
}

// trackedEntity is an entity that a selected change has touched.
type trackedEntity struct {
	existence map[string]history // of the components that have changed, by key
	// referrers has the fields in which foreign changes referred to the entity while it existed, with the timestamp.
	referrers     map[fieldRef]int64
	lastForeign   int64 // when a foreign change last wrote to the entity or referred to it
	restoredFloor int64 // the planner's floor, if a restore has brought the entity over from the earlier room
}

// componentChange is what one change does to a component.
type componentChange struct {
	before, after *document.Component // nil unless live
	named         []string            // the fields of its updates
	whole         bool                // the change also creates or deletes it
}

// NewPlanner returns a planner that begins at the empty document.
func NewPlanner() *Planner {
	return &Planner{doc: document.New(), liveCount: map[string]int{}, entities: map[string]*trackedEntity{}, reverted: map[string]*changeInfo{}}
}

// Timestamp is the timestamp that u has reached.
func (u *Planner) Timestamp() int64 { return u.doc.Timestamp() }

// Size estimates the planner's memory, in bytes of JSON: for the document, and for the earlier values.
func (u *Planner) Size() (doc, earlier int) { return u.doc.Size(), u.size }

// EndRoom notes that the room was deleted at a timestamp, and not brought back. No change of the deleted room is
// undone, because that would put its content into a new room with the same id.
func (u *Planner) EndRoom(timestamp int64) { u.floor, u.lastRemoval = timestamp, timestamp }

// Follow takes the next change, which is to be undone if selected is true. The error may quote the change.
func (u *Planner) Follow(c *document.Change, selected bool) error {
	m, err := patch.Parse(c.Patches, patch.NoLimits)
	if err != nil {
		return err
	}
	touches, tracked := map[string]*componentChange{}, selected
	for _, p := range slices.Concat(m.Document.Patches...) {
		t := touches[string(p.Key)]
		if t == nil {
			t = &componentChange{before: u.doc.Live(p.Key)}
			touches[string(p.Key)] = t
		}
		tracked = tracked || u.entities[patch.GroupOf(string(p.Key))] != nil
		t.whole = t.whole || p.Exists != protocol.Updates
		for _, f := range p.Fields {
			t.named = append(t.named, string(f.Name))
		}
	}
	for name := range value.Strings(string(c.Patches)) {
		tracked = tracked || u.entities[name] != nil
	}
	if tracked {
		u.doc.Freeze() // the histories keep the components as they were before
	}
	if err := u.doc.Replay(c); err != nil {
		return err
	}
	change := &changeInfo{source: document.SourceOf(c), Author: meta.Author{Subject: c.Subject, User: c.User, Client: c.Client}, timestamp: c.Timestamp, kind: c.Kind, selected: selected}
	u.note(change, touches, tracked)
	return nil
}

// Jump goes on to a state that no recorded patches lead to, as if by one change.
func (u *Planner) Jump(to *document.Snapshot, selected bool) {
	touches := map[string]*componentChange{}
	for c := range document.ComponentsOf(to).All() {
		touches[c.Key] = &componentChange{whole: true}
	}
	for c := range u.doc.Components().All() {
		if c.IsLive() {
			touches[c.Key] = &componentChange{before: c, whole: true}
		}
	}
	u.doc = document.Open(to)
	u.note(&changeInfo{timestamp: to.Timestamp(), selected: selected}, touches, selected || len(u.entities) > 0)
}

// note records a change that has just been applied to the planner's document. Unless the change may concern a
// tracked entity, note only counts the live components.
func (u *Planner) note(change *changeInfo, touches map[string]*componentChange, tracked bool) {
	change.gone = func(entity string) bool { return u.reverted[entity] != nil && u.reverted[entity] != change }
	lived := map[string]bool{} // whether each touched entity existed before the change
	for key := range touches {
		lived[patch.GroupOf(key)] = u.liveCount[patch.GroupOf(key)] > 0
	}
	for key, t := range touches {
		switch t.after = u.doc.Live([]byte(key)); {
		case t.before == nil && t.after != nil:
			u.liveCount[patch.GroupOf(key)]++
		case t.before != nil && t.after == nil:
			u.liveCount[patch.GroupOf(key)]--
		}
	}
	for name, did := range lived {
		if u.liveCount[name] > 0 {
			delete(u.reverted, name)
		} else if did && !change.selected {
			if u.lastRemoval = change.timestamp; change.kind == document.ChangeRevert {
				u.reverted[name] = change
			}
		}
	}
	if !tracked {
		return
	}
	for key, t := range touches {
		changed := u.differing(t.before, t.after, t.named, t.whole)
		if len(changed) > 0 && (change.selected || u.entities[patch.GroupOf(key)] != nil) {
			u.noteComponent(change, key, t, changed, lived)
		}
		if e := u.entities[patch.GroupOf(key)]; e != nil && e.existence[key] != nil && t.after != nil {
			e.existence[key].top().incarnation.component = t.after
		}
		t.named = changed
	}
	for key, t := range touches {
		for _, field := range t.named {
			u.noteReferences(change, fieldRef{key, field}, u.valueOf(t.after, field))
		}
	}
}

// differing returns the fields in which two components differ, among the named fields or among all. Either
// component may be nil.
func (u *Planner) differing(a, b *document.Component, named []string, all bool) []string {
	if all {
		named = slices.Concat(fieldNames(a), fieldNames(b))
	}
	slices.Sort(named)
	return slices.DeleteFunc(slices.Compact(named), func(field string) bool { return u.valueOf(a, field).Identical(u.valueOf(b, field)) })
}

// noteComponent adds a change of one component to the histories of its existence and of its fields.
func (u *Planner) noteComponent(change *changeInfo, key string, t *componentChange, changed []string, lived map[string]bool) {
	name := patch.GroupOf(key)
	e := u.entities[name]
	if e == nil {
		e = &trackedEntity{existence: map[string]history{}, referrers: map[fieldRef]int64{}}
		u.entities[name] = e
	}
	if !change.selected {
		e.lastForeign = change.timestamp
	}
	if change.kind == document.ChangeRestore && change.source != nil && change.source.From < u.floor {
		e.restoredFloor = u.floor
	}
	if e.existence[key] == nil {
		if e.existence[key], u.size = newHistory(u.valueOf(t.before, patch.ExistsName)), u.size+len(key)+document.PerField; t.before != nil {
			e.existence[key].top().incarnation = newIncarnation(t.before)
		}
	}
	write := func(below *revision, v value.Value, replaced ...string) *revision {
		w := &revision{value: v, first: change.timestamp, last: change.timestamp, by: change, below: below}
		for _, field := range replaced {
			for target := range references(u.valueOf(t.before, field), fieldRef{key, field}) {
				if did, touched := lived[target]; change.selected && (did || !touched && u.liveCount[target] > 0) {
					w.targets = append(w.targets, target)
				}
			}
		}
		return w
	}
	if t.before == nil || t.after == nil {
		w := write(e.existence[key].top(), u.valueOf(t.after, patch.ExistsName), changed...)
		w.wholeEntity = !lived[name] || u.liveCount[name] == 0
		if e.existence[key] = u.withExistence(e.existence[key], w, t.after); t.after == nil {
			return
		}
		t = &componentChange{before: e.existence[key].top().incarnation.component, after: t.after}
		changed = u.differing(t.before, t.after, nil, true)
	}
	inc := e.existence[key].top().incarnation
	for _, field := range changed {
		revisions, v := inc.fields[field], u.valueOf(t.after, field)
		if revisions == nil {
			revisions = newHistory(u.valueOf(t.before, field))
		}
		top := revisions.top()
		start := top.netZeroBase(change, v)
		if start == nil && revisions.continuesRun(change) && top.last > inc.began && (!change.selected || top.last > max(e.lastForeign, u.lastRemoval)) {
			top.value, top.last = v, change.timestamp
			continue
		}
		inc.fields[field], u.size = revisions.with(write(top, v, field), start), u.size+document.PerField+top.value.Len()
	}
}

// withExistence returns the history of a component's existence after w, which has deleted the component or has
// created it as c. If w brings back an earlier incarnation, the fields get back their histories too.
func (u *Planner) withExistence(h history, w *revision, c *document.Component) history {
	var start *revision
	if h.top().pushedBy.timestamp > u.floor {
		start = h.top().netZeroBase(w.by, w.value)
	}
	if u.size += document.PerField; c == nil {
		u.size += h.top().incarnation.component.TextSize()
		if w.start = start; start != nil { // keep the incarnation below w, because foreign writes may have built on it
			w.pushedBy = w.by
			return append(h, w)
		}
		return h.with(w, nil)
	}
	h = h.with(w, start)
	inc := newIncarnation(c)
	if earlier := h.top().incarnation; earlier != nil {
		inc.component, inc.origin, inc.began = earlier.component, earlier.origin, w.first
		for field, revisions := range earlier.fields {
			inc.fields[field] = slices.Clip(revisions)
		}
	}
	h.top().incarnation = inc
	return h
}

// noteReferences records the references in a value that a foreign change has written. A value that a revert or a
// restore took from the history is no new reference.
func (u *Planner) noteReferences(change *changeInfo, at fieldRef, v value.Value) {
	if change.selected || change.kind == document.ChangeRevert || change.source != nil {
		return
	}
	for target := range references(v, at) {
		e := u.entities[target]
		if e == nil || u.liveCount[target] == 0 {
			continue
		}
		_, known := e.referrers[at]
		if !known {
			u.size += len(at.key) + document.PerField
		}
		if !known || !change.undoes() {
			e.referrers[at], e.lastForeign = change.timestamp, change.timestamp
		}
	}
}

// valueOf is [document.Document.Value], except that every live component has _exists.
func (u *Planner) valueOf(c *document.Component, field string) value.Value {
	if c != nil && field == patch.ExistsName {
		return value.Of("true")
	}
	return u.doc.Value(c, []byte(field))
}

// fieldNames returns _exists and the fields that have a value, or nothing if c is nil.
func fieldNames(c *document.Component) []string {
	if c == nil {
		return nil
	}
	names := []string{patch.ExistsName}
	for f := range c.Values() {
		names = append(names, f.Name)
	}
	return names
}
