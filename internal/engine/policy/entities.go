package policy

import (
	"fmt"

	"github.com/weftsync/weft/internal/engine/document"
	"github.com/weftsync/weft/internal/engine/patch"
	"github.com/weftsync/weft/internal/engine/rules"
	"github.com/weftsync/weft/internal/wire"
)

// limitEntities leaves out the last new entities of a write if the room would have too many.
func (c *Checker) limitEntities() {
	l := c.verdict.Document
	limit := c.rules.MaxEntities
	created := creations(l)
	if limit == 0 || created == 0 || c.write.Kind == Recovered {
		return
	}
	if c.doc.Len()+created <= limit { // even the components fit, so no entity need be counted
		return
	}
	excess := ExcessEntities(c.doc, l, limit)
	reported := map[string]bool{}
	if len(excess) == 0 {
		return
	}
	for _, p := range patch.Entries(l) {
		if entity := patch.GroupOf(string(p.Key)); excess[entity] {
			refusal := Refusal{Key: p.Key, Whole: true}
			if !reported[entity] {
				refusal.Violation = new(tooMany(p.Key, limit))
				reported[entity] = true
			}
			c.refuse(refusal)
		}
	}
	if c.write.Sanitize {
		c.verdict.Document = patch.Clone(l)
		c.verdict.ExcessEntities = len(excess)
		patch.TakeOut(c.verdict.Document, func(key []byte) bool { return excess[patch.GroupOf(string(key))] })
	}
}

// ExcessEntities returns the new entities of a list that do not fit. The entities that the list deletes make room first.
func ExcessEntities(d *document.Document, l *wire.List, limit int) (excess map[string]bool) {
	index := d.Entities()
	grown := growthOf(d, l)
	free := limit - index.Len()
	for _, entity := range grown.entities {
		if had := index.Components(entity); had > 0 && had+grown.components[entity] == 0 {
			free++
		}
	}
	for _, entity := range grown.entities {
		if index.Components(entity) == 0 && grown.components[entity] > 0 {
			free--
			if free < 0 {
				excess = patch.With(excess, []byte(entity))
			}
		}
	}
	return excess
}

// growth is how a list changes the number of components of entities.
type growth struct {
	entities   []string       // those that gain or lose a component, in the list's order
	components map[string]int // for each of them, how many it gains; negative if it loses some
}

func growthOf(d *document.Document, l *wire.List) growth {
	g := growth{components: map[string]int{}}
	existsNow := map[string]bool{} // by key, for the components that earlier entries have created or deleted
	for _, p := range patch.Entries(l) {
		if p.Exists == wire.Updates || patch.IsSingleton(p.Key) {
			continue
		}
		key := string(p.Key)
		existed, seen := existsNow[key]
		if !seen {
			existed = d.Live(p.Key) != nil
		}
		creates := p.Exists == wire.Creates
		existsNow[key] = creates
		if existed == creates {
			continue
		}
		entity := patch.GroupOf(key)
		if _, listed := g.components[entity]; !listed {
			g.entities = append(g.entities, entity)
		}
		if creates {
			g.components[entity]++
		} else {
			g.components[entity]--
		}
	}
	return g
}

// creations counts the entries of a list that create a component.
func creations(l *wire.List) (n int) {
	for _, p := range patch.Entries(l) {
		if p.Exists == wire.Creates {
			n++
		}
	}
	return n
}

func tooMany(key []byte, limit int) rules.Violation {
	return rules.NewViolation(string(key), "", rules.MaxEntities, fmt.Sprintf("would be one entity too many: a room may have %d", limit))
}
