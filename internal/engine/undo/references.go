package undo

import (
	"iter"
	"slices"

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

// pinReferences raises pins until no reference would break.
func (p *plan) pinReferences(names []string) {
	for _, name := range names {
		for at, when := range p.entities[name].referrers {
			if e := p.entities[patch.GroupOf(at.key)]; e != nil && e.existence[at.key] != nil {
				continue // the referrer is tracked, so settle checks it
			}
			if slices.Contains(slices.Collect(references(p.valueOf(p.doc.Live([]byte(at.key)), at.field), at)), name) {
				p.keep(name, when)
			}
		}
	}
	p.settle(names, false) // first find the entities that stay, because references to them can be restored
	p.settle(names, true)
}

// settle checks the references of the given entities, and again those of any entity whose pins rise. With
// restored, it also checks the references that the revert would restore.
func (p *plan) settle(names []string, restored bool) {
	for p.queue = slices.Clone(names); len(p.queue) > 0; {
		e := p.entities[p.queue[0]]
		p.queue = p.queue[1:]
		for _, key := range patch.SortedKeys(e.existence) {
			inc, deletion := p.incarnationAfter(key)
			for _, field := range inc.names() {
				if p.keepTargets(inc, fieldRef{key, field}); restored {
					p.pinDangling(e, inc, deletion, fieldRef{key, field})
				}
			}
		}
	}
}

func (p *plan) raise(key string, pin int64) {
	if name := patch.GroupOf(key); pin > p.pins[key] {
		p.pins[key], p.queue = pin, append(append(p.queue, name), patch.SortedKeys(p.dependents[name])...)
	}
}

// keep pins, at a timestamp, the components of an entity that selected changes have created. If the revert would
// still delete the entity, keep pins those components as they are now.
func (p *plan) keep(name string, timestamp int64) {
	for _, pin := range [...]int64{timestamp, pinAll} {
		for key, h := range p.entities[name].existence {
			if h.createdBySelected() {
				p.raise(key, pin)
			}
		}
		if p.liveCount[name] == 0 || p.survives(name) {
			return
		}
	}
}

// keepTargets keeps the entities that a field refers to after the revert, unless the reference is older than the
// selected work.
func (p *plan) keepTargets(inc *incarnation, at fieldRef) {
	v, _ := p.wanted(inc, at)
	selected := p.entities[patch.GroupOf(at.key)].existence[at.key].createdBySelected()
	if h := inc.fields[at.field]; h != nil {
		rest, _ := h.top().without(p.pins[at.key])
		selected = rest.selectedAfter(0) != nil || selected && rest.by == unknownChange
	}
	for name := range references(v, at) {
		if e := p.entities[name]; e != nil {
			if when, foreign := e.referrers[at]; foreign || selected && !patch.IsSingleton(at.key) {
				p.keep(name, when)
			}
		}
	}
}

// restoredTargets returns the undone write that had overwritten a field's wanted value, and the entities in that
// value which existed at the time. The write is nil if the revert does not change the field.
func (p *plan) restoredTargets(inc *incarnation, deletion *revision, at fieldRef) (w *revision, targets []string) {
	v, w := p.wanted(inc, at)
	if w == nil {
		w = deletion
	}
	for name := range references(v, at) {
		if w != nil && slices.Contains(w.targets, name) {
			targets = append(targets, name)
		}
	}
	return w, targets
}

// pinDangling pins a field that would get back a reference to an entity which others have deleted since. The
// component's other fields of the same write stay too, because a position only makes sense with its parent.
func (p *plan) pinDangling(e *trackedEntity, inc *incarnation, deletion *revision, at fieldRef) {
	w, targets := p.restoredTargets(inc, deletion, at)
	for _, name := range targets {
		switch {
		case p.survives(name):
			if p.dependents[name] == nil {
				p.dependents[name] = map[string]bool{}
			}
			p.dependents[name][patch.GroupOf(at.key)] = true
		case p.liveCount[name] > 0, p.reverted[name] != nil: // this revert or an earlier revert removes the target, not a foreign deletion
		case w != deletion:
			p.raise(at.key, w.last)
		default:
			for key, h := range e.existence {
				if h.top().incarnation == nil {
					p.raise(key, w.last)
				}
			}
			p.raise(at.key, w.last)
		}
	}
}

// finalValue is the wanted value with null for the references that no pin can save: references to an entity whose
// creation was reverted earlier, and references from a singleton to an entity that this revert deletes.
func (p *plan) finalValue(inc *incarnation, deletion *revision, at fieldRef) value.Value {
	v, _ := p.wanted(inc, at)
	_, targets := p.restoredTargets(inc, deletion, at)
	for _, name := range targets {
		if by := p.reverted[name]; by != nil && (by.source == nil || !by.source.Redoes) && !p.survives(name) {
			v = v.WithoutReference(name)
		}
	}
	if !patch.IsSingleton(at.key) {
		return v
	}
	if v.IsZero() {
		v = p.valueOf(inc.component, at.field)
	}
	for name := range references(v, at) {
		if p.liveCount[name] > 0 && !p.survives(name) {
			v = v.WithoutReference(name)
		}
	}
	return v
}

// survives reports whether an entity has a component after the revert.
func (p *plan) survives(name string) bool {
	n := p.liveCount[name]
	if e := p.entities[name]; e != nil {
		for key, h := range e.existence {
			if inc, _ := p.incarnationAfter(key); inc != nil {
				return true
			}
			if h.top().incarnation != nil {
				n--
			}
		}
	}
	return n > 0
}
