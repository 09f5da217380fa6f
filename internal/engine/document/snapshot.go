package document

import (
	"encoding/json"
	"io"
	"iter"
	"strconv"

	"github.com/weftsync/weft/internal/engine/meta"
	"github.com/weftsync/weft/internal/engine/patch"
	"github.com/weftsync/weft/internal/memory/pieces"
)

// Snapshot is a document at one point in time. It is immutable, shares memory with the document it
// came from, and is safe for concurrent use.
//
// It uses the published server's JSON format:
//
//	{"timestamp":n,"state":{key:data},"timestamps":{key:{field:n}}}
//
// Tombstones are included. Up to four more members follow: "authors":{entity:subject} if any entity has
// one, "forgotten":[[n,n],…] if there are [meta.Forgotten] ranges,
// "written":[[n,n],…] if there are many tombstones (see [Written]), and
// "record":{…} if the room has a [meta.Record]. The zero Snapshot is an empty document.
type Snapshot struct {
	timestamp int64
	gaps      meta.Gaps
	epoch     uint64 // latest epoch that created anything in slabs
	slabs     Components
	order     *keyOrder // nil if the snapshot is not a document's
	size      int
	memory    int
	// savedMemory is the sum of the slabs' own.
	savedMemory int

	written       []Written
	writtenBefore int64
	changed       int64
	record        *meta.Record
	noticed       meta.NoticeMark
}

// Timestamp is the document's timestamp.
func (s *Snapshot) Timestamp() int64 { return s.timestamp }

// Len is the number of keys, tombstones included.
func (s *Snapshot) Len() int {
	if len(s.slabs) == 0 {
		return 0
	}
	last := len(s.slabs) - 1
	return last*slabLen + len(s.slabs[last].components)
}

// Size returns the approximate length of the JSON, in bytes.
func (s *Snapshot) Size() int { return s.size }

// MemoryOf estimates the memory that a document made from s would use, in bytes.
func MemoryOf(s *Snapshot) int { return s.memory }

// Document returns a new document initialized from the snapshot.
func (s *Snapshot) Document() *Handle { return HandleOf(Open(s)) }

// Open returns a new document initialized from the snapshot.
func Open(s *Snapshot) *Document {
	d := New()
	d.timestamp, d.Gaps, d.epoch = s.timestamp, s.gaps, s.epoch+1
	d.size, d.memory, d.savedMemory = s.size, s.memory, s.savedMemory
	d.written, d.writtenBefore = s.written, s.writtenBefore
	d.changed, d.record, d.Noticed = s.changed, s.record, s.noticed
	d.slabs = append(d.slabs, s.slabs...)
	d.index = positionsOf(s.slabs)
	return d
}

// SnapshotOf returns a snapshot with the given components, at timestamp 0.
func SnapshotOf(components []*Component) *Snapshot {
	s := new(Snapshot)
	for _, c := range components {
		s.add(c)
	}
	return s
}

// Excerpt returns a snapshot with the timestamp of s and some of its components.
func Excerpt(s *Snapshot, components []*Component) *Snapshot {
	part := SnapshotOf(components)
	part.timestamp, part.epoch = s.timestamp, s.epoch
	return part
}

// AsRead returns what a read of the given keys would have returned when the document was s.
func (s *Snapshot) AsRead(keys []string) *Snapshot { return Open(s).Only(patch.Quoted(keys)) }

// Only returns a snapshot of the given keys, without the record. Nil means all keys.
func (d *Document) Only(keys []string) *Snapshot {
	s := d.Snapshot()
	s.record = nil
	if d.SkipsAhead() { // no change has followed this gap yet, and a room that is created from s skips ahead anyway
		s.gaps = s.gaps[:len(s.gaps)-1]
	}
	if keys == nil {
		return s
	}
	s.clearComponents()
	added := map[uint32]bool{}
	for _, key := range keys {
		if at, known := d.positionOf(key); known && !added[at] {
			added[at] = true
			s.add(d.at(at))
		}
	}
	return s
}

// MarshalJSON returns the JSON in a single buffer.
func (s *Snapshot) MarshalJSON() ([]byte, error) {
	const worthCounting = 1 << 20
	size := int64(s.size + 64)
	if size > worthCounting { // the estimate may be twice the text, or too little, and then the buffer is copied
		size, _ = s.WriteTo(io.Discard)
	}
	return AppendJSON(pieces.Make(int(size)), s), nil
}

// AppendJSON appends the JSON of s.
func AppendJSON(b []byte, s *Snapshot) []byte {
	w := appender{b}
	_, _ = s.WriteTo(&w) // writing to memory cannot fail
	return w.b
}

