package undo

import (
	"math"

	"github.com/weftsync/weft/internal/engine/patch"
	"github.com/weftsync/weft/internal/engine/value"
)

// pinAll is the pin that keeps a component as it is now.
const pinAll = math.MaxInt64

// lives reports whether the component exists after the revert.
func (c *component) lives() bool {
	rest, _ := c.existence.without(c.pin)
	return rest.isSet()
}

// isNew reports whether the component would not exist without the selected changes.
func (c *component) isNew() bool { return !c.existence.standing().isSet() }

// survives reports whether the entity has a component after the revert.
func (e *entity) survives() bool {
	untouched := e.live
	for _, c := range e.components {
		if c.lives() {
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
	var adopted, created, removed int64
	for _, c := range e.components {
		c.pin = max(c.pin, u.floorOf(e), c.existence.standing().first)
		rest, undone := c.existence.without(0)
		switch {
		case rest.isSet():
		case patch.IsSingleton(c.key) && c.existence.isSet(): // a page cannot lose a singleton
			if c.pin = max(c.pin, undone.first); !c.lives() {
				c.pin = max(c.pin, c.existence.first)
			}
		case undone != nil:
			if adopted = max(adopted, c.firstForeignWork(rest.origin().first)); e.flippedBy(undone) {
				created = max(created, undone.first)
			}
		}
		if !rest.isSet() {
			removed = max(removed, e.removalBy(rest))
		}
	}
	joined := int64(pinAll) // when others first added a component to a new entity
	for _, c := range e.components {
		if w := c.existence.standing(); created > 0 && w.first > created {
			joined = min(joined, w.first)
		}
	}
	if joined != pinAll {
		adopted = max(adopted, joined)
	}
	for _, c := range e.components {
		if c.pin = max(c.pin, removed); c.isNew() {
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
	if e.flippedBy(deletion) && e.flippedBy(deletion.previous.origin()) && e.existence.at(deletion.previous.origin().first-1) == absent {
		return deletion.first // it has undone the entity's first creation
	}
	return 0
}

// firstForeignWork returns the timestamp of the first foreign edit after a timestamp that has not been undone, or 0.
func (c *component) firstForeignWork(after int64) (first int64) {
	for _, top := range c.fields {
		for w := top.standing(); w.first > after; w = w.previous.standing() {
			if !w.by.recomputed && (first == 0 || w.first < first) {
				first = w.first
			}
		}
	}
	return first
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
