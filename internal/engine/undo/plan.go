package undo

import (
	"math"
	"slices"

	"github.com/weftsync/weft/internal/engine/patch"
	"github.com/weftsync/weft/internal/engine/value"
	"github.com/weftsync/weft/room/protocol"
)

// A revert peels the selected revisions off the top of each history. But foreign work that still stands may have
// built on some of them. That work then pins the component at its own timestamp: selected writes up to the pin stay.
// Only later work pins, so the latest change of all can always be undone, and then the change before it.

// pinAll is the pin that keeps a component as it is now.
const pinAll = math.MaxInt64

// plan is a [Planner] with the pins that are known so far. Pins only rise.
type plan struct {
	*Planner
	pins       map[string]int64           // by key
	dependents map[string]map[string]bool // for each entity, the entities whose references to it the revert restores
	queue      []string                   // the entities whose references have yet to be checked
}

// Plan returns the plan for [Rebase], and the keys of the components in which the plan keeps selected work. The plan
// is a list of two patches with the same keys: the values to write or the deletion, and the fields to remove.
func (u *Planner) Plan() (text []byte, skipped []string) {
	p := &plan{Planner: u, pins: map[string]int64{}, dependents: map[string]map[string]bool{}}
	names := patch.SortedKeys(u.entities)
	for _, name := range names {
		p.pinWritten(u.entities[name])
	}
	p.pinReferences(names)

	var writes, removals protocol.ComponentPatches
	for _, name := range names {
		e := u.entities[name]
		for _, key := range patch.SortedKeys(e.existence) {
			if p.keepsSelected(e, key) {
				skipped = append(skipped, key)
			}
			if write, removal := p.entries(key); write.Fields != nil || removal.Fields != nil {
				writes, removals = append(writes, write), append(removals, removal)
			}
		}
	}
	return patch.Encode([]protocol.ComponentPatches{writes, removals}), skipped
}

// floorOf returns the timestamp up to which no change of an entity is undone; see [Planner.EndRoom].
func (p *plan) floorOf(e *trackedEntity) int64 {
	if e.restoredFloor == p.floor {
		return 0
	}
	return p.floor
}

// pinWritten pins the components of an entity on which foreign writes to the same entity have built. A component
// that a selected change created stays if others have written to it, and so does the rest of its entity. An entity
// that others have removed stays removed.
func (p *plan) pinWritten(e *trackedEntity) {
	var created, builtOn, removed int64 // timestamps
	for key, h := range e.existence {
		rev, pin := h.top(), p.floorOf(e)
		for w := rev.selectedAfter(0); w != nil; rev, w = w.below, w.below.selectedAfter(0) {
			if first, _ := rev.incarnation.foreignWrites(w.first); first != pinAll {
				pin, builtOn = max(pin, first), max(builtOn, first)
			}
			if rev.incarnation != nil && w.wholeEntity {
				created = w.first
			}
		}
		for rev.start != nil {
			rev = rev.start
		}
		if rev.incarnation == nil && rev.wholeEntity {
			removed = max(removed, rev.last)
		}
		p.pins[key] = pin
	}
	joined := int64(pinAll) // when others first wrote to an entity that a selected change has created
	for _, h := range e.existence {
		if rest, _ := h.top().without(0); created > 0 && rest.last > created && rest.start == nil {
			joined = min(joined, rest.last)
		}
	}
	if joined != pinAll {
		builtOn = max(builtOn, joined)
	}
	for key, h := range e.existence { // no client must get half an entity
		if p.pins[key] = max(p.pins[key], removed); h.createdBySelected() {
			p.pins[key] = max(p.pins[key], builtOn)
		}
		inc, _ := p.incarnationAfter(key)
		p.pins[key] = max(p.pins[key], inc.versionPin(p.pins[key]))
	}
}

// foreignWrites returns the timestamps of the first and the last foreign write after a timestamp that still stands.
// If there is none, it returns pinAll and 0. inc may be nil.
func (inc *incarnation) foreignWrites(after int64) (first, last int64) {
	if first = pinAll; inc == nil {
		return first, 0
	}
	for _, h := range inc.fields {
		for w := h.top(); w != nil; w = w.below {
			if w, _ = w.without(0); w.last > after {
				first, last = min(first, max(w.first, after+1)), max(last, w.last)
			}
		}
	}
	return first, last
}

// versionPin returns the pin that keeps a component from mixing values of two schema versions, given its pin so
// far. inc may be nil.
func (inc *incarnation) versionPin(pin int64) int64 {
	if inc == nil || inc.fields[patch.VersionName] == nil {
		return 0
	}
	_, written := inc.foreignWrites(0)
	then, _ := inc.fields[patch.VersionName].top().without(written)
	rest, _ := then.without(pin)
	if !value.SameVersion(rest.value, then.value) {
		return written
	}
	for rest.below != nil && value.SameVersion(rest.value, rest.below.value) {
		rest, _ = rest.below.without(pin)
	}
	return rest.last
}

