package policy

import (
	"github.com/weftsync/weft/internal/engine/document"
	"github.com/weftsync/weft/internal/engine/patch"
	"github.com/weftsync/weft/internal/engine/value"
	"github.com/weftsync/weft/internal/wire"
)

// When a shape moves, the editor also writes the arrows that are attached to it, whoever has made them. So a writer who
// may change the shape may move those arrows, but do nothing else to them.

// follows reports whether an entity follows another entity that the writer may change, as an arrow follows its
// shape. The other entity may have been deleted. key is the component to be moved, whose scope counts.
func (a *permissions) follows(entity string, key []byte) bool {
	for i := range a.rules.Follows {
		target := patch.EntityIn(a.value(entity, &a.rules.Follows[i]))
		if target != "" && a.inScope(a.role.ChangeOf(key), a.doc.Authors()[target]) && !a.isLocked(target) {
			return true
		}
	}
	return false
}

// mayOnlyMove reports whether the writer may do no more than move a component of an author's entity. The caller has
// checked that it may write the component at all.
func (a *permissions) mayOnlyMove(key []byte, author document.Author) bool {
	return !a.old.HasLooseRoles() && !a.inScope(a.role.ChangeOf(key), author)
}

// beyondMoving returns the fields by which an entry would do more than move its entity, and the fields that make no
// sense without those. If a whole component lacks a stored field, it would reset that, so all its fields are returned. c is
// the stored component.
func (a *permissions) beyondMoving(p *wire.ComponentPatch, c *document.Component) (fields []wire.Field) {
	if p.Exists != wire.Updates && !document.NamesAllFields(a.doc, p, c) {
		return p.Fields
	}
	migrates := document.Migrates(a.doc, c, p.Fields)
	for _, f := range p.Fields {
		if !patch.IsVersion(f) && !patch.IsExists(f) && !a.onlyMoves(p.Key, f, a.doc.Value(c, f.Name)) {
			fields = append(fields, f)
		}
	}
	if migrates && fields != nil { // a migration cannot be applied in part
		return p.Fields
	}
	for i := range a.rules.Trees {
		tree := &a.rules.Trees[i]
		names := tree.Quoted()
		if !tree.Concerns(p) || patch.FieldIn(fields, names.Parent) == nil {
			continue
		}
		// The new parent is refused, and the position is relative to it.
		position := patch.FieldIn(p.Fields, names.Position)
		if position != nil && patch.FieldIn(fields, names.Position) == nil {
			fields = append(fields, *position)
		}
	}
	return fields
}

// someNumbers stands in for a long list of numbers or a delta's result, which would be costly to build.
const someNumbers = "[]"

// onlyMoves reports whether a field of an entry changes nothing but geometry. stored is the document's value.
func (a *permissions) onlyMoves(key []byte, f wire.Field, stored value.Value) bool {
	isMissing := stored.IsZero()
	before := stored.Raw()
	if before == "" && !isMissing { // a list that deltas have changed has no text
		before = someNumbers
	}
	if f.Delta != nil {
		return a.rules.OnlyMoves(key, f.Name, []byte(before), []byte(someNumbers))
	}
	if a.editsLostState && isMissing {
		// Usually a field that the document lacks may be set to its default. But if the room has lost the field, the default could
		// replace a link, a text or a style.
		if string(f.Value) == "null" || !a.rules.IsGeometry(key, f.Name, f.Value) {
			return false
		}
	}
	return a.rules.OnlyMoves(key, f.Name, []byte(before), f.Value) || stored.EqualInJS(f.Value)
}
