package engine

import (
	"maps"
	"slices"

	"github.com/weftsync/weft/room/protocol"
)

// Undo follows a room's history and works out what the document would hold without some of its changes,
// here called the author's. It keeps one document, and the earlier values of what the author has touched.
//
// A field belongs to whoever wrote it last. An entry that has a component whole writes only the fields
// that it changes, because restores and reverts must send the others along.
type Undo struct {
	doc      *Document
	lives    map[string]int // how many components each entity has
	entities map[string]*undoneEntity
	size     int // of all that is wanted, roughly in bytes of JSON
}

// undoneEntity is an entity that the author has touched.
type undoneEntity struct {
	parts   map[string]*undone // by key
	founded bool               // the author created it, and nobody else has touched it
}

// undone is a component that the author has touched. Its existence counts as the field _exists.
type undone struct {
	want map[string]value // its fields without the author's changes
	lost map[string]value // what was wanted of the fields that others have written since
}

// touch is what one change does to a component.
type touch struct {
	before, after  *component // nil unless live
	named          []string   // the fields of its updates
	whole, deletes bool
}

// NewUndo returns an Undo that begins at the empty document.
func NewUndo() *Undo {
	return &Undo{doc: newDocument(), lives: map[string]int{}, entities: map[string]*undoneEntity{}}
}

// Timestamp is the timestamp that u has reached.
func (u *Undo) Timestamp() int64 { return u.doc.timestamp }

// Size estimates what u holds, in bytes of JSON: the document, and the earlier values.
func (u *Undo) Size() (document, earlier int) { return u.doc.size, u.size }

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
		t.whole, t.deletes = t.whole || p.Exists != protocol.Updates, t.deletes || p.Exists == protocol.Deletes
		for _, f := range p.Fields {
			if p.Exists == protocol.Updates && !isExists(f) {
				t.named = append(t.named, string(f.Name))
			}
		}
	}
	if concerns {
		u.doc.epoch++ // what was there before must not be changed in place
	}
	if err := u.doc.replay(c); err != nil {
		return err
	}
	u.note(touches, authors)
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
	u.note(touches, authors)
}

// note takes account of a change that the document has just had.
func (u *Undo) note(touches map[string]*touch, authors bool) {
	for key, t := range touches {
		name := groupOf(key)
		t.after = u.doc.liveComponent([]byte(key))
		if !authors && u.entities[name] == nil {
			continue
		}
		if t.whole || t.before == nil {
			t.named = append(t.named, u.differing(t.before, t.after)...)
		}
		if authors && t.named != nil {
			u.claim(key, t)
		}
	}
	for key, t := range touches {
		switch name := groupOf(key); {
		case t.before == nil && t.after != nil:
			u.lives[name]++
		case t.before != nil && t.after == nil:
			u.lives[name]--
		}
	}
	if !authors {
		u.concede(touches)
	}
}

// claim notes a change of the author's.
func (u *Undo) claim(key string, t *touch) {
	name := groupOf(key)
	e := u.entities[name]
	if e == nil {
		e = &undoneEntity{parts: map[string]*undone{}}
		u.entities[name] = e
	}
	if u.lives[name] == 0 && !e.founded {
		e.founded = !slices.ContainsFunc(slices.Collect(maps.Values(e.parts)), (*undone).exists)
	}
	p := e.parts[key]
	if p == nil {
		p = &undone{want: map[string]value{}, lost: map[string]value{}}
		e.parts[key], u.size = p, u.size+len(key)+perField
		for _, field := range fieldNames(t.before) {
			u.want(p, field, u.valueOf(t.before, field))
		}
	}
	for _, field := range t.named {
		delete(p.lost, field)
	}
}

// concede lets a change by someone else stand, with all that it has built on.
func (u *Undo) concede(touches map[string]*touch) {
	adopted, removed := map[*undoneEntity]bool{}, map[*undoneEntity]bool{}
	for key, t := range touches {
		name := groupOf(key)
		e := u.entities[name]
		if e == nil || t.named == nil && !t.deletes {
			continue
		}
		p := e.parts[key]
		adopted[e] = adopted[e] || t.named != nil && (e.founded || p != nil && !p.exists() && t.before != nil && t.after != nil)
		removed[e] = removed[e] || t.after == nil && u.lives[name] == 0
		if p == nil {
			continue
		}
		version := u.valueOf(t.before, versionName)
		switch {
		case t.before == nil, t.after == nil:
			u.yieldAll(p, t.before, t.after)
		case t.named == nil: // it was deleted and created again as it was
		case !p.exists(), !sameVersion(version, p.want[versionName]), !sameVersion(version, u.valueOf(t.after, versionName)):
			u.yieldAll(p, t.before, t.after) // values of two versions do not mix
		default:
			u.yield(p, t.named, t.before, t.after)
		}
	}
	for e := range adopted {
		if !adopted[e] && !removed[e] {
			continue
		}
		e.founded = false
		for key, p := range e.parts { // no page must get half an entity
			if c := u.doc.liveComponent([]byte(key)); removed[e] || c != nil && !p.exists() {
				u.yieldAll(p, c, c)
			}
		}
	}
}

