package document

import (
	"iter"
	"maps"
	"slices"
	"sync/atomic"

	"github.com/weftsync/weft/internal/engine/value"
	"github.com/weftsync/weft/internal/memory/pieces"
)

const (
	fewFields = 24
	blockLen  = 64
)

type manyFields struct {
	blocks []*fieldBlock
	n      int // fields in blocks
	// index is built on the first lookup. Documents created from the same snapshot may do that
	// concurrently.
	index atomic.Pointer[fieldIndex]
}

type fieldBlock struct {
	epoch  uint64
	latest int64 // timestamp of the last change to the block
	fields []Field
}

// fieldIndex locates the fields of a component that has many. It belongs to one document, because
// several documents may come from one snapshot and each adds its own fields. A document can also be
// rolled back, so positions from the index must be verified.
type fieldIndex struct {
	owner   *owner
	at      map[string]int
	removed int // number of names just removed
}

// owner is the identity of a document.
type owner struct{ _ byte }

// Len returns the number of fields, as [Component.Fields] yields them.
func (c *Component) Len() int {
	if c.many == nil {
		return len(c.fields) + int(c.packedLen)
	}
	return len(c.fields) + c.many.n
}

// field returns field i of a component that is not packed, for reading.
func (c *Component) field(i int) *Field {
	if i < len(c.fields) {
		return &c.fields[i]
	}
	i -= len(c.fields)
	return &c.many.blocks[i/blockLen].fields[i%blockLen]
}

// change returns field i for writing at timestamp. The component must be writable by d.
func (c *Component) change(d *Document, i int, timestamp int64) *Field {
	if i < len(c.fields) {
		return &c.fields[i]
	}
	i -= len(c.fields)
	return &c.many.writable(d, i/blockLen, timestamp).fields[i%blockLen]
}

func (m *manyFields) writable(d *Document, i int, timestamp int64) *fieldBlock {
	b := m.blocks[i]
	if b.epoch != d.epoch {
		b = &fieldBlock{epoch: d.epoch, latest: b.latest, fields: slices.Clone(b.fields)}
		m.blocks[i] = b
	}
	b.latest = max(b.latest, timestamp)
	return b
}

// after yields the fields in order. It may leave out those that were not written after since.
func (c *Component) after(since float64) iter.Seq[Field] {
	return func(yield func(Field) bool) { // short enough for the compiler to inline it with the caller's loop body
		for r := (fieldCursor{c: c, since: since}); ; {
			if f, ok := r.next(); !ok || !yield(f) {
				return
			}
		}
	}
}

// fieldCursor is the state of [Component.after].
type fieldCursor struct {
	c      *Component
	since  float64
	at     int // the position of the next field
	packed fieldReader
}

// next returns the next field, if there is one.
func (r *fieldCursor) next() (f Field, ok bool) {
	c, at := r.c, r.at
	r.at++
	if at < len(c.fields) {
		return c.fields[at], true
	}
	if c.packed != "" {
		if at == 0 {
			r.packed = c.packed.reader()
		}
		name, text, timestamp, ok := r.packed.next()
		return Field{name, value.Of(text), timestamp}, ok && float64(r.packed.newest) > r.since
	}
	for ; at < c.Len(); at += blockLen {
		if float64(c.many.blocks[(at-len(c.fields))/blockLen].latest) > r.since {
			r.at = at + 1
			return *c.field(at), true
		}
	}
	return Field{}, false
}

// lookup returns the field with the given name.
func (c *Component) lookup(d *Document, name []byte) (f Field, found bool) {
	if c.packed != "" {
		return c.packed.lookup(name)
	}
	if i := c.find(d, name); i >= 0 {
		return *c.field(i), true
	}
	return Field{}, false
}

// find returns the field's position in a component that is not packed, or -1.
func (c *Component) find(d *Document, name []byte) int {
	if c.many == nil {
		for i := range c.fields {
			if c.fields[i].Name == string(name) {
				return i
			}
		}
		return -1
	}
	if i, ok := c.indexed(d).at[string(name)]; ok && i < c.Len() && c.field(i).Name == string(name) {
		return i
	}
	return -1
}

// indexed returns the index of a component with many fields.
func (c *Component) indexed(d *Document) *fieldIndex {
	if x := c.many.index.Load(); x != nil && x.owner == d.owner {
		return x
	}
	x := &fieldIndex{owner: d.owner, at: c.positions()}
	c.many.index.Store(x)
	return x
}

// positions maps each field name to its position.
func (c *Component) positions() map[string]int {
	at := make(map[string]int, c.Len())
	i := 0
	for f := range c.Fields() {
		at[f.Name] = i
		i++
	}
	return at
}

// added is a field added to a component since a [Savepoint].
type added struct {
	to   *fieldIndex
	name string
}

// unindex removes names from the indexes they were added to. It costs as much as adding them did,
// regardless of the total number of fields.
func unindex(list []added) {
	for _, a := range list {
		delete(a.to.at, a.name)
		a.to.removed++
	}
	for _, a := range list {
		if x := a.to; x.removed > len(x.at) { // maps never shrink
			x.at = maps.Collect(maps.All(x.at))
		}
		a.to.removed = 0
	}
}

// add appends a field that the component does not have, and returns its position.
func (c *Component) add(d *Document, name string) int {
	f := Field{Name: name, Timestamp: NoTimestamp}
	c.count(d, &f, 1)
	if len(c.fields) < fewFields {
		c.fields = append(c.fields, f)
		return len(c.fields) - 1
	}
	if c.many == nil {
		c.many = &manyFields{}
	}
	index, m := c.indexed(d), c.many
	if m.n%blockLen == 0 {
		m.blocks = append(m.blocks, &fieldBlock{epoch: d.epoch, latest: NoTimestamp, fields: make([]Field, 0, 8)})
	}
	b := m.writable(d, len(m.blocks)-1, NoTimestamp)
	b.fields = append(b.fields, f)
	m.n++
	d.memory += memoryPerIndexed
	index.at[name] = c.Len() - 1
	if d.inSavepoint {
		d.added = append(pieces.GrowList(d.added), added{index, name})
	}
	return c.Len() - 1
}

// clone returns a copy that d may change. If d may be rolled back, the original is indexed first.
// Otherwise the index would be rebuilt after every rollback.
func (c *Component) clone(d *Document) *Component {
	clone := *c
	clone.epoch, clone.fields = d.epoch, slices.Clone(c.fields)
	if c.many != nil {
		if d.inSavepoint {
			c.indexed(d)
		}
		clone.many = &manyFields{blocks: slices.Clone(c.many.blocks), n: c.many.n}
		clone.many.index.Store(c.many.index.Load())
	}
	return &clone
}
