package policy

import (
	"cmp"
	"slices"
	"strings"

	"github.com/weftsync/weft/internal/engine/document"
	"github.com/weftsync/weft/internal/engine/patch"
	"github.com/weftsync/weft/internal/engine/rules"
	"github.com/weftsync/weft/internal/engine/value"
	"github.com/weftsync/weft/internal/wire"
)

// An author field names the author of its entity. The room sets it when the component is created, and no page can change it.
//
// A stored value may name someone else, as after an import. The undo of a deletion must bring that value back, but the page's word
// for it is worth nothing. A tombstone keeps the names of its deletion's fields, though not their values. So the room adds a
// field whose name has the value:
//
//	{"c1/comment": {"_exists": false, "weft:had:author=Ada Lovelace": 0}}
//
// A page can also delete a component that has never existed. That tombstone gets the field neverExisted, so that a creation
// does not pass for an undo.

var neverExisted = wire.Field{Name: []byte(patch.NeverNote), Value: []byte("0")}

// maxKeptBytes bounds the value that a tombstone keeps, as JSON.
const maxKeptBytes = 4 << 10

// keptPrefix returns how the name begins under which a tombstone keeps a field's value. The value's JSON follows without its first quote.
func keptPrefix(field *rules.AuthorField) string {
	return patch.HadNote + string(field.Quoted[1:len(field.Quoted)-1]) + "="
}

// hasExisted reports whether a component, which may be nil or a tombstone, has ever been live.
func (c *Checker) hasExisted(stored *document.Component) bool {
	return stored != nil && (stored.IsLive() || c.doc.WrittenAt(stored, neverExisted.Name) == document.NoTimestamp)
}

// forbidsAddition checks an entry that may add a component with an author field. The undo of a deletion is left to the role.
func (c *Checker) forbidsAddition(p *wire.ComponentPatch) string {
	if p.Exists != wire.Creates {
		return ""
	}
	for i := range c.rules.Authors {
		field := &c.rules.Authors[i]
		if field.In(p.Key) && !c.hasExisted(c.doc.Get(p.Key)) && !c.isByAuthor(p, field) {
			return rules.ByAuthor
		}
	}
	return ""
}

// isByAuthor reports whether the writer is the author of an entry's entity, or is about to be.
func (c *Checker) isByAuthor(p *wire.ComponentPatch, field *rules.AuthorField) bool {
	entity, ok := patch.EntityOf(string(p.Key))
	author, known := c.authorOf(entity)
	switch {
	case !ok:
		return false
	case known:
		return c.may.inScope(rules.Own, author)
	case !c.write.isFromResync():
		return true
	}
	// The page has no mark for the lost entity. It may still resend a component that has its own user's name.
	sent := patch.FieldIn(p.Fields, field.Quoted)
	return sent != nil && c.write.Subject != "" && hasValue(sent, field.ValueFor(c.write.Subject))
}

// authorOf returns an entity's author, and whether the room has ever had the entity or a client has claimed it.
func (c *Checker) authorOf(entity string) (author document.Author, known bool) {
	author, known = c.doc.Authors()[entity]
	author = cmp.Or(author, c.write.Claimed[entity])
	return author, known || author != document.NoAuthor
}

// setAuthors gives the author fields in a write their true values.
func (c *Checker) setAuthors() {
	isForUser := c.write.Kind == Edit && c.write.Subject != ""
	if len(c.rules.Authors) == 0 || !c.write.ByPage && !isForUser {
		return
	}
	var changed *wire.List // nil while nothing has changed
	for n, entries := range c.verdict.Document.Patches {
		for i, p := range entries {
			if !c.setAuthorsIn(&p) || c.rules.Report {
				continue
			}
			if changed == nil {
				changed = patch.Clone(c.verdict.Document)
			}
			changed.Patches[n][i] = p
		}
	}
	if changed == nil {
		return
	}
	for n, entries := range changed.Patches {
		changed.Patches[n] = slices.DeleteFunc(entries, func(p wire.ComponentPatch) bool { return len(p.Fields) == 0 })
	}
	c.verdict.Document = withPatches(changed, patch.NonEmpty(changed.Patches...))
}

