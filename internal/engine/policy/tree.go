package policy

import (
	"encoding/json"
	"slices"

	"github.com/weftsync/weft/internal/engine/document"
	"github.com/weftsync/weft/internal/engine/patch"
	"github.com/weftsync/weft/internal/engine/rules"
	"github.com/weftsync/weft/internal/wire"
)

// maxUnindexedDepth is the depth up to which a tree is climbed without using the document's index of links.
const maxUnindexedDepth = 64

// tree is the links from entities to their parents, as they would be after a write. It has only what the write changes, and
// reads the rest from the document. An entity without a parent has the parent "".
type tree struct {
	doc   *document.Document // before the write
	names rules.TreeNames    // of the component and the fields that have the links and positions

	written    map[string]string // by entity, the parent that the write gives it
	newParents map[string]bool   // the parents that the write names
	relinked   []string          // the entities whose parent the write changes to another entity, in its order
	moved      map[string]bool   // the entities whose position the write sets
}

// setsParent reports whether a list gives any entity a parent in a tree.
func setsParent(rule *rules.Tree, l *wire.List) bool {
	parentField := rule.Quoted().Parent
	isLink := func(f wire.Field) bool { return f.Value[0] == '"' && string(f.Name) == string(parentField) }
	for _, p := range patch.Entries(l) {
		if rule.Concerns(p) && slices.ContainsFunc(p.Fields, isLink) {
			return true
		}
	}
	return false
}

// treeAfter returns a tree as it would be after a list.
func treeAfter(d *document.Document, rule *rules.Tree, l *wire.List) *tree {
	t := &tree{doc: d, names: rule.Quoted(), written: map[string]string{}, newParents: map[string]bool{}, moved: map[string]bool{}}
	existsNow := map[string]bool{} // for the entities of earlier entries, whether they have the tree's component
	for _, p := range patch.Entries(l) {
		if !rule.Concerns(p) {
			continue
		}
		entity, ok := patch.EntityOf(string(p.Key))
		if !ok {
			continue
		}
		if p.Exists == wire.Updates {
			exists, seen := existsNow[entity]
			if !seen {
				exists = d.Live(p.Key) != nil
			}
			if !exists { // the room ignores the update
				continue
			}
		}
		existsNow[entity] = p.Exists != wire.Deletes
		if p.Exists == wire.Deletes {
			t.written[entity] = ""
			continue
		}
		t.noteFields(entity, p.Fields)
	}
	t.relinked = slices.DeleteFunc(t.relinked, func(entity string) bool { return !t.isNew(entity) })
	return t
}

// noteFields notes the parent and the position that an entry gives to an entity.
func (t *tree) noteFields(entity string, fields []wire.Field) {
	for _, f := range fields {
		if string(f.Name) == string(t.names.Parent) {
			parent := patch.EntityIn(string(f.Value))
			t.written[entity] = parent
			t.newParents[parent] = true
			t.relinked = append(t.relinked, entity)
		}
		if string(f.Name) == string(t.names.Position) {
			t.moved[entity] = true
		}
	}
}

// component returns the stored component that has an entity's link, or nil.
func (t *tree) component(entity string) *document.Component {
	return t.doc.Live([]byte(entity + t.names.Suffix))
}

// storedParent returns an entity's parent before the write.
func (t *tree) storedParent(entity string) string {
	return patch.EntityIn(t.doc.Value(t.component(entity), t.names.Parent).Raw())
}

// parent returns an entity's parent after the write.
func (t *tree) parent(entity string) string {
	if parent, written := t.written[entity]; written {
		return parent
	}
	return t.storedParent(entity)
}

// isNew reports whether the write gives an entity another parent.
func (t *tree) isNew(entity string) bool {
	parent := t.written[entity]
	return parent != "" && parent != t.storedParent(entity)
}

// cycles returns the cycles that have a new link, each as a list of entities. It passes each entity once.
func (t *tree) cycles() (cycles [][]string) {
	passed := map[string]bool{}
	for _, start := range t.relinked {
		var path []string
		at := start
		for ; at != "" && !passed[at]; at = t.parent(at) {
			// A leaf is in no cycle. Without this shortcut, building a long chain would take quadratic time.
			if len(path) == maxUnindexedDepth && t.isLeaf(start) {
				for _, entity := range path {
					delete(passed, entity)
				}
				path = nil
				break
			}
			passed[at] = true
			path = append(path, at)
		}
		// If the climb has ended on its own path, the path from there on is a cycle.
		if first := slices.Index(path, at); first >= 0 && slices.ContainsFunc(path[first:], t.isNew) {
			cycles = append(cycles, path[first:])
		}
	}
	return cycles
}

// isLeaf reports whether an entity is known to have no children.
func (t *tree) isLeaf(entity string) bool {
	return !t.newParents[entity] && !t.doc.MayBeLinked(entity)
}

// clearing returns the entry that takes an entity out of its parent. With inPlace, the entity stays where it was before the write.
func (t *tree) clearing(child string, inPlace bool) wire.ComponentPatch {
	p := wire.ComponentPatch{Key: []byte(child + t.names.Suffix), Fields: []wire.Field{{Name: t.names.Parent, Value: []byte("null")}}}
	if !inPlace || len(t.names.Position) == 0 || t.component(child) == nil {
		return p
	}
	if point, ok := t.absolutePosition(child); ok {
		p.Fields = append(p.Fields, wire.Field{Name: t.names.Position, Value: point})
	}
	return p
}

// absolutePosition returns, as JSON, the sum of the positions of an entity and its ancestors before the write. ok is false
// if the tree is too deep, or the sum overflows.
func (t *tree) absolutePosition(entity string) (point []byte, ok bool) {
	var sum [2]float64
	for range maxUnindexedDepth {
		c := t.component(entity)
		if c == nil {
			text, err := json.Marshal(sum)
			return text, err == nil
		}
		var relative [2]float64
		_ = json.Unmarshal([]byte(t.doc.Value(c, t.names.Position).Raw()), &relative) // a client shows the origin otherwise
		sum[0] += relative[0]
		sum[1] += relative[1]
		entity = t.storedParent(entity)
	}
	return nil, false
}
