// Package search finds entities in a snapshot. A snapshot is immutable, so a search blocks no room.
package search

import (
	"iter"
	"maps"
	"slices"
	"strings"

	"github.com/weftsync/weft/internal/engine/document"
	"github.com/weftsync/weft/internal/wire"
)

// Query selects the entities that meet all of its conditions. In a cluster it travels to the room's owner as JSON.
type Query struct {
	IDs        Names `json:"ids,omitempty"`        // the entity has one of these ids
	Components Names `json:"components,omitempty"` // the entity has all of these components

	// Text must occur in a field that In names, or in any field if In is empty, but not in a field of NotIn.
	Text  string `json:"text,omitempty"`
	In    Names  `json:"in,omitempty"`
	NotIn Names  `json:"notIn,omitempty"`
	HTML  Names  `json:"html,omitempty"`  // the fields that are known to hold HTML
	Exact Names  `json:"exact,omitempty"` // the fields whose value must equal Text, such as references

	Fields Names  `json:"fields,omitempty"` // the fields to return; empty means all
	After  string `json:"after,omitempty"`  // an [Entity.ID], or [AfterEmpty]
	Limit  int    `json:"limit"`
}

// Names is a set of ids, components, or fields as COMPONENT.FIELD. Among fields, a component stands for all of its
// fields. A name is spelled as in the document: a canonical JSON string, but without the quotes.
type Names map[string]bool

// NamesOf returns the set of the given names.
func NamesOf(names ...string) Names {
	set := Names{}
	for _, name := range names {
		set[unquoted(string(wire.AppendQuoted(nil, name)))] = true
	}
	return set
}

func (n Names) hasField(c *document.Component, f document.Field) bool {
	_, name := split(c)
	return len(n) > 0 && (n[name] || n[name+"."+unquoted(f.Name)])
}

func unquoted(s string) string { return s[1 : len(s)-1] }

// split returns the two parts of a component's key. The name is empty if the key has no slash.
func split(c *document.Component) (entity, name string) {
	entity, name, _ = strings.Cut(unquoted(c.Key), "/")
	return entity, name
}

// Entity is all live components whose keys begin with one id. The singletons form the entity SINGLETON.
type Entity struct {
	ID         string // spelled as in [Names]
	Components []*document.Component
}

// AfterEmpty is the [Query.After] that leaves out only the entity with the empty id. No other id sorts before it.
const AfterEmpty = "\x00"

// Find returns the first entities that match, in the order of their ids. It fails only if ctx ends. It may go through the
// whole document, so a host calls it while it holds a slot of its CPU limit.
func (q *Query) Find(ctx Context, s *document.Snapshot) (found []Entity, err error) {
	hasText := q.textMatcher()
	for e := range q.candidates(s) {
		if len(found) >= q.Limit {
			break
		}
		if err := ctx.Err(); err != nil {
			return nil, err
		}
		if q.hasComponents(e.Components) && (q.Text == "" || slices.ContainsFunc(e.Components, hasText)) {
			found = append(found, Entity{e.ID, slices.Clone(e.Components)})
		}
	}
	return found, nil
}

// candidates yields the entities that have a fitting id, in order. Each one's components are valid until the next.
func (q *Query) candidates(s *document.Snapshot) iter.Seq[Entity] {
	from := document.LiveByEntity(s)
	follows := func(id string) bool { return q.After == "" || id > q.After }
	return func(yield func(Entity) bool) {
		if len(q.IDs) == 0 {
			for e := range entities(from(q.After)) {
				if follows(e.ID) && !yield(e) {
					return
				}
			}
		}
		for _, id := range slices.Sorted(maps.Keys(q.IDs)) {
			for e := range entities(from(id)) {
				if e.ID == id && follows(id) && !yield(e) {
					return
				}
				break
			}
		}
	}
}

// entities groups components that are sorted by entity. It leaves out keys that name no component.
func entities(components iter.Seq[*document.Component]) iter.Seq[Entity] {
	return func(yield func(Entity) bool) {
		var e Entity
		for c := range components {
			id, name := split(c)
			if name == "" {
				continue
			}
			if id != e.ID && len(e.Components) > 0 {
				if !yield(e) {
					return
				}
				e.Components = e.Components[:0]
			}
			e.ID, e.Components = id, append(e.Components, c)
		}
		if len(e.Components) > 0 {
			yield(e)
		}
	}
}

func (q *Query) hasComponents(components []*document.Component) bool {
	n := 0
	for _, c := range components {
		if _, name := split(c); q.Components[name] {
			n++
		}
	}
	return n == len(q.Components)
}

// Context is the part of a context.Context that a search needs. The engine, which stores searches, uses no other part
// of it.
type Context = interface{ Err() error }

// Narrow returns a part of s in which the query gives the same result, so that only this part need go to another node.
// It fails only if ctx ends.
func (q *Query) Narrow(ctx Context, s *document.Snapshot) (*document.Snapshot, error) {
	var needed []*document.Component
	hasText := q.textMatcher()
	found, err := q.Find(ctx, s)
	if err != nil {
		return nil, err
	}
	for _, e := range found {
		if err := ctx.Err(); err != nil {
			return nil, err
		}
		before := len(needed)
		for _, c := range e.Components {
			if _, name := split(c); q.Components[name] || q.selectedPart(c) != nil || q.Text != "" && hasText(c) {
				needed = append(needed, c)
			}
		}
		if len(needed) == before { // the entity is listed even without a chosen field
			needed = append(needed, e.Components[0])
		}
	}
	return document.Excerpt(s, needed), nil
}

// selectedPart returns the part of a component that the query asks for, without _exists, or nil.
func (q *Query) selectedPart(c *document.Component) *document.Component {
	if _, name := split(c); len(q.Fields) == 0 || q.Fields[name] {
		return c.AsUpdate()
	}
	var fields []document.Field
	for f := range c.Values() {
		if q.Fields.hasField(c, f) {
			fields = append(fields, f)
		}
	}
	if fields == nil {
		return nil
	}
	return document.NewPart(c.Key, fields...)
}

// AppendJSON appends an entity with its id, its author and the chosen fields of its components.
func (q *Query) AppendJSON(b []byte, e Entity) []byte {
	b = append(b, `{"id":"`+e.ID+`"`...)
	if author := e.Components[0].Author(); author != document.NoAuthor {
		b = wire.AppendQuoted(append(b, `,"author":`...), author.Value())
	}
	b = append(b, `,"components":{`...)
	comma := ""
	for _, c := range e.Components {
		if part := q.selectedPart(c); part != nil {
			_, name := split(c)
			b, comma = part.AppendState(append(b, comma+`"`+name+`":`...)), ","
		}
	}
	return append(b, "}}"...)
}
