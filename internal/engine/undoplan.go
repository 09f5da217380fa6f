package engine

import (
	"math"
	"slices"

	"github.com/weftsync/weft/room/protocol"
)

// A revert takes the author's layers off the top of each trail. But later work that stands may have built
// on some of them. It then pins their component at its timestamp, and what the author wrote up to then stays.
// Only later work pins, so the latest change of all can always be undone, and after it the one before.

// everything is the pin that keeps a component as it is now.
const everything = math.MaxInt64

// undoPlan is an [Undo] with the pins that are known so far. They only rise.
type undoPlan struct {
	*Undo
	pins    map[string]int64           // by key
	needers map[string]map[string]bool // for an entity, those that would get a reference to it back
	queue   []string                   // the entities whose references must be looked at
}

// Plan returns the text of an [AskRevert], and the keys, as canonical JSON strings, that it leaves wholly
// or in part. The text is a list of two patches: what to create, update and delete, and which fields to remove.
func (u *Undo) Plan() (text []byte, skipped []string) {
	p := &undoPlan{Undo: u, pins: map[string]int64{}, needers: map[string]map[string]bool{}}
	names := sortedKeys(u.entities)
	for _, name := range names {
		p.pinWritten(u.entities[name])
	}
	p.pinReferences(names)

	var writes, removals protocol.ComponentPatches
	for _, name := range names {
		e := u.entities[name]
		for _, key := range sortedKeys(e.parts) {
			if p.leaves(e, key) {
				skipped = append(skipped, key)
			}
			if write, removal := p.entries(key); write.Fields != nil || removal.Fields != nil {
				writes, removals = append(writes, write), append(removals, removal)
			}
		}
	}
	return encodePatches([]protocol.ComponentPatches{writes, removals}), skipped
}

func (p *undoPlan) floorOf(e *undoneEntity) int64 {
	if e.lifted == p.floor {
		return 0
	}
	return p.floor
}

// pinWritten pins what others have built on by writing to the same entity.
func (p *undoPlan) pinWritten(e *undoneEntity) {
	var founded, adopted, removed int64
	for key, t := range e.parts {
		l, pin := t.top(), p.floorOf(e)
		for w := l.authors(0); w != nil; l, w = w.below, w.below.authors(0) {
			if first, _ := l.life.written(w.first); first != everything {
				pin, adopted = max(pin, first), max(adopted, first)
			}
			if l.life != nil && w.alone {
				founded = w.first
			}
		}
		for l.start != nil {
			l = l.start
		}
		if l.life == nil && l.alone {
			removed = max(removed, l.last)
		}
		p.pins[key] = pin
	}
	joined := int64(everything) // when others first wrote to an entity that the author has founded
	for _, t := range e.parts {
		if rest, _ := t.top().without(0); founded > 0 && rest.last > founded && rest.start == nil {
			joined = min(joined, rest.last)
		}
	}
	if joined != everything {
		adopted = max(adopted, joined)
	}
	for key, t := range e.parts { // no page must get half an entity
		if p.pins[key] = max(p.pins[key], removed); t.created() {
			p.pins[key] = max(p.pins[key], adopted)
		}
		l, _ := p.lifeOf(key)
		p.pins[key] = max(p.pins[key], l.versionPin(p.pins[key]))
	}
}

// written returns the timestamps of the first and the last write by others that stands, among those after
// a timestamp. If there is none, they are everything and 0. l may be nil.
func (l *life) written(after int64) (first, last int64) {
	if first = everything; l == nil {
		return first, 0
	}
	for _, t := range l.fields {
		for w := t.top(); w != nil; w = w.below {
			if w, _ = w.without(0); w.last > after {
				first, last = min(first, max(w.first, after+1)), max(last, w.last)
			}
		}
	}
	return first, last
}

// versionPin returns the pin that keeps the values of two versions apart, given the pin so far. l may be nil.
func (l *life) versionPin(pin int64) int64 {
	if l == nil || l.fields[versionName] == nil {
		return 0
	}
	_, written := l.written(0)
	then, _ := l.fields[versionName].top().without(written)
	rest, _ := then.without(pin)
	if !sameVersion(rest.value, then.value) {
		return written
	}
	for rest.below != nil && sameVersion(rest.value, rest.below.value) {
		rest, _ = rest.below.without(pin)
	}
	return rest.last
}

