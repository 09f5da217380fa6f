package undo

import (
	"slices"

	"github.com/weftsync/weft/internal/engine/patch"
	"github.com/weftsync/weft/internal/engine/value"
	"github.com/weftsync/weft/internal/rules"
)

// maxDepth bounds the climb through a tree, which would otherwise take quadratic time for a long chain.
const maxDepth = 64

// ancestors returns an entity's parent, the parent's parent and so on, each once. In a cycle, the entity itself comes last.
func (u *Planner) ancestors(tree *rules.Tree, name string, read func(fieldRef) value.Value) (list []string) {
	suffix, field, _ := tree.Quoted()
	for len(list) < maxDepth {
		parent, ok := read(fieldRef{name + suffix, string(field)}).Link()
		if !ok || u.entities[parent] == nil || slices.Contains(list, parent) {
			break
		}
		name, list = parent, append(list, parent)
	}
	return list
}

// current returns a field as the planner's document has it.
func (u *Planner) current(at fieldRef) value.Value {
	return u.valueOf(u.doc.Live([]byte(at.key)), at.field)
}

// planned returns a field as it would be after the revert.
func (u *Planner) planned(at fieldRef) value.Value {
	switch c := u.componentAt(at.key); {
	case c == nil:
		return u.current(at)
	case c.lives():
		return u.resultOf(c, at.field).value
	}
	return value.Value{}
}

// framesBetween returns the ancestors that an arrow does not share with all of its ends, and the reverse. Moving such
// a frame moves an end relative to the arrow.
func (u *Planner) framesBetween(arrow string, ends []string) (frames []string) {
	for i := range u.rules.Trees {
		tree := &u.rules.Trees[i]
		if tree.Position == "" {
			continue
		}
		own := u.ancestors(tree, arrow, u.current)
		for _, end := range ends {
			theirs := u.ancestors(tree, end, u.current)
			for _, frame := range slices.Concat(own, theirs) {
				if frame != arrow && slices.Contains(own, frame) != slices.Contains(theirs, frame) {
					frames = append(frames, frame)
				}
			}
		}
	}
	return frames
}

// avoidCycles keeps a selected move if undoing it would put a component into a cycle. Other cycles are left to the room,
// which clears a link: those that only an undone deletion closes, those beyond maxDepth, and those with changes after the plan.
func (s *settling) avoidCycles(c *component) {
	if s.rules == nil || s.rules.Report {
		return
	}
	for i := range s.rules.Trees {
		tree, name := &s.rules.Trees[i], patch.GroupOf(c.key)
		suffix, field, _ := tree.Quoted()
		if c.key != name+suffix {
			continue
		}
		if cycle := s.ancestors(tree, name, s.planned); slices.Contains(cycle, name) {
			s.keepMove(cycle, suffix, string(field))
		}
	}
}

// keepMove pins the first component of a cycle whose parent the revert would change.
func (s *settling) keepMove(cycle []string, suffix, field string) {
	for _, name := range cycle {
		c := s.componentAt(name + suffix)
		if c == nil || !c.existence.isSet() {
			continue
		}
		if _, move := s.history(c, field).without(c.pin); move != nil && !s.stays(fieldRef{c.key, field}) {
			s.raise(c, move.last)
			return
		}
	}
}
