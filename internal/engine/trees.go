package engine

import (
	"encoding/json"
	"slices"

	"github.com/weftsync/weft/internal/rules"
	"github.com/weftsync/weft/room/protocol"
)

// A write that closes a cycle is accepted, and an earlier link of the cycle is cleared in the same change.
// Refusing the write would leave the cycle in a page that returns with it, because that page ignores
// corrections of its offline edits at first, and does not survive them.

// shallow is the depth up to which a tree is simply climbed.
const shallow = 64

// tree is one of the rules' trees, as it would be after a write. Entities are as [entityOf] gives them.
type tree struct {
	doc             *Document
	suffix          string // of the keys that have the field
	field, position []byte
	written         map[string]string // the parents that the write gives; "" for none
	moved           map[string]bool   // the entities whose position it sets
	parents         map[string]bool   // the values of written
}

// breakCycles keeps the trees free of cycles.
func (s *State) breakCycles(w *write) {
	for i := range w.limits.rules.Trees {
		rule := &w.limits.rules.Trees[i]
		t, starts := s.doc.treeAfter(rule, &w.Document)
		var cleared protocol.ComponentPatches
		for _, cycle := range t.cycles(starts) {
			p := t.clearing(cycle, func(c *component) bool { return w.role == nil || s.warrant.change([]byte(c.key), c) == "" })
			key := string(p.Key)
			if cleared = append(cleared, p); !w.mends() { // the writer wants to know which of its own links is wrong
				key = cycle[slices.IndexFunc(cycle, t.isNew)] + t.suffix
			}
			v := rules.NewViolation(key, string(t.field), rules.Cycle, "would make its entity an ancestor of itself")
			v.Example = json.RawMessage("null")
			w.found = append(w.found, v)
		}
		if cleared != nil && w.mends() {
			w.Document.Patches = append(slices.Clip(w.Document.Patches), cleared)
			w.Document.Raw, w.dropped = encodePatches(w.Document.Patches), append(w.dropped, cleared...)
		}
	}
}

// treeAfter returns a tree after a list, and the entities that the list gives a new parent. The tree is nil
// if the list does not concern it.
func (d *Document) treeAfter(rule *rules.Tree, l *protocol.List) (t *tree, starts []string) {
	suffix, field, position := rule.Quoted()
	links := false // most writes have none, and cost no more than this
	for _, p := range entries(l) {
		links = links || rule.Concerns(p) && slices.ContainsFunc(p.Fields, func(f protocol.Field) bool { return f.Value[0] == '"' && string(f.Name) == string(field) })
	}
	if !links {
		return nil, nil
	}
	t = &tree{doc: d, suffix: suffix, field: field, position: position, written: map[string]string{}, moved: map[string]bool{}, parents: map[string]bool{}}
	lives := map[string]bool{}
	for _, p := range entries(l) {
		if !rule.Concerns(p) {
			continue
		}
		entity, ok := entityOf(string(p.Key))
		alive, seen := lives[entity]
		if !ok || p.Exists == protocol.Updates && !alive && (seen || d.liveComponent(p.Key) == nil) {
			continue
		}
		if lives[entity] = p.Exists != protocol.Deletes; !lives[entity] {
			t.written[entity] = ""
			continue
		}
		for _, f := range p.Fields {
			if string(f.Name) == string(t.field) {
				parent := entityIn(string(f.Value))
				t.written[entity], t.parents[parent], starts = parent, true, append(starts, entity)
			}
			t.moved[entity] = t.moved[entity] || string(f.Name) == string(t.position)
		}
	}
	return t, slices.DeleteFunc(starts, func(entity string) bool { return !t.isNew(entity) })
}

func (t *tree) component(entity string) *component {
	return t.doc.liveComponent([]byte(entity + t.suffix))
}

// stored returns an entity's parent before the write.
func (t *tree) stored(entity string) string {
	return entityIn(t.doc.valueIn(t.component(entity), t.field).raw)
}

func (t *tree) parent(entity string) string {
	if parent, written := t.written[entity]; written {
		return parent
	}
	return t.stored(entity)
}

// isNew reports whether the write gives an entity another parent.
func (t *tree) isNew(entity string) bool {
	parent := t.written[entity]
	return parent != "" && parent != t.stored(entity)
}

// cycles returns the cycles that have a new link. It passes each entity once.
func (t *tree) cycles(starts []string) (cycles [][]string) {
	if len(starts) == 0 {
		return nil
	}
	passed := map[string]bool{}
	for _, start := range starts {
		var path []string
		at := start
		for ; at != "" && !passed[at]; at = t.parent(at) {
			if len(path) == shallow && t.isLeaf(start) { // so that a long chain does not cost its square
				for _, entity := range path {
					delete(passed, entity)
				}
				path = nil
				break
			}
			passed[at], path = true, append(path, at)
		}
		if first := slices.Index(path, at); first >= 0 && slices.ContainsFunc(path[first:], t.isNew) {
			cycles = append(cycles, path[first:])
		}
	}
	return cycles
}

// isLeaf reports whether an entity is known to be nobody's parent.
func (t *tree) isLeaf(entity string) bool {
	return !t.parents[entity] && len(entity) > 1 && len(entity) < maxLink && t.doc.indexLinks().to[entity] == nil
}

// clearing returns the entry that breaks a cycle. It clears the latest link that was there before, which is
// the one that the writer did not know of, or else one of the write's own. It leaves alone what the writer
// may not change.
func (t *tree) clearing(cycle []string, mayChange func(*component) bool) protocol.ComponentPatch {
	child, latest := "", int64(noTimestamp-1)
	for _, entity := range cycle {
		if c := t.component(entity); t.isNew(entity) && latest < noTimestamp {
			child = entity
		} else if !t.isNew(entity) && t.doc.writtenAt(c, t.field) > latest && mayChange(c) {
			child, latest = entity, t.doc.writtenAt(c, t.field)
		}
	}
	p := protocol.ComponentPatch{Key: []byte(child + t.suffix), Fields: []protocol.Field{{Name: t.field, Value: []byte("null")}}}
	if t.position != nil && !t.isNew(child) && !t.moved[child] {
		if point := t.absolute(child); point != nil {
			p.Fields = append(p.Fields, protocol.Field{Name: t.position, Value: point})
		}
	}
	return p
}

// absolute returns where an entity was before the write, so that it stays there without its parent. It
// returns nil if that is not known.
func (t *tree) absolute(entity string) []byte {
	var sum [2]float64
	for range shallow {
		c := t.component(entity)
		if c == nil {
			text, _ := json.Marshal(sum) // nil if it has overflowed
			return text
		}
		var point [2]float64
		_ = json.Unmarshal([]byte(t.doc.valueIn(c, t.position).raw), &point) // a page shows the origin otherwise
		sum[0], sum[1], entity = sum[0]+point[0], sum[1]+point[1], t.stored(entity)
	}
	return nil
}
