package undo

import (
	"cmp"
	"math"
	"slices"

	"github.com/weftsync/weft/internal/engine/document"
	"github.com/weftsync/weft/internal/engine/patch"
	"github.com/weftsync/weft/internal/engine/value"
)

// pinAll is the pin that keeps a component as it is now.
const pinAll = math.MaxInt64

// survives reports whether the component exists after the revert.
func (c *component) survives() bool {
	rest, _ := c.existence.without(c.pin)
	return rest.isSet()
}

// withoutSelected is [write.without] for the component's existence. A deletion before [entity.removed] stays.
func (c *component) withoutSelected() (rest, undone *write) {
	w, removed := c.existence, c.entity.removed
	if rest, undone = w.without(0); !rest.isSet() {
		return rest, undone
	}
	if w.by.kind == document.ChangeRevert && w.isSet() && w.back != nil && w.back.first < removed && removed < w.previous.first {
		w = w.previous // that revert has stopped at the removal too, so it has brought back a later incarnation
	}
	return w.without(removed)
}

// isNew reports whether the component would not exist without the selected changes.
func (c *component) isNew() bool {
	rest, _ := c.withoutSelected()
	return !rest.origin().isSet()
}

// survives reports whether the entity has a component after the revert.
func (e *entity) survives() bool {
	untouched := e.live
	for _, c := range e.components {
		if c.survives() {
			return true
		}
		if c.existence.isSet() {
			untouched--
		}
	}
	return untouched > 0
}

// flippedBy reports whether a write to a component's existence has created or deleted the whole entity.
func (e *entity) flippedBy(w *write) bool {
	then := e.existence.at(w.first)
	return w.first > 0 && then.first == w.first && then.isSet() == w.isSet()
}

// floorOf returns the timestamp up to which no change of an entity is undone; see [Planner.EndRoom].
func (u *Planner) floorOf(e *entity) int64 {
	if e.restored == u.floor {
		return 0
	}
	return u.floor
}

// pinEntity sets the pins that an entity needs by itself. No client must get half an entity: new components stay
// together, as they were when others began to work on them, and no part of an entity that others have deleted comes back.
func (u *Planner) pinEntity(e *entity) {
	for _, c := range e.components {
		if rest, _ := c.existence.without(0); !rest.isSet() {
			e.removed = max(e.removed, e.removalBy(rest))
		}
	}
	var adopted int64
	var created, foreign []int64 // when selected changes created the entity, and when others added or removed a component
	for _, c := range e.components {
		c.pin = max(c.pin, u.floorOf(e), c.existence.lastEffectiveForeign().first)
		foreign = append(foreign, c.existence.lastEffectiveForeign().first)
		rest, undone := c.withoutSelected()
		switch {
		case rest.isSet():
		case patch.IsSingleton(c.key) && c.existence.isSet(): // a page cannot lose a singleton
			if c.pin = max(c.pin, undone.first); !c.survives() {
				c.pin = max(c.pin, c.existence.first)
			}
		case undone != nil:
			if adopted = max(adopted, c.adoptedAfter(undone)); e.flippedBy(undone) {
				created = append(created, undone.first)
			}
		}
	}
	slices.Sort(foreign)
	for _, at := range created {
		if next, _ := slices.BinarySearch(foreign, at+1); next < len(foreign) {
			adopted = max(adopted, foreign[next])
		}
	}
	for _, c := range e.components {
		if c.pin = max(c.pin, e.removed); c.isNew() {
			c.pin = max(c.pin, adopted)
		}
	}
}

// removalBy returns when a foreign deletion of a component has removed the entity, or 0. A deletion that undoes
// work goes back to the entity's earlier removal, if there was any.
func (e *entity) removalBy(deletion *write) int64 {
	if w := deletion.origin(); e.flippedBy(w) {
		return w.first
	}
	for w := deletion; w != nil; w = w.back {
		if e.flippedBy(w) && e.flippedBy(w.previous.origin()) && e.existence.at(w.previous.origin().first-1) == absent {
			return w.first // it has undone the entity's first creation
		}
		if w.by.kind != document.ChangeRevert {
			break
		}
	}
	return 0
}