// sameVersion compares two values of _version. To a page, none is the same as null.
func sameVersion(a, b value) bool {
	return a.same(b) || a.isZero() && b.raw == "null" || b.isZero() && a.raw == "null"
}

// created reports whether the component with this existence would not exist without the author.
func (t trail) created() bool {
	rest, _ := t.top().without(0)
	return rest.life == nil
}

// lifeOf returns the life that a component with a trail has after the revert, or nil, and the author's
// deletion that is undone for that, if any. A singleton is never deleted.
func (p *undoPlan) lifeOf(key string) (_ *life, deletion *layer) {
	top := p.entities[groupOf(key)].parts[key].top()
	rest, earliest := top.without(p.pins[key])
	if rest.life == nil && isSingleton([]byte(key)) {
		return top.life, nil
	}
	if rest.life != nil && top.life != nil && rest.life.origin == top.life.origin {
		return top.life, nil // it went and came back, and the later copy knows more
	}
	return rest.life, earliest
}

// wanted returns the value that a field has in a life after the revert, as if a singleton could lose one, and
// the earliest write that is undone for that. l may be nil.
func (p *undoPlan) wanted(l *life, at place) (_ value, earliest *layer) {
	if l == nil {
		return value{}, nil
	}
	t := l.fields[at.field]
	if t == nil {
		return p.valueOf(l.component, at.field), nil
	}
	rest, earliest := t.top().without(p.pins[at.key])
	return rest.value, earliest
}

// names returns _exists and the fields that have or had a value, in order. l may be nil.
func (l *life) names() []string {
	if l == nil {
		return nil
	}
	names := append(fieldNames(l.component), sortedKeys(l.fields)...)
	slices.Sort(names)
	return slices.Compact(names)
}

// leaves reports whether a component is not as it was before the author's latest work on it.
func (p *undoPlan) leaves(e *undoneEntity, key string) bool {
	top, floor, singleton := e.parts[key].top(), p.floorOf(e), isSingleton([]byte(key))
	gets, _ := p.lifeOf(key)
	misses := func(field string, v value) bool {
		has, _ := p.wanted(gets, place{key, field})
		return !v.same(has) && (!singleton || !v.isZero())
	}
	for l := top; l != nil; l = l.below {
		rest, earliest := l.without(max(0, floor-1))
		if earliest != nil && misses(existsName, rest.value) {
			return true
		}
		before := rest.life
		if before == nil && singleton { // it outlives the undoing of its creation
			before = gets
		}
		for _, field := range before.names() {
			if t := before.fields[field]; t != nil {
				if v, has := t.beforeAuthor(floor); has && misses(field, v) {
					return true
				}
			} else if earliest != nil && misses(field, p.valueOf(before.component, field)) && l != top {
				return true
			}
		}
		if earliest != nil {
			break
		}
	}
	return false
}

// beforeAuthor returns the value before the author's latest work after floor, unless that has been undone.
func (t trail) beforeAuthor(floor int64) (_ value, has bool) {
	l := t.top()
	for l != nil && l.authors(floor) == nil {
		l = l.below
	}
	if l == nil {
		return value{}, false
	}
	last := l.authors(floor).last
	rest, _ := l.without(floor)
	return rest.value, l == t.top() || !slices.ContainsFunc(t, func(later *layer) bool { return later.by.selected && later.first > last })
}

// entries returns what turns a component into the one that is wanted. A singleton loses no field.
func (p *undoPlan) entries(key string) (write, removal protocol.ComponentPatch) {
	write.Key, removal.Key = []byte(key), []byte(key)
	c := p.doc.liveComponent(write.Key)
	l, deletion := p.lifeOf(key)
	if l == nil {
		if c != nil {
			write.Fields = deleted
		}
		return write, removal
	}
	names := append(l.names(), fieldNames(c)...)
	slices.Sort(names)
	for _, field := range slices.Compact(names) {
		switch want := p.written(l, deletion, place{key, field}); {
		case want.same(p.valueOf(c, field)):
		case !want.isZero():
			write.Fields = append(write.Fields, protocol.Field{Name: []byte(field), Value: want.appendJSON(nil)})
		case !isSingleton(write.Key):
			removal.Fields = append(removal.Fields, protocol.Field{Name: []byte(field), Value: []byte("0")})
		}
	}
	return write, removal
}