// yield gives up undoing some fields of a component, which someone else has changed from before to after.
func (u *Undo) yield(p *undone, fields []string, before, after *component) {
	for _, field := range fields {
		if _, already := p.lost[field]; !already && !p.want[field].same(u.valueOf(before, field)) {
			p.lost[field] = p.want[field]
		}
		u.want(p, field, u.valueOf(after, field))
	}
}

func (u *Undo) yieldAll(p *undone, before, after *component) {
	fields := slices.Concat(slices.Collect(maps.Keys(p.want)), fieldNames(before), fieldNames(after))
	slices.Sort(fields)
	u.yield(p, slices.Compact(fields), before, after)
}

func (u *Undo) want(p *undone, field string, v value) {
	u.size += v.len() - p.want[field].len()
	if p.want[field] = v; v.isZero() {
		delete(p.want, field)
	}
}

func (p *undone) exists() bool { return !p.want[existsName].isZero() }

// valueOf is [Document.valueIn], except that every live component has _exists.
func (u *Undo) valueOf(c *component, field string) value {
	if c != nil && field == existsName {
		return value{raw: "true"}
	}
	return u.doc.valueIn(c, []byte(field))
}

// differing returns the fields in which two components differ. Either may be nil.
func (u *Undo) differing(a, b *component) (fields []string) {
	were := map[string]value{}
	for _, field := range fieldNames(a) {
		were[field] = u.valueOf(a, field)
	}
	for _, field := range fieldNames(b) {
		if !were[field].same(u.valueOf(b, field)) {
			fields = append(fields, field)
		}
		delete(were, field)
	}
	return slices.AppendSeq(fields, maps.Keys(were))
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

// sameVersion compares two values of _version. To a page, none is the same as null.
func sameVersion(a, b value) bool {
	return a.same(b) || a.isZero() && b.raw == "null" || b.isZero() && a.raw == "null"
}

// groupOf returns a component's entity. Any other key, such as a singleton's, is an entity of its own.
func groupOf(key string) string {
	if entity, ok := entityOf(key); ok {
		return entity
	}
	return key
}

// Plan returns the text of an [AskRevert], and the keys, as canonical JSON strings, that it leaves wholly
// or in part because others have written them. The text is a list of two patches: what to create, update
// and delete, and which fields to remove.
func (u *Undo) Plan() (text []byte, skipped []string) {
	var writes, removals protocol.ComponentPatches
	for _, name := range slices.Sorted(maps.Keys(u.entities)) {
		parts := u.entities[name].parts
		for _, key := range slices.Sorted(maps.Keys(parts)) {
			p, c := parts[key], u.doc.liveComponent([]byte(key))
			for field, v := range p.lost {
				if !v.same(u.valueOf(c, field)) {
					skipped = append(skipped, key)
					break
				}
			}
			write, removal := u.entries(key, p, c)
			if write.Fields != nil || removal.Fields != nil {
				writes, removals = append(writes, write), append(removals, removal)
			}
		}
	}
	return encodePatches([]protocol.ComponentPatches{writes, removals}), skipped
}

// entries returns what turns c into the component that is wanted. A singleton loses nothing.
func (u *Undo) entries(key string, p *undone, c *component) (write, removal protocol.ComponentPatch) {
	write.Key, removal.Key = []byte(key), []byte(key)
	keeps := c == nil || isSingleton(write.Key)
	if !p.exists() {
		if !keeps {
			write.Fields = deleted
		}
		return write, removal
	}
	for _, field := range slices.Sorted(maps.Keys(p.want)) {
		if v := p.want[field]; !v.same(u.valueOf(c, field)) {
			write.Fields = append(write.Fields, protocol.Field{Name: []byte(field), Value: v.appendJSON(nil)})
		}
	}
	for _, field := range fieldNames(c) {
		if !keeps && p.want[field].isZero() {
			removal.Fields = append(removal.Fields, protocol.Field{Name: []byte(field), Value: []byte("0")})
		}
	}
	return write, removal
}
