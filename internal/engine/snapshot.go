package engine

import (
	"encoding/json"
	"io"
	"iter"
	"strconv"

	"github.com/weftsync/weft/internal/pieces"
)

// Snapshot is a document at one point in time. It is immutable, shares memory with the document it
// came from, and is safe for concurrent use.
//
// It uses the published server's JSON format:
//
//	{"timestamp":n,"state":{key:data},"timestamps":{key:{field:n}}}
//
// Tombstones are included. Up to four more members follow: "authors":{entity:subject} if any entity has
// one, "forgotten":[[n,n],…] if there are [Forgotten] ranges,
// "written":[[n,n],…] if there are many tombstones (see [Written]), and
// "record":{…} if the room has a [Record]. The zero Snapshot is an empty document.
type Snapshot struct {
	timestamp int64
	forgotten []Forgotten
	epoch     uint64 // latest epoch that created anything in pages
	pages     []*page
	size      int
	memory    int

	written       []Written
	writtenBefore int64
	changed       int64
	record        *Record
	noticed       NoticeMark
}

// Timestamp is the document's timestamp.
func (s *Snapshot) Timestamp() int64 { return s.timestamp }

// Len is the number of keys, tombstones included.
func (s *Snapshot) Len() int {
	if len(s.pages) == 0 {
		return 0
	}
	last := len(s.pages) - 1
	return last*pageLen + len(s.pages[last].components)
}

// Size returns the approximate length of the JSON, in bytes.
func (s *Snapshot) Size() int { return s.size }

// Document returns a new document initialized from the snapshot.
func (s *Snapshot) Document() *Document {
	d := newDocument()
	d.timestamp, d.forgotten, d.epoch = s.timestamp, s.forgotten, s.epoch+1
	d.size, d.memory = s.size, s.memory
	d.written, d.writtenBefore = s.written, s.writtenBefore
	d.changed, d.record, d.noticed = s.changed, s.record, s.noticed
	d.pages = append(d.pages, s.pages...)
	d.index = s.positions()
	return d
}

// positions maps each key to its position.
func (s *Snapshot) positions() map[string]uint32 {
	at := make(map[string]uint32, s.Len())
	for i, c := range s.components() {
		at[c.key] = uint32(i)
	}
	return at
}

func (s *Snapshot) components() iter.Seq2[int, *component] {
	return func(yield func(int, *component) bool) {
		for i, p := range s.pages {
			for j, c := range p.components {
				if !yield(i*pageLen+j, c) {
					return
				}
			}
		}
	}
}

// WithoutTombstones returns the document without its deleted components, for a room that no client
// has seen.
func (s *Snapshot) WithoutTombstones() *Snapshot {
	t := *s
	t.pages, t.size, t.memory = nil, 0, 0
	for _, c := range s.components() {
		if c.kind == live {
			t.add(c)
		}
	}
	return &t
}

// add adds a component to a snapshot under construction.
func (s *Snapshot) add(c *component) {
	if s.Len()%pageLen == 0 {
		s.pages = append(s.pages, &page{epoch: s.epoch})
	}
	p := s.pages[len(s.pages)-1]
	p.components = append(p.components, c)
	for fields := range c.all() {
		for i := range fields {
			p.latest = max(p.latest, fields[i].timestamp)
		}
	}
	s.size += c.textSize()
	s.memory += c.memory()
}

// Page is a part of a snapshot: up to 16 keys that stay together for the life
// of the room, so that a change can be saved without the rest.
type Page struct{ p *page }

// AppendJSON appends the page as {"state":{…},"timestamps":{…}}, with "authors" if it has any.
func (p Page) AppendJSON(b []byte) []byte {
	size := 0
	for _, c := range p.p.components {
		size += c.textSize()
	}
	b = pieces.Grow(b, size+size/8+64) // headroom avoids a copy for the last few bytes
	b = append(b, `{"state":{`...)
	b, _ = appendStates(b, p.p.components, true)
	b = append(b, `},"timestamps":{`...)
	b, _ = appendAllTimestamps(b, p.p.components, true)
	return append(appendAllAuthors(append(b, '}'), []*page{p.p}), '}')
}

