package document

import (
	"encoding/json"
	"unique"

	"github.com/weftsync/weft/internal/engine/patch"
	"github.com/weftsync/weft/internal/wire"
)

// Author is the subject that first created an entity. Each component and tombstone of the entity carries the
// author, so that every copy of them has it. Stored JSON lists authors under "authors", and a change lists the
// authors that it assigned. A client is never told the authors of other users' entities.
type Author = unique.Handle[string]

// NoAuthor is the author of an entity that belongs to nobody.
var NoAuthor Author

// maxSubject is the length of the longest subject that can be an author, in bytes. The subject is stored once for each entity.
const maxSubject = 1024

// AuthorNamed returns the author for a subject, or [NoAuthor] if the subject is empty or too long.
func AuthorNamed(name string) Author {
	if name == "" || len(name) > maxSubject {
		return NoAuthor
	}
	return unique.Make(name)
}

// Authors maps entities to their authors.
type Authors map[string]Author

func (a *Authors) set(entity string, author Author) {
	if *a == nil {
		*a = Authors{}
	}
	(*a)[entity] = author
}

// authorIndex catches up on each use, like the indexes of index.go.
type authorIndex struct {
	of   Authors
	upto int // how many components it has read
}

// Authors returns every entity that the document has ever had, with its author. The caller must not modify the result.
func (d *Document) Authors() Authors {
	x := &d.authors
	for ; x.upto < d.Len(); x.upto++ {
		c := d.at(uint32(x.upto))
		if entity, ok := patch.EntityOf(c.Key); ok && x.of[entity] == NoAuthor {
			x.of.set(entity, c.author)
		}
	}
	return x.of
}

// AddNew adds an author for each entity that gets a new component from l, unless a lists the entity. An existing
// entity keeps its author, and a new entity gets the writer.
func (a *Authors) AddNew(d *Document, l *wire.List, writer string) {
	for _, p := range patch.Entries(l) {
		if p.Exists == wire.Updates {
			continue
		}
		if _, known := d.position(p.Key); known {
			continue
		}
		entity, ok := patch.EntityOf(string(p.Key))
		author, known := d.Authors()[entity]
		if !known && p.Exists == wire.Creates {
			author = AuthorNamed(writer)
		}
		if ok && author != NoAuthor && (*a)[entity] == NoAuthor {
			a.set(entity, author)
		}
	}
}

// assignAuthors sets the authors of the components from position first on. It returns the authors that it has
// changed as JSON, or nil if there are none.
func (d *Document) assignAuthors(authors Authors, first int, timestamp int64) []byte {
	var changed []*Component
	for at := first; at < d.Len() && len(authors) > 0; at++ {
		c := d.at(uint32(at))
		if entity, ok := patch.EntityOf(c.Key); ok && authors[entity] != NoAuthor && authors[entity] != c.author {
			c = d.writableAuthor(uint32(at), timestamp)
			c.author, changed = authors[entity], append(changed, c)
			if at < d.authors.upto {
				d.authors = authorIndex{}
			}
		}
	}
	if changed == nil {
		return nil
	}
	text, _ := newAuthorLister()([]byte("{"), changed, true)
	return append(text, '}')
}

// writableAuthor is [Document.writable] for a change of only the author, which leaves a component packed.
func (d *Document) writableAuthor(at uint32, timestamp int64) *Component {
	c := d.at(at)
	if c.packed == "" {
		return d.writable(at, true, nil, timestamp)
	}
	p := d.writableSlab(int(at/slabLen), timestamp)
	p.savedMemory -= componentMemory
	d.savedMemory -= componentMemory
	p.components[at%slabLen] = new(*c)
	return p.components[at%slabLen]
}

// AuthorsIn returns the authors of another state of the room that differ from those of d. Unless they are to
// prevail, it returns only authors for entities that have no author in d. differs reports whether d knows any
// of the returned entities.
func AuthorsIn(d *Document, other *Snapshot, prevail bool) (authors Authors, differs bool) {
	for _, c := range other.components() {
		if c.author == NoAuthor {
			continue
		}
		entity, _ := patch.EntityOf(c.Key)
		if mine, known := d.Authors()[entity]; mine != c.author && (prevail || mine == NoAuthor) {
			authors.set(entity, c.author)
			differs = differs || known
		}
	}
	return authors, differs
}

// WithAuthor returns s with the given author for all its entities, if s was written by hand. A document with
// timestamps or authors comes from a room, and its entities without an author stay so.
func WithAuthor(s *Snapshot, name string) *Snapshot {
	author, authors := AuthorNamed(name), Authors{}
	for _, c := range s.components() {
		if author == NoAuthor || c.author != NoAuthor || c.hasTimestamps() {
			return s
		}
		authors[patch.GroupOf(c.Key)] = author
	}
	d := Open(s)
	d.assignAuthors(authors, 0, 0)
	return d.Snapshot()
}

// newAuthorLister returns a function that appends each entity's author once, as members of an object.
func newAuthorLister() appendComponents {
	listed := map[string]bool{}
	return func(b []byte, list []*Component, first bool) ([]byte, bool) {
		for _, c := range list {
			if entity, _ := patch.EntityOf(c.Key); c.author != NoAuthor && !listed[entity] {
				b = wire.AppendQuoted(append(append(patch.Comma(b, first), entity...), `":`...), c.author.Value())
				listed[entity], first = true, false
			}
		}
		return b, first
	}
}

// appendAuthors appends the member "authors" to an object that has other members, unless no entity has an
// author. each must pass all components to the function that it is given.
func appendAuthors(b []byte, slabs Components, each func([]byte, appendComponents) []byte) []byte {
	for c := range slabs.All() {
		if c.author != NoAuthor {
			return append(each(append(b, `,"authors":{`...), newAuthorLister()), '}')
		}
	}
	return b
}

// appendAllAuthors is appendAuthors for a text that is held in memory.
func appendAllAuthors(b []byte, slabs Components) []byte {
	return appendAuthors(b, slabs, func(b []byte, add appendComponents) []byte {
		first := true
		for _, p := range slabs {
			b, first = add(b, p.components, first)
		}
		return b
	})
}

// readAuthors reads an object of authors. It skips any other value, as the releases without authors did.
func (l *loader) readAuthors() error {
	if l.dec.PeekKind() != '{' {
		return l.dec.SkipValue()
	}
	return l.object("authors", func(id []byte) error {
		var name string
		text, err := l.value()
		if err == nil && json.Unmarshal(text, &name) == nil {
			l.authors.set(string(id[:len(id)-1]), AuthorNamed(name))
		}
		return err
	})
}
