package engine

import (
	"bytes"
	"encoding/json"
	"unique"

	"github.com/weftsync/weft/room/protocol"
)

// An entity's author is the subject that first created it. Each of its components and tombstones has the
// author, so that it goes wherever they go. Snapshots and pages list the authors under "authors", and a
// change lists those that it gave. Pages are never sent them.

// subject is an author. The zero value is nobody.
type subject = unique.Handle[string]

var noAuthor subject

// maxSubject is the length of the longest subject that can be an author, in bytes. Each entity's text has it.
const maxSubject = 1024

func subjectOf(name string) subject {
	if name == "" || len(name) > maxSubject {
		return noAuthor
	}
	return unique.Make(name)
}

// authorship has authors by entity, as [entityOf] gives it.
type authorship map[string]subject

func (a *authorship) set(entity string, author subject) {
	if *a == nil {
		*a = authorship{}
	}
	(*a)[entity] = author
}

// authorIndex has all entities that a document has ever had. It is made on first use and catches up on each
// further one. It must not be used while the document may be rolled back.
type authorIndex struct {
	of   authorship
	upto int // how many components it has read
}

func (d *Document) indexAuthors() authorship {
	x := &d.authors
	for ; x.upto < d.Len(); x.upto++ {
		c := d.at(uint32(x.upto))
		if entity, ok := entityOf(c.key); ok && x.of[entity] == noAuthor {
			x.of.set(entity, c.author)
		}
	}
	return x.of
}

// noteAuthors finds the authors of a write's new components: that of their entity, or else the write's.
func (s *State) noteAuthors(w *write) {
	w.reassigns = w.authors != nil
	for _, p := range entries(&w.Document) {
		if p.Exists == protocol.Updates {
			continue
		}
		if _, known := s.doc.index[string(p.Key)]; known {
			continue
		}
		entity, ok := entityOf(string(p.Key))
		author, known := s.doc.indexAuthors()[entity]
		if !known && p.Exists == protocol.Creates {
			author = subjectOf(w.author)
		}
		if ok && author != noAuthor && w.authors[entity] == noAuthor {
			w.authors.set(entity, author)
		}
	}
}

// attribute gives authors to the components from a position on. It returns them as JSON, or nil if that
// has changed nothing.
func (d *Document) attribute(authors authorship, first int, timestamp int64) []byte {
	var changed []*component
	for at := first; at < d.Len() && len(authors) > 0; at++ {
		c := d.at(uint32(at))
		if entity, ok := entityOf(c.key); ok && authors[entity] != noAuthor && authors[entity] != c.author {
			c = d.writable(uint32(at), true, nil, timestamp)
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

// authorsIn returns the authors that another state of the room has, and d has not. Unless they are to
// prevail, that is only where d has none. differs reports whether d knows any of those entities.
func (d *Document) authorsIn(other *Snapshot, prevail bool) (authors authorship, differs bool) {
	for _, c := range other.components() {
		if c.author == noAuthor {
			continue
		}
		entity, _ := entityOf(c.key)
		if mine, known := d.indexAuthors()[entity]; mine != c.author && (prevail || mine == noAuthor) {
			authors.set(entity, c.author)
			differs = differs || known
		}
	}
	return authors, differs
}

// writtenBy returns s with an author for all its entities, if it was written by hand. A document with
// timestamps or authors comes from a room, and what was nobody's there stays so.
func (s *Snapshot) writtenBy(name string) *Snapshot {
	author, authors := subjectOf(name), authorship{}
	for _, c := range s.components() {
		if author == noAuthor || c.author != noAuthor || c.hasTimestamps() {
			return s
		}
		authors[groupOf(c.key)] = author
	}
	d := s.Document()
	d.attribute(authors, 0, 0)
	return d.Snapshot()
}

// newAuthorLister returns a function that appends each entity's author once, as members of an object.
func newAuthorLister() appendComponents {
	listed := map[string]bool{}
	return func(b []byte, list []*component, first bool) ([]byte, bool) {
		for _, c := range list {
			if entity, _ := entityOf(c.key); c.author != noAuthor && !listed[entity] {
				b = protocol.AppendQuoted(append(append(comma(b, first), entity...), `":`...), c.author.Value())
				listed[entity], first = true, false
			}
		}
		return b, first
	}
}

// appendAuthors appends the member "authors" to an object that has others, unless there are none. each
// passes all components to the function that it is given.
func appendAuthors(b []byte, pages []*page, each func([]byte, appendComponents) []byte) []byte {
	for _, c := range (&Snapshot{pages: pages}).components() {
		if c.author != noAuthor {
			return append(each(append(b, `,"authors":{`...), newAuthorLister()), '}')
		}
	}
	return b
}

// appendAllAuthors is appendAuthors for a text that is held in memory.
func appendAllAuthors(b []byte, pages []*page) []byte {
	return appendAuthors(b, pages, func(b []byte, add appendComponents) []byte {
		first := true
		for _, p := range pages {
			b, first = add(b, p.components, first)
		}
		return b
	})
}

// readAuthors reads an object of authors. It passes over anything else, as releases did that had no authors.
func (l *loader) readAuthors() error {
	if l.dec.PeekKind() != '{' {
		return l.dec.SkipValue()
	}
	return l.object("authors", func(id []byte) error {
		var name string
		text, err := l.value()
		if err == nil && json.Unmarshal(text, &name) == nil {
			l.authors.set(string(id[:len(id)-1]), subjectOf(name))
		}
		return err
	})
}

// Stored changes have no field for authors. They follow the flips, and come before a [source].
const authorsInFlips = "\xfd\xff\xff\xff\xff\xff\xff\xff\xff\x01"

// replayAuthors gives the authors that a change has given. Its new components begin at position first.
func (d *Document) replayAuthors(c *Change, first int) error {
	_, text, found := bytes.Cut(c.Flips, []byte(authorsInFlips))
	if !found {
		return nil
	}
	l := &loader{data: text, dec: newDecoder(text)}
	if c.Kind != ChangeEdit { // only an edit never names the author of what was there
		first = 0
	}
	err := l.readAuthors()
	d.attribute(l.authors, first, c.Timestamp)
	return err
}