// createdBySelected reports whether the component with this history of existence would not exist without the
// selected changes.
func (h history) createdBySelected() bool {
	rest, _ := h.top().without(0)
	return rest.incarnation == nil
}

// incarnationAfter returns the incarnation that a tracked component has after the revert, or nil if it is deleted.
// It also returns the selected deletion that the revert undoes, if any. A singleton is never deleted.
func (p *plan) incarnationAfter(key string) (_ *incarnation, deletion *revision) {
	top := p.entities[patch.GroupOf(key)].existence[key].top()
	rest, earliest := top.without(p.pins[key])
	if rest.incarnation == nil && patch.IsSingleton(key) {
		return top.incarnation, nil
	}
	if rest.incarnation != nil && top.incarnation != nil && rest.incarnation.origin == top.incarnation.origin {
		return top.incarnation, nil // the component was deleted and restored, and the copy has the longer histories
	}
	return rest.incarnation, earliest
}

// wanted returns the value that a field of an incarnation has after the revert, and the earliest write that is
// undone. It ignores that a singleton cannot lose a field. inc may be nil.
func (p *plan) wanted(inc *incarnation, at fieldRef) (_ value.Value, earliest *revision) {
	if inc == nil {
		return value.Value{}, nil
	}
	h := inc.fields[at.field]
	if h == nil {
		return p.valueOf(inc.component, at.field), nil
	}
	rest, earliest := h.top().without(p.pins[at.key])
	return rest.value, earliest
}

// names returns _exists and the fields that have or had a value, in order. inc may be nil.
func (inc *incarnation) names() []string {
	if inc == nil {
		return nil
	}
	names := append(fieldNames(inc.component), patch.SortedKeys(inc.fields)...)
	slices.Sort(names)
	return slices.Compact(names)
}

// keepsSelected reports whether the revert fails to return a component to its state before the latest selected work
// on it. The caller of the revert is told about such components.
func (p *plan) keepsSelected(e *trackedEntity, key string) bool {
	top, floor, singleton := e.existence[key].top(), p.floorOf(e), patch.IsSingleton(key)
	gets, _ := p.incarnationAfter(key)
	misses := func(field string, v value.Value) bool {
		has, _ := p.wanted(gets, fieldRef{key, field})
		return !v.Equal(has) && (!singleton || !v.IsZero())
	}
	for rev := top; rev != nil; rev = rev.below {
		rest, earliest := rev.without(max(0, floor-1))
		if earliest != nil && misses(patch.ExistsName, rest.value) {
			return true
		}
		before := rest.incarnation
		if before == nil && singleton { // a singleton stays even if its creation is undone
			before = gets
		}
		for _, field := range before.names() {
			if h := before.fields[field]; h != nil {
				if v, has := h.beforeSelected(floor); has && misses(field, v) {
					return true
				}
			} else if earliest != nil && misses(field, p.valueOf(before.component, field)) && rev != top {
				return true
			}
		}
		if earliest != nil {
			break
		}
	}
	return false
}

// beforeSelected returns the value before the latest selected work after floor. has is false if there is no such
// work, or if it has been undone already.
func (h history) beforeSelected(floor int64) (_ value.Value, has bool) {
	rev := h.top()
	for rev != nil && rev.selectedAfter(floor) == nil {
		rev = rev.below
	}
	if rev == nil {
		return value.Value{}, false
	}
	last := rev.selectedAfter(floor).last
	rest, _ := rev.without(floor)
	return rest.value, rev == h.top() || !slices.ContainsFunc(h, func(later *revision) bool { return later.by.selected && later.first > last })
}

// entries returns the two entries of the plan for a component. A singleton loses no field.
func (p *plan) entries(key string) (write, removal protocol.ComponentPatch) {
	write.Key, removal.Key = []byte(key), []byte(key)
	c := p.doc.Live(write.Key)
	inc, deletion := p.incarnationAfter(key)
	if inc == nil {
		if c != nil {
			write.Fields = patch.ExistsFalse
		}
		return write, removal
	}
	names := append(inc.names(), fieldNames(c)...)
	slices.Sort(names)
	for _, field := range slices.Compact(names) {
		switch want := p.finalValue(inc, deletion, fieldRef{key, field}); {
		case want.Equal(p.valueOf(c, field)):
		case !want.IsZero():
			write.Fields = append(write.Fields, protocol.Field{Name: []byte(field), Value: want.AppendJSON(nil)})
		case !patch.IsSingleton(write.Key):
			removal.Fields = append(removal.Fields, protocol.Field{Name: []byte(field), Value: []byte("0")})
		}
	}
	return write, removal
}
