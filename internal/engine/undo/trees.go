package undo

import (
	"slices"
	"strings"

	"github.com/weftsync/weft/internal/engine/patch"
	"github.com/weftsync/weft/internal/engine/rules"
	"github.com/weftsync/weft/internal/engine/value"
)

// maxDepth bounds the climb through a tree, which would otherwise take quadratic time for a long chain.
const maxDepth = 64

// ancestors returns an entity's parent, the parent's parent and so on, each once. In a cycle, the entity itself comes last.
func (u *Planner) ancestors(tree *rules.Tree, name string, read func(fieldRef) value.Value) (list []string) {
	names := tree.Quoted()
	for len(list) < maxDepth {
		parent, ok := read(fieldRef{name + names.Suffix, string(names.Parent)}).Link()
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
	switch c := u.components[at.key]; {
	case c == nil:
		return u.current(at)
	case c.survives():
		return u.resultOf(c, at.field).value
	}
	return value.Value{}
}

// placePin returns the timestamp up to which a parent or a position keeps its selected writes, and 0 for other fields.
// A position is relative to its parent, so neither goes back past a write that stays in the other.
func (u *Planner) placePin(c *component, field string) int64 {
	if u.rules == nil {
		return 0
	}
	for i := range u.rules.Trees {
		names := u.rules.Trees[i].Quoted()
		if len(names.Position) == 0 || c.key != patch.GroupOf(c.key)+names.Suffix {
			continue
		}
		var other []byte
		switch field {
		case string(names.Parent):
			other = names.Position
		case string(names.Position):
			other = names.Parent
		default:
			continue
		}
		stays, _ := u.history(c, string(other)).without(c.pin)
		return stays.origin().first
	}
	return 0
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

// movesChildren reports whether a change of an entity has set its position or its parent.
func (u *Planner) movesChildren(parts []*touch) bool {
	for i := range u.rules.Trees {
		names := u.rules.Trees[i].Quoted()
		for _, t := range parts {
			differs := func(field []byte) bool { return !u.doc.Value(t.before, field).Identical(u.doc.Value(t.after, field)) }
			if len(names.Position) > 0 && strings.HasSuffix(t.key, names.Suffix) && (differs(names.Parent) || differs(names.Position)) {
				return true
			}
		}
	}
	return false
}

// avoidCycles keeps a selected move if undoing it would put a component into a cycle. Other cycles are left to the room,
// which clears a link: those that only an undone deletion closes, those beyond maxDepth, and those with changes after the plan.
func (s *pinSolver) avoidCycles(c *component) {
	if s.rules == nil || s.rules.Report {
		return
	}
	for i := range s.rules.Trees {
		tree, name := &s.rules.Trees[i], patch.GroupOf(c.key)
		names := tree.Quoted()
		if c.key != name+names.Suffix {
			continue
		}
		if cycle := s.ancestors(tree, name, s.planned); slices.Contains(cycle, name) {
			s.keepMove(cycle, names.Suffix, string(names.Parent))
		}
	}
}

// keepMove gives up the oldest link of a cycle that the revert would bring back, by keeping the move that has replaced the link.
func (s *pinSolver) keepMove(cycle []string, suffix, field string) {
	var oldest *component
	var linked, pin int64
	for _, name := range cycle {
		c := s.components[name+suffix]
		if c == nil {
			continue
		}
		top := s.history(c, field)
		link, move := top.without(c.pin)
		if move == nil || link.equals(top) || oldest != nil && link.origin().first >= linked {
			continue
		}
		if life, _ := c.existence.without(move.last); life.isSet() {
			oldest, linked, pin = c, link.origin().first, move.last
		}
	}
	if oldest != nil {
		s.raise(oldest, pin)
	}
}