// setAuthorsIn reports whether it has replaced p.Fields. It does not modify the old slice.
func (c *Checker) setAuthorsIn(p *wire.ComponentPatch) (changed bool) {
	if p.Exists == wire.Deletes {
		return c.write.ByPage && c.keepAuthorsIn(p)
	}
	for i := range c.rules.Authors {
		field := &c.rules.Authors[i]
		if !field.In(p.Key) {
			continue
		}
		if right, differs := c.rightValue(p, field); differs {
			p.Fields = patch.WithField(p.Fields, field.Quoted, right)
			changed = true
		}
	}
	return changed
}

// rightValue returns what a creation or an update must have in an author field, if it has something else. nil stands for no field.
func (c *Checker) rightValue(p *wire.ComponentPatch, field *rules.AuthorField) (right []byte, differs bool) {
	sent := patch.FieldIn(p.Fields, field.Quoted)
	isBlank := sent == nil || string(sent.Value) == `""`
	if !c.write.ByPage { // a backend may name anybody
		return field.ValueFor(c.write.Subject), p.Exists == wire.Creates && isBlank && c.doc.Live(p.Key) == nil
	}
	if p.Exists == wire.Updates && sent == nil {
		return nil, false
	}
	right = c.trueValue(p.Key, field)
	if sent != nil && hasValue(sent, right) {
		return nil, false
	}
	refusal := Refusal{Key: p.Key, Fields: []wire.Field{{Name: field.Quoted, Value: right}}}
	if !isBlank || p.Exists == wire.Updates {
		refusal.Violation = new(rules.NewViolation(string(p.Key), string(field.Quoted), rules.ByAuthor, "names the author, and only the room sets it"))
	}
	c.refuse(refusal)
	if p.Exists == wire.Updates {
		return nil, true
	}
	return right, true
}

// keepAuthorsIn gives the deletion of a component with author fields what its tombstone must keep, and nothing of the page's own.
func (c *Checker) keepAuthorsIn(p *wire.ComponentPatch) (changed bool) {
	fields := slices.Clip(patch.ExistsFalse)
	hasAuthor := false
	for i := range c.rules.Authors {
		field := &c.rules.Authors[i]
		if !field.In(p.Key) {
			continue
		}
		hasAuthor = true
		had := c.trueValue(p.Key, field)
		if had[0] != '"' || len(had) > maxKeptBytes {
			had = field.ValueFor("")
		}
		if had = wire.Canonical(had); string(had) != string(c.authorName(p.Key, field)) {
			fields = append(fields, wire.Field{Name: append([]byte(keptPrefix(field)), had[1:]...), Value: []byte("0")})
		}
	}
	if !hasAuthor {
		return false
	}
	if !c.hasExisted(c.doc.Get(p.Key)) {
		fields = append(fields, neverExisted)
	}
	changed = len(p.Fields) > 1 || len(fields) > 1
	p.Fields = fields
	return changed
}

// trueValue returns the value that an author field has, had when it was deleted, or gets now.
func (c *Checker) trueValue(key []byte, field *rules.AuthorField) []byte {
	stored := c.doc.Get(key)
	if stored == nil {
		return c.authorName(key, field)
	}
	if stored.IsLive() {
		if v := c.doc.Value(stored, field.Quoted); !v.IsZero() {
			return v.AppendJSON(nil)
		}
		return field.ValueFor("")
	}
	for f := range stored.Fields() {
		if had, ok := strings.CutPrefix(f.Name, keptPrefix(field)); ok {
			return []byte(`"` + had)
		}
	}
	return c.authorName(key, field)
}

// authorName returns the author of a key's entity as a field's value. A new entity is the writer's.
func (c *Checker) authorName(key []byte, field *rules.AuthorField) []byte {
	author, known := c.authorOf(patch.GroupOf(string(key)))
	if !known {
		author = document.AuthorNamed(c.write.Subject)
	}
	if author == document.NoAuthor {
		return field.ValueFor("")
	}
	return field.ValueFor(author.Value())
}

func hasValue(f *wire.Field, text []byte) bool {
	return f.Delta == nil && value.Of(string(text)).EqualInJS(f.Value)
}
