package undo

import (
	"bytes"
	"cmp"
	"fmt"
	"slices"

	"github.com/weftsync/weft/internal/engine/document"
	"github.com/weftsync/weft/internal/engine/patch"
	"github.com/weftsync/weft/internal/engine/value"
	"github.com/weftsync/weft/internal/wire"
)

// Plan returns the plan for [Rebase], and the keys of the components that do not get back their state before the
// selected work. The plan is a list of two patches whose entries correspond by position: the values to write or the
// deletion, and the fields to remove. The keys of the second mean nothing, and are short. The planner cannot go on afterwards.
func (u *Planner) Plan() (text []byte, skipped []string) {
	writes, removals := planPatch{[]byte("[{")}, planPatch{[]byte("},{")}
	var n int64
	skipped = u.decide(func(c *component, values map[string]value.Value) {
		if write, removal := u.entries(c, values); write.Fields != nil || removal.Fields != nil {
			removal.Key = fmt.Appendf(nil, `"%x"`, n)
			writes, removals, n = writes.with(write, n == 0), removals.with(removal, n == 0), n+1
		}
	})
	u.entities, u.components = nil, nil // their memory serves to join the text
	return bytes.Join(slices.Concat(writes, removals, planPatch{[]byte("}]")}), nil), skipped
}

// PlanSize estimates the bytes of the text of [Planner.Plan].
func (u *Planner) PlanSize() int { return max(0, u.size-(document.PerField-len(",:"))*u.deletedFields) }

// planPatch is the text of one of a plan's patches, in pieces. It is written entry by entry, because parsed fields take
// several times the memory of their text.
type planPatch [][]byte

func (p planPatch) with(entry wire.ComponentPatch, first bool) planPatch {
	const pieceBytes = 64 << 10
	list := patch.Encode([]wire.ComponentPatches{{entry}})
	if len(p[len(p)-1]) > pieceBytes {
		p = append(p, make([]byte, 0, pieceBytes+pieceBytes/8))
	}
	last := &p[len(p)-1]
	*last = append(patch.Comma(*last, first), list[len("[{"):len(list)-len("}]")]...)
	return p
}

// decide sets all pins, and passes each component with its [Planner.finalValues] to take.
func (u *Planner) decide(take func(*component, map[string]value.Value)) (skipped []string) {
	all := make([]*component, 0, len(u.components))
	for _, name := range patch.SortedKeys(u.entities) {
		e := u.entities[name]
		u.pinEntity(e)
		slices.SortFunc(e.components, func(a, b *component) int { return cmp.Compare(a.key, b.key) })
		all = append(all, e.components...)
	}
	u.solvePins(all)
	for _, c := range all {
		values, lostReference := u.finalValues(c)
		if lostReference || u.skips(c) {
			skipped = append(skipped, c.key)
		}
		take(c, values)
	}
	return skipped
}

// result is a field of a component that exists after the revert.
type result struct {
	value  value.Value
	origin *write // the edit or creation that has made the value
	latest *write // the same, or the write that has last brought the value or the component back
	undone *write // the selected edit or deletion that has removed the value; nil if the value is still there
	// If the value is there again, interrupted is the selected write that had removed it.
	interrupted *write
}

func (u *Planner) resultOf(c *component, field string) result {
	top := u.history(c, field)
	rest, undone := top.without(max(c.pin, u.placePin(c, field), u.tiePin(c, field)))
	creation, deletion := c.existence.without(c.pin)
	r := result{value: rest.value, origin: rest.origin(), latest: rest, undone: undone}
	if creation.first > rest.first {
		r.latest = creation
	}
	if creation = creation.origin(); creation.first > r.origin.first {
		r.origin = creation
	}
	if deletion != nil && deletion.first < r.origin.first { // that deletion came before the value
		_, deletion = c.existence.without(r.origin.first)
	}
	if deletion != nil && (undone == nil || deletion.first < undone.first) {
		r.undone = deletion
	}
	if c.existence.isSet() && rest.equals(top) {
		r.undone, r.interrupted = nil, r.undone
	}
	return r
}

var null = value.Of("null")

