package document

import (
	"slices"

	"github.com/weftsync/weft/internal/engine/patch"
	"github.com/weftsync/weft/internal/engine/value"
	"github.com/weftsync/weft/internal/wire"
)

// Parts is a patch that tells a client the state of some components. Each element is a whole component, a part
// with only some of its fields, or a component that does not exist, which is sent as a deletion.
type Parts []*Component

// Size estimates the patch's JSON size in bytes.
func (parts Parts) Size() (n int) {
	for _, c := range parts {
		n += c.TextSize()
	}
	return n
}

// AppendJSON appends the patch.
func (parts Parts) AppendJSON(b []byte) []byte {
	b = append(b, '{')
	for i, c := range parts {
		if b = append(append(patch.Comma(b, i == 0), c.Key...), ':'); c.kind == live {
			b = c.AppendState(b)
		} else {
			b = append(b, `{"_exists":false}`...)
		}
	}
	return append(b, '}')
}

// Missing returns a component that does not exist.
func Missing(key string) *Component { return &Component{Key: key} }

// NewPart returns a part of a component, with the given fields.
func NewPart(key string, fields ...Field) *Component {
	part := &Component{Key: key, kind: live}
	for _, f := range fields {
		part.AddToPart(f)
	}
	return part
}

// AddToPart adds a field to the result of [NewPart].
func (c *Component) AddToPart(f Field) {
	c.fields, c.size = append(c.fields, f), c.size+uint32(f.size())
}

// IsWhole reports whether c is all that a document has under its key, as opposed to a part or [Missing].
func (c *Component) IsWhole() bool { return c.whole }

// AsUpdate returns a part with all fields of c but _exists.
func (c *Component) AsUpdate() *Component {
	part := &Component{Key: c.Key, kind: live, size: c.size}
	for f := range c.Values() {
		part.fields = append(part.fields, f)
	}
	return part
}

// Named returns the components that l names, without duplicates. Unless whole is set, a live
// component includes only the named fields. If _exists is among them, the client has created or
// deleted the component, so all fields are included.
func Named(d *Document, l *wire.List, whole bool) (list Parts) {
	parts := map[string]*Component{}
	type place struct { // avoids copying text: a key may be long and have many fields
		in   *Component
		name string
	}
	seen := map[place]bool{}
	for _, p := range patch.Entries(l) {
		c := &Component{Key: string(p.Key)}
		if at, known := d.positionOf(c.Key); known {
			c = d.at(at)
		}
		part := parts[c.Key]
		if part == nil {
			part = &Component{Key: c.Key, kind: c.kind}
			parts[c.Key] = part
			list = append(list, part)
		}
		if whole || c.kind != live || slices.ContainsFunc(p.Fields, patch.IsExists) {
			*part = *c
		}
		if part.whole {
			continue
		}
		for k := range p.Fields {
			f, found := c.lookup(d, p.Fields[k].Name)
			if !found || seen[place{part, f.Name}] {
				continue
			}
			seen[place{part, f.Name}] = true
			part.AddToPart(f)
		}
	}
	return list
}

// NamedFields returns parts with only the fields that the entries name. Where the document has no value, the
// entry's value is the fallback. Without a fallback the component is returned whole, because only a whole
// component makes a client forget a field.
func NamedFields(d *Document, entries wire.ComponentPatches) Parts {
	list := Named(d, patch.ListOf(entries), false)
	parts := make(map[string]*Component, len(list))
	for _, c := range list {
		parts[c.Key] = c
	}
	for _, p := range entries {
		c, part := d.Live(p.Key), parts[string(p.Key)]
		for _, f := range p.Fields {
			switch {
			case c == nil || part.whole || !d.Value(c, f.Name).IsZero():
			case f.Value == nil || f.Delta != nil:
				*part = *c
			default:
				part.AddToPart(Field{Name: string(f.Name), Value: value.Of(string(f.Value))})
			}
		}
	}
	return list
}

// AsFields returns the fields of an entry that creates the component.
func (c *Component) AsFields() []wire.Field {
	list := []wire.Field{patch.ExistsTrue}
	for f := range c.Values() {
		list = append(list, wire.Field{Name: []byte(f.Name), Value: f.Value.AppendJSON(nil)})
	}
	return list
}

// AsEntry returns the entry with which a client would send a component or a tombstone.
func AsEntry(d *Document, c *Component) wire.ComponentPatch {
	key := []byte(c.Key)
	switch {
	case c.kind != live:
		return patch.Deletion(c.Key)
	case patch.IsSingleton(key) && d.Value(c, patch.ExistsTrue.Name).IsZero(): // the room has only some of the singleton's fields
		return wire.ComponentPatch{Key: key, Fields: c.AsFields()[1:]}
	}
	return wire.ComponentPatch{Key: key, Exists: wire.Creates, Fields: c.AsFields()}
}

// NamesAllFields reports whether p names every field of c.
func NamesAllFields(d *Document, p *wire.ComponentPatch, c *Component) bool {
	n := 0
	for range c.Values() {
		n++
	}
	for _, f := range p.Fields {
		if !patch.IsExists(f) && !d.Value(c, f.Name).IsZero() {
			n--
		}
	}
	return n == 0
}

// Migrates reports whether the fields give a component another version.
func Migrates(d *Document, c *Component, fields []wire.Field) bool {
	version := patch.FieldIn(fields, []byte(patch.VersionName))
	return version != nil && !value.SameVersion(d.Value(c, version.Name), value.Of(string(version.Value)))
}