// adoptedAfter returns when others began to work on the component after a creation, or 0.
func (c *component) adoptedAfter(creation *write) int64 {
	first, _ := c.foreignWork(creation.first)
	return cmp.Or(first, c.returnBefore(creation))
}

// adoptedLater is adoptedAfter for the creation that the revert would undo, if there is any.
func (c *component) adoptedLater() int64 {
	if rest, creation := c.existence.without(c.pin); creation != nil && !rest.isSet() {
		return c.adoptedAfter(creation)
	}
	return 0
}

// keepLaterIncarnation is for a component whose pin lies between two of its incarnations, which each last from a
// creation to a deletion. If others have worked on the later incarnation, it stays, together with the entity's other
// new components.
func (s *pinSolver) keepLaterIncarnation(c *component) {
	adopted := c.adoptedLater()
	if adopted == 0 {
		return
	}
	for _, other := range c.entity.components { // all at once, or a large entity takes quadratic time
		adopted = max(adopted, other.adoptedLater())
	}
	for _, other := range c.entity.components {
		if other.isNew() {
			s.raise(other, adopted)
		} else if !other.survives() {
			s.raise(other, cmp.Or(other.adoptedLater(), adopted))
		}
	}
}

// foreignWork returns when the first and the last foreign edit after a timestamp began, or zeros. Undone edits do not count.
func (c *component) foreignWork(after int64) (first, last int64) {
	for _, top := range c.fields {
		for w := top.lastEffectiveForeign(); w.first > after; w = w.previous.lastEffectiveForeign() {
			if !w.by.recomputed {
				first, last = min(cmp.Or(first, w.first), w.first), max(last, w.first)
			}
		}
	}
	return first, last
}

// editedAt returns when the last foreign edit that has not been undone began, or 0.
func (c *component) editedAt() int64 {
	_, last := c.foreignWork(0)
	return last
}

// returnBefore returns when a foreign write that has not been undone has brought back a value from before a creation,
// or 0. The component did not begin its new incarnation with that value, so the write is work on the component.
func (c *component) returnBefore(creation *write) (latest int64) {
	for _, top := range c.fields {
		w, _ := top.without(creation.first)
		if w = w.originAfter(creation.first); w.first <= creation.first || w.back == nil || w.reset || w.by.recomputed {
			continue
		}
		// The two values differ if a revert has cleared a reference.
		if initial := top.at(creation.first); !w.equals(initial) && !w.back.equals(initial) {
			latest = max(latest, w.first)
		}
	}
	return latest
}

// tiePin returns the timestamp up to which a tied field keeps its selected writes, and 0 for other fields. Neither field
// of a tie goes back past a write that stays in the other.
func (u *Planner) tiePin(c *component, field string) int64 {
	if u.rules == nil {
		return 0
	}
	key, name, isTied := u.rules.TiedTo(c.key, field)
	other := u.components[key]
	if !isTied || other == nil {
		return 0
	}
	stays, _ := u.history(other, name).without(other.pin)
	return stays.origin().first
}

// versionPin returns a higher pin if the revert would mix the values of two versions in a component, and 0 otherwise.
func (u *Planner) versionPin(c *component) int64 {
	version, _ := u.history(c, patch.VersionName).without(c.pin)
	mixed, latest := false, int64(0)
	for _, top := range c.fields {
		rest, _ := top.without(c.pin)
		mixed = mixed || rest.isSet() && !value.SameVersion(rest.version, version.value)
		latest = max(latest, rest.origin().last)
	}
	switch {
	case !mixed:
		return 0
	case latest > c.pin:
		return latest
	}
	return pinAll
}