type appender struct{ b []byte }

func (a *appender) Write(p []byte) (int, error) {
	a.b = pieces.Append(a.b, p)
	return len(p), nil
}

func (s *Snapshot) components() iter.Seq2[int, *Component] {
	return func(yield func(int, *Component) bool) {
		for i, p := range s.slabs {
			for j, c := range p.components {
				if !yield(i*slabLen+j, c) {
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
	t.clearComponents()
	for _, c := range s.components() {
		if c.kind == live {
			t.add(c)
		}
	}
	return &t
}

// clearComponents empties a snapshot under construction.
func (s *Snapshot) clearComponents() {
	s.slabs, s.order = nil, nil
	s.size, s.memory, s.savedMemory = 0, 0, 0
}

// add adds a component to a snapshot under construction.
func (s *Snapshot) add(c *Component) {
	if s.Len()%slabLen == 0 {
		s.slabs = append(s.slabs, &slab{epoch: s.epoch})
	}
	p := s.slabs[len(s.slabs)-1]
	p.components = append(p.components, c)
	for f := range c.Fields() {
		p.latest = max(p.latest, f.Timestamp)
	}
	s.size += c.TextSize()
	s.memory += c.memory()
}

// Slab is a part of a snapshot: up to 16 keys that stay together for the life
// of the room, so that a change can be saved without the rest.
type Slab struct{ p *slab }

// AppendJSON appends the slab as {"state":{…},"timestamps":{…}}, with "authors" if it has any.
func (p Slab) AppendJSON(b []byte) []byte {
	size := 0
	for _, c := range p.p.components {
		size += c.TextSize()
	}
	b = pieces.Grow(b, size+size/8+64) // headroom avoids a copy for the last few bytes
	b = append(b, `{"state":{`...)
	b, _ = appendStates(b, p.p.components, true)
	b = append(b, `},"timestamps":{`...)
	b, _ = appendAllTimestamps(b, p.p.components, true)
	return append(appendAllAuthors(append(b, '}'), []*slab{p.p}), '}')
}

// Slabs yields the number and the content of every slab that changed after the
// timestamp; -1 yields all.
func (s *Snapshot) Slabs(after int64) iter.Seq2[int, Slab] {
	return func(yield func(int, Slab) bool) {
		for i, p := range s.slabs {
			if p.latest > after && !yield(i, Slab{p}) {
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
	b = s.writeSlabs(out, b, appendStates)
	b = append(b, `},"timestamps":{`...)
	b = s.writeSlabs(out, b, appendAllTimestamps)
	b = appendAuthors(append(b, '}'), s.slabs, func(b []byte, add appendComponents) []byte { return s.writeSlabs(out, b, add) })
	e := s.extras()
	if e.Changed = 0; !s.hasTombstones(fewTombstones) {
		e.Written = nil
	}
	if record, _ := json.Marshal(e.Record); string(record) == "{}" {
		e.Record = nil
	}
	text, _ := json.Marshal(e) // strings and numbers cannot fail
	out.write(append(patch.Comma(b, len(text) == len("{}")), text[1:]...))
	return out.n, out.err
}

type appendComponents func(b []byte, list []*Component, first bool) ([]byte, bool)

func (s *Snapshot) writeSlabs(out *counter, b []byte, each appendComponents) []byte {
	first := true
	for _, p := range s.slabs {
		for i := range p.components { // a slab with a few long strings can be as large as a whole document
			b, first = each(b, p.components[i:i+1], first)
			if len(b) >= 48<<10 {
				out.write(b)
				b = b[:0]
			}
		}
	}
	return b
}

func appendStates(b []byte, list []*Component, first bool) ([]byte, bool) {
	for _, c := range list {
		if c.kind != absent {
			b = append(append(patch.Comma(b, first), c.Key...), ':')
			b, first = c.AppendState(b), false
		}
	}
	return b, first
}

func appendAllTimestamps(b []byte, list []*Component, first bool) ([]byte, bool) {
	for _, c := range list {
		if c.hasTimestamps() {
			b = append(append(patch.Comma(b, first), c.Key...), ':')
			b, first = c.appendTimestamps(b), false
		}
	}
	return b, first
}

// UnmarshalJSON parses data into s; see [ParseSnapshot].
func (s *Snapshot) UnmarshalJSON(data []byte) error {
	parsed, err := ParseSnapshot(data)
	if err == nil {
		*s = *parsed
	}
	return err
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