// finalValues returns a component's fields after the revert, or nil if it does not exist then. They have null for the
// references that no pin can save.
func (u *Planner) finalValues(c *component) (values map[string]value.Value, lostReference bool) {
	if !c.survives() {
		return nil, false
	}
	values = map[string]value.Value{}
	live, singleton := u.doc.Live([]byte(c.key)), patch.IsSingleton(c.key)
	for _, field := range c.names() {
		r, now := u.resultOf(c, field), u.valueOf(live, field)
		v, leftOver := r.value, singleton && (r.value.IsZero() || r.origin.by.selected)
		if singleton && v.IsZero() && !now.IsZero() { // a singleton loses no field
			if v = now; field == patch.VersionName {
				v = null
			}
		}
		for name := range references(v, fieldRef{c.key, field}) {
			switch target := u.entities[name]; {
			case target == nil:
			case leftOver && target.live > 0 && !target.survives():
				v = v.WithoutReference(name)
			case target.targetStateAfter(r.undone) == reverted:
				v, lostReference = v.WithoutReference(name), true
			}
		}
		// Null over null would leave no trace, and the undone edit would block other users' reverts permanently. Pages
		// show the dangling reference as null too.
		if !leftOver && v.Identical(now) {
			v = r.value
		}
		values[field] = v
	}
	return values, lostReference
}

// entries returns the two entries of the plan for a component.
func (u *Planner) entries(c *component, values map[string]value.Value) (write, removal wire.ComponentPatch) {
	write.Key = []byte(c.key)
	live := u.doc.Live(write.Key)
	if values == nil && live != nil {
		write.Fields = patch.ExistsFalse
	} else if values != nil && live == nil {
		write.Fields = []wire.Field{patch.ExistsTrue}
	}
	for _, field := range patch.SortedKeys(values) {
		switch v := values[field]; {
		case v.Equal(u.valueOf(live, field)):
		case v.IsZero():
			removal.Fields = append(removal.Fields, wire.Field{Name: []byte(field), Value: []byte("0")})
		default:
			write.Fields = append(write.Fields, wire.Field{Name: []byte(field), Value: v.AppendJSON(nil)})
		}
	}
	return write, removal
}

// skips reports whether the revert fails to return a component to its state before the latest selected work on it.
func (u *Planner) skips(c *component) bool {
	floor, singleton, lives := u.floorOf(c.entity), patch.IsSingleton(c.key), c.survives()
	misses := func(field string, before *write) bool {
		if !lives {
			return before.isSet()
		}
		return !before.value.Equal(u.resultOf(c, field).value) && (before.isSet() || !singleton)
	}
	if c.resumed != nil && lives && !singleton {
		if rest, undone := c.resumed.without(floor); undone != nil && !rest.isSet() {
			return true // a selected change began that incarnation
		}
	}
	switch flip := c.existence.latestWork(max(0, floor-1)); {
	case flip == nil:
	case flip.isSet() && singleton && lives:
		floor = max(floor, flip.first)
	case flip.isSet():
		rest, _ := c.existence.without(c.pin)
		return lives || rest.by.selected && c.editedAt() > flip.first // a deletion of others' work stays
	case !lives:
		return true
	case flip.first <= c.pin: // the component was created again
		if slices.ContainsFunc(c.names(), func(field string) bool { return misses(field, u.history(c, field).at(flip.first-1)) }) {
			return true
		}
	}
	for field, top := range c.fields {
		if w := top.latestWork(floor); w != nil && !w.by.recomputed && misses(field, w.previous) {
			return true
		}
		// A foreign migration may have carried a selected value over.
		for w := top.lastEffectiveForeign(); w.previous != nil && w.value.Identical(w.previous.value); w = w.previous.lastEffectiveForeign() {
			if before, undone := w.previous.without(floor); undone != nil && misses(field, before) {
				return true
			}
		}
	}
	return false
}

// latestWork returns the write with which the latest selected work after floor began, even if foreign writes cover it.
// It returns nil if there is no such work, or if that work has been undone.
func (w *write) latestWork(floor int64) *write {
	if _, undone := w.without(floor); undone != nil {
		return undone
	}
	latest := w
	for latest.previous != nil && !latest.by.selected {
		latest = latest.previous
	}
	for w = w.origin().previous; w != nil && w.first >= latest.first; w = w.origin().previous {
		if before, undone := w.without(floor); undone != nil && !before.equals(w) {
			return undone
		}
	}
	return nil
}
