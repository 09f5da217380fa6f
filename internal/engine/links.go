package engine

import (
	"cmp"
	"slices"
	"strings"

	"github.com/weftsync/weft/room/protocol"
)

// A link is a field that holds an entity's id. A page resolves it on arrival only: while the entity is
// missing, the page holds null, and stores that with its next edit of the component. So whenever a page
// gets an entity back, it is sent the links to it again. Any string that equals the id counts as a link.

// maxLink is the length of the longest id that can be linked to, in bytes of JSON.
const maxLink = 128

// target returns the entity that v would be a link to.
func (v value) target() (entity string, ok bool) {
	if len(v.raw) <= maxLink {
		entity = entityIn(v.raw)
	}
	return entity, len(entity) > 1
}

// entityIn returns the entity that a JSON value names, as [entityOf] gives it, or "" if it is no string.
func entityIn(raw string) string {
	if !strings.HasPrefix(raw, `"`) {
		return ""
	}
	if strings.IndexByte(raw, '\\') >= 0 {
		raw = string(protocol.Canonical([]byte(raw)))
	}
	return raw[:len(raw)-1]
}

// linkIndex finds the links to an entity. It is made on first use and catches up on each further one, so
// that other edits pay nothing for it. It may list fields that have changed since.
type linkIndex struct {
	to       map[string][]link
	upto     int64 // the timestamp that it has reached
	n, fresh int   // how many links it lists, and did when it was made
}

type link struct {
	at    uint32 // the position of its component
	field string
}

func (d *Document) indexLinks() *linkIndex {
	x := d.links
	if x == nil || x.n > 2*x.fresh+1024 {
		x = &linkIndex{to: map[string][]link{}, upto: noTimestamp - 1}
		defer func() { x.fresh, d.links = x.n, x }()
	}
	for i, p := range d.pages {
		if p.latest <= x.upto {
			continue
		}
		for j, c := range p.components {
			for fields := range c.after(float64(x.upto)) {
				for _, f := range fields {
					if entity, ok := f.value.target(); ok && f.timestamp > x.upto {
						x.to[entity], x.n = append(x.to[entity], link{uint32(i*pageLen + j), f.name}), x.n+1
					}
				}
			}
		}
	}
	x.upto = d.timestamp
	return x
}

// linksTo returns the links to some entities that were written up to a timestamp, in the document's order.
func (d *Document) linksTo(entities map[string]bool, upto int64) (patch protocol.ComponentPatches) {
	if len(entities) == 0 {
		return nil
	}
	var found []link
	index := d.indexLinks()
	for entity := range entities {
		for _, l := range index.to[entity] {
			c, name := d.at(l.at), []byte(l.field)
			if still, _ := d.valueIn(c, name).target(); still == entity && d.writtenAt(c, name) <= upto {
				found = append(found, l)
			}
		}
	}
	slices.SortFunc(found, func(a, b link) int { return cmp.Or(cmp.Compare(a.at, b.at), cmp.Compare(a.field, b.field)) })
	for _, l := range slices.Compact(found) {
		patch = appendUpdate(patch, []byte(d.at(l.at).key), []protocol.Field{{Name: []byte(l.field)}})
	}
	return patch
}

// noteRevived finds the entities that a write may bring back. A page's new entities are left out: they are
// many, and nothing links to them yet.
func (s *State) noteRevived(w *write) {
	var undone map[string]bool // the page may have deleted them and undone that, before it sent either
	for _, p := range entries(&w.Document) {
		if p.Exists != protocol.Creates {
			continue
		}
		switch c, own := s.doc.known(p.Key), w.origin&(fromEdit|fromOffline) != 0; {
		case c == nil && (!own || w.limits.has(edition3) && s.doc.wasDeleted(p.Key)), c != nil && c.kind != live:
			w.revived = withEntity(w.revived, string(p.Key))
		case c != nil && (w.origin == fromOffline || own && w.buffers()):
			undone = withEntity(undone, string(p.Key))
		}
	}
	w.dropped = append(w.dropped, s.doc.linksTo(undone, s.doc.timestamp)...)
}

// wasDeleted reports whether the entity of a key has existed, and no longer does.
func (d *Document) wasDeleted(key []byte) bool {
	entity, _ := entityOf(string(key))
	_, known := d.indexAuthors()[entity]
	return known && d.indexEntities().parts[entity] == 0
}

func withEntity(set map[string]bool, key string) map[string]bool {
	if entity, ok := entityOf(key); ok {
		return with(set, []byte(entity))
	}
	return set
}

// relink ends an event that began at timestamp before. It sends all pages the links to what the event has
// brought back. They count towards the allowance of the session that did it, if there is one.
func (s *State) relink(by *session, before, now int64) {
	revived := s.revived
	if s.revived = nil; revived == nil || s.visible() == 0 || by != nil && by.excessBytes > mostAnswers {
		return
	}
	list := s.doc.named(listOf(s.doc.linksTo(revived, before)), false)
	if list == nil {
		return
	}
	if size := s.tellPages("", list, now); by != nil {
		by.excessBytes = max(0, by.excessBytes+size-plainAnswer*len(revived)*maxLink)
	}
}

// appendLinks appends one more patch to a returning page's diff, if there is any link that the diff lacks
// to an entity that it brings back. Diffs are built outside the room, so this cannot use the index.
func appendLinks(b []byte, pages []*page, since float64) []byte {
	revived := createdAfter(pages, since)
	if revived == nil {
		return b
	}
	all := (&Snapshot{pages: pages}).components()
	for _, c := range all {
		if entity, _ := entityOf(c.key); c.kind == live && revived[entity] && !c.createdAfter(since) {
			delete(revived, entity) // it has only gained a component
		}
	}
	var patch protocol.ComponentPatches
	for _, c := range all {
		var fields []protocol.Field
		for f := range c.valued() {
			if entity, _ := f.value.target(); revived[entity] && float64(f.timestamp) <= since {
				fields = append(fields, protocol.Field{Name: []byte(f.name), Value: []byte(f.value.raw)})
			}
		}
		if fields != nil {
			patch = appendUpdate(patch, []byte(c.key), fields)
		}
	}
	if patch == nil {
		return b
	}
	text := encodePatches(listOf(patch).Patches)
	return append(append(b, ','), text[1:len(text)-1]...)
}

// oweLinks has a returning page sent those of its offline edits again that link to an entity which it is about
// to get. It ignores them in the diff, and may have loaded them from its own storage without that entity.
func (s *State) oweLinks(w *write) {
	if len(w.Document.Patches) == 0 || !(w.since > 0) || w.by.answered >= mostAnswered {
		return
	}
	var linking protocol.ComponentPatches
	created := createdAfter(s.doc.pages, w.since)
	for _, p := range entries(&w.Document) {
		if slices.ContainsFunc(p.Fields, func(f protocol.Field) bool { return len(f.Value) <= maxLink && created[entityIn(string(f.Value))] }) {
			linking = append(linking, *p)
		}
	}
	w.by.back.owe(linking, false)
}

// createdAfter returns the entities of which a component was created after since.
func createdAfter(pages []*page, since float64) (entities map[string]bool) {
	for p := range pagesAfter(pages, since) {
		for _, c := range p.components {
			if c.kind == live && c.createdAfter(since) {
				entities = withEntity(entities, c.key)
			}
		}
	}
	return entities
}

// createdAfter reports whether c was created, or written whole, after since.
func (c *component) createdAfter(since float64) bool {
	for fields := range c.after(since) {
		for i := range fields {
			if fields[i].name == existsName {
				return float64(fields[i].timestamp) > since
			}
		}
	}
	return false
}