// Pages yields the number and the content of every page that changed after the
// timestamp; -1 yields all.
func (s *Snapshot) Pages(after int64) iter.Seq2[int, Page] {
	return func(yield func(int, Page) bool) {
		for i, p := range s.pages {
			if p.latest > after && !yield(i, Page{p}) {
				return
			}
		}
	}
}

// WriteTo writes the JSON one component at a time, so the full text of a large document is never
// held in memory.
func (s *Snapshot) WriteTo(w io.Writer) (int64, error) {
	out := &counter{w: w}
	b := make([]byte, 0, 64<<10)
	b = append(b, `{"timestamp":`...)
	b = strconv.AppendInt(b, s.timestamp, 10)
	b = append(b, `,"state":{`...)
	b = s.writePages(out, b, appendStates)
	b = append(b, `},"timestamps":{`...)
	b = s.writePages(out, b, appendAllTimestamps)
	b = appendAuthors(append(b, '}'), s.pages, func(b []byte, add appendComponents) []byte { return s.writePages(out, b, add) })
	b = s.appendWritten(s.appendForgotten(b))
	if s.record != nil {
		if record, _ := json.Marshal(s.record); len(record) > len("{}") { // strings and numbers cannot fail
			b = append(append(b, `,"record":`...), record...)
		}
	}
	out.write(append(b, '}'))
	return out.n, out.err
}

type appendComponents func(b []byte, list []*component, first bool) ([]byte, bool)

func (s *Snapshot) writePages(out *counter, b []byte, each appendComponents) []byte {
	first := true
	for _, p := range s.pages {
		for i := range p.components { // a page with a few long strings can be as large as a whole document
			b, first = each(b, p.components[i:i+1], first)
			if len(b) >= 48<<10 {
				out.write(b)
				b = b[:0]
			}
		}
	}
	return b
}

func appendStates(b []byte, list []*component, first bool) ([]byte, bool) {
	for _, c := range list {
		if c.kind != absent {
			b = append(append(comma(b, first), c.key...), ':')
			b, first = c.appendState(b), false
		}
	}
	return b, first
}

func appendAllTimestamps(b []byte, list []*component, first bool) ([]byte, bool) {
	for _, c := range list {
		if c.hasTimestamps() {
			b = append(append(comma(b, first), c.key...), ':')
			b, first = c.appendTimestamps(b), false
		}
	}
	return b, first
}

// MarshalJSON returns the JSON in a single buffer.
func (s *Snapshot) MarshalJSON() ([]byte, error) {
	w := appender{b: make([]byte, 0, s.size+64)}
	_, err := s.WriteTo(&w)
	return w.b, err
}

// UnmarshalJSON parses data into s; see [ParseSnapshot].
func (s *Snapshot) UnmarshalJSON(data []byte) error {
	parsed, err := ParseSnapshot(data)
	if err == nil {
		*s = *parsed
	}
	return err
}

type appender struct{ b []byte }

func (a *appender) Write(p []byte) (int, error) {
	a.b = pieces.Append(a.b, p)
	return len(p), nil
}

// counter writes until the first error.
type counter struct {
	w   io.Writer
	n   int64
	err error
}

func (c *counter) write(b []byte) {
	if c.err == nil {
		var n int
		n, c.err = c.w.Write(b)
		c.n += int64(n)
	}
}

// pagesAfter yields the pages written to after since. It yields none if since is NaN.
func pagesAfter(pages []*page, since float64) iter.Seq[*page] {
	return func(yield func(*page) bool) {
		for _, p := range pages {
			if float64(p.latest) > since && !yield(p) {
				return
			}
		}
	}
}

// appendDiff appends an object with what a client has missed. It reports whether the object is
// non-empty.
func appendDiff(b []byte, pages []*page, m missed) (_ []byte, some bool) {
	b = append(b, '{')
	for p := range pagesAfter(pages, m.since) {
		for _, c := range p.components {
			if c.expired(m.expired) {
				continue
			}
			var added bool
			b, added = c.appendDiff(b, m.since, !some, c.kind == live && m.updated[c.key])
			some = some || added
		}
	}
	return append(b, '}'), some
}
