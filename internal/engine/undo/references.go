package undo

import (
	"iter"
	"slices"
	"sync"

	"github.com/weftsync/weft/internal/engine/document"
	"github.com/weftsync/weft/internal/engine/patch"
	"github.com/weftsync/weft/internal/engine/value"
)

// A revert breaks no reference. If a reference stays, its target stays too. If a reference would be restored but
// others have deleted its target, the reference is not restored. Both rules pin components, whose other references
// then stay as well, so the pins spread.

// fieldRef is a field of a component.
type fieldRef struct{ key, field string }

// references yields the entities, other than its own, that a field with the value v may refer to.
func references(v value.Value, at fieldRef) iter.Seq[string] {
	return func(yield func(string) bool) {
		for name := range v.References() {
			if at.field != patch.VersionName && name != patch.GroupOf(at.key) && !yield(name) {
				return
			}
		}
	}
}

// pinSolver raises pins until no reference breaks, no cycle closes and no versions mix. Pins only rise, so that ends.
type pinSolver struct {
	*Planner
	queue      []*component             // to be checked
	dependents map[*entity][]*component // to be checked again when a pin of the entity rises
}

func (u *Planner) solvePins(all []*component) {
	s := pinSolver{Planner: u, dependents: map[*entity][]*component{}}
	s.keepRemnants()
	for _, givesUp := range [...]bool{false, true} { // first find the entities that stay, because references to them can come back
		for s.queue = slices.Clone(all); len(s.queue) > 0; s.queue = s.queue[1:] {
			if c := s.queue[0]; !c.survives() {
				s.keepLaterIncarnation(c)
			} else if !s.raise(c, u.versionPin(c)) {
				if s.checkReferences(c, givesUp); givesUp {
					s.avoidCycles(c)
				}
			}
		}
	}
}

// keepRemnants keeps an older entity of which others have left only new components, if anything refers to it.
func (s *pinSolver) keepRemnants() {
	remnants := map[string]*entity{}
	for name, e := range s.entities {
		if e.live > 0 && !e.survives() && e.existence.lastEffectiveForeign().isSet() {
			remnants[name] = e
		}
	}
	for c := range s.doc.Components().All() {
		if len(remnants) == 0 {
			return
		}
		for _, field := range fieldNames(c) {
			for name := range references(s.valueOf(c, field), fieldRef{c.Key, field}) {
				if e := remnants[name]; e != nil && c.IsLive() && s.stays(fieldRef{c.Key, field}) {
					s.keep(e, e.existence)
				}
			}
		}
	}
}

// stays reports whether the revert leaves a field of the document as it is.
func (u *Planner) stays(at fieldRef) bool {
	c := u.components[at.key]
	return c == nil || c.survives() && u.resultOf(c, at.field).undone == nil
}

func (s *pinSolver) raise(c *component, pin int64) bool {
	if pin <= c.pin {
		return false
	}
	c.pin, s.queue = pin, append(append(s.queue, c), s.dependents[c.entity]...)
	delete(s.dependents, c.entity)
	return true
}

func (s *pinSolver) checkReferences(c *component, givesUp bool) {
	editedAt := sync.OnceValue(c.editedAt)
	for _, field := range c.names() {
		r := s.resultOf(c, field)
		for name := range references(r.value, fieldRef{c.key, field}) {
			target := s.entities[name]
			if target == nil {
				continue
			}
			s.dependents[target] = append(s.dependents[target], c)
			if r.origin.first > 0 && (!r.origin.by.selected || !patch.IsSingleton(c.key)) {
				s.keep(target, r.origin)
			}
			if target.live > 0 && r.undone == nil && r.latest.back != nil && !r.origin.by.selected && !target.survives() {
				s.keep(target, r.latest) // the reference is older than the target's present incarnation, but has been written again
			}
			if target.live > 0 && target.targetStateAfter(r.interrupted) != intact { // selected work has brought back both the reference and its target
				s.keep(target, r.interrupted)
			}
			if target.live > 0 && target.targetStateAfter(r.undone) != intact && editedAt() > r.undone.first && r.value.Identical(s.history(c, field).lastStored()) {
				s.keep(target, r.undone) // the same, in a deleted component that comes back for others' work
			}
			if givesUp && target.targetStateAfter(r.undone) == deleted {
				s.keepRemoval(c, r.undone)
				return
			}
		}
	}
}

// keep pins the new components of an entity as they were when a reference to it was written.
func (s *pinSolver) keep(target *entity, reference *write) {
	if !reference.by.selected && !target.existence.at(reference.last).isSet() {
		return
	}
	for _, pin := range [...]int64{reference.last, pinAll} {
		if reference.by.selected && target.survives() {
			return
		}
		for _, c := range target.components {
			if c.isNew() {
				s.raise(c, pin)
			}
		}
		if target.live == 0 || target.survives() {
			return
		}
	}
}

// keepRemoval keeps a write that has removed a reference. The component's other fields stay too, because a position
// only makes sense with its parent. If the write is a deletion, the rest of the entity stays deleted, unless the
// component has been created again. That creation then stays, or the revert would itself delete the component.
func (s *pinSolver) keepRemoval(c *component, w *write) {
	if s.raise(c, w.last); !c.survives() && c.existence.isSet() {
		s.raise(c, c.existence.first)
	} else if adopted := c.adoptedLater(); adopted > 0 { // deleted once more, but it comes back for others' work
		s.raise(c, c.existence.at(adopted).first)
	}
	if c.survives() {
		return
	}
	for _, other := range c.entity.components {
		if !other.existence.isSet() && !other.existence.at(w.last).isSet() {
			s.raise(other, w.last)
		}
	}
}

// targetState says why the target of a reference that comes back is missing.
type targetState int

const (
	intact   targetState = iota // the target is there, or the reference has dangled before
	deleted                     // the reference does not come back
	reverted                    // an earlier revert has undone the target's creation, so the reference becomes null
)

// targetStateAfter returns the entity's targetState since the write that has removed a reference to it, which may be nil.
func (e *entity) targetStateAfter(w *write) targetState {
	if w == nil || !e.existence.at(w.first-1).isSet() || e.survives() {
		return intact
	}
	rest, _ := e.existence.without(0)
	removal := rest.origin()
	switch {
	case rest.isSet():
		return deleted
	case rest.first < w.first:
		return intact
	case removal.first < w.first && rest.originAfter(w.first).by.kind == document.ChangeRevert,
		removal.by.kind == document.ChangeRevert && removal.previous.origin().first < w.first && (removal.by.source == nil || !removal.by.source.Redoes):
		return reverted
	}
	return deleted
}
