package document

import (
	"iter"
	"strconv"

	"github.com/weftsync/weft/internal/engine/patch"
	"github.com/weftsync/weft/internal/engine/value"
	"github.com/weftsync/weft/internal/memory/pieces"
	"github.com/weftsync/weft/internal/wire"
)

// Component is one key of a document: its fields, and when each was written. Other packages only read the
// components of a document. A pointer that a packed component can have must be among its [referents].
type Component struct {
	epoch     uint64
	Key       string // canonical JSON string
	kind      kind
	whole     bool   // see IsWhole
	packedLen uint8  // the number of fields in packed
	size      uint32 // approximate JSON size of the fields, in bytes
	// fields holds the first fewFields values and their timestamps, in arrival order; many holds
	// the rest. A tombstone's fields have a timestamp but no value, except for _exists.
	fields []Field
	many   *manyFields
	packed packedFields // in place of fields and many, until the component is changed
	author Author       // of its entity
}

// Field is a value with its name and the timestamp of its latest write.
type Field struct {
	Name      string // canonical JSON string
	Value     value.Value
	Timestamp int64 // NoTimestamp if it was never written by a patch
}

// NoTimestamp is the timestamp of a field that no patch has written.
const NoTimestamp = -1

// size estimates the field's JSON size in bytes. _exists counts the same whether true or false, so
// a deletion never increases the size.
func (f *Field) size() int {
	n := f.Value.Len()
	if f.Name == patch.ExistsName {
		n = max(n, len("false"))
	}
	return len(f.Name) + PerField + n
}

// memory estimates the field's memory use in bytes.
func (f *Field) memory() int { return memoryPerField + len(f.Name) + f.Value.Memory() }

// kind describes what the document state holds for a key.
type kind uint8

const (
	absent    kind = iota // nothing: the key is known only by timestamps
	live                  // a component
	tombstone             // {"_exists":false}
)

// IsLive reports whether the component exists, as opposed to being deleted or never created.
func (c *Component) IsLive() bool { return c.kind == live }

// Author returns the author of the component's entity.
func (c *Component) Author() Author { return c.author }

// FieldsSize estimates the JSON size of the component's fields, in bytes.
func (c *Component) FieldsSize() int { return int(c.size) }

// Fields yields all fields, including _exists and fields that have only a timestamp.
func (c *Component) Fields() iter.Seq[Field] { return c.after(NoTimestamp - 1) }

// Values yields the component's fields that have a value, except _exists.
func (c *Component) Values() iter.Seq[Field] {
	return func(yield func(Field) bool) {
		for r := (fieldCursor{c: c, since: NoTimestamp - 1}); ; {
			if f, ok := r.next(); !ok || f.Name != patch.ExistsName && !f.Value.IsZero() && !yield(f) {
				return
			}
		}
	}
}

// WrittenAfter reports whether any field was written after timestamp.
func (c *Component) WrittenAfter(timestamp int64) bool {
	if c.packed != "" {
		return c.packedLen > 0 && c.packed.reader().newest > timestamp
	}
	for f := range c.after(float64(timestamp)) {
		if f.Timestamp > timestamp {
			return true
		}
	}
	return false
}

// CreatedAfter reports whether c was created, or written whole, after since.
func (c *Component) CreatedAfter(since float64) bool {
	for f := range c.after(since) {
		if f.Name == patch.ExistsName {
			return float64(f.Timestamp) > since
		}
	}
	return false
}

func (c *Component) hasTimestamps() bool { return c.WrittenAfter(NoTimestamp) }

// TextSize estimates the component's JSON size in bytes, including its key and timestamps.
func (c *Component) TextSize() int { return 2*len(c.Key) + PerField + int(c.size) }

// memory estimates the component's memory use in bytes.
func (c *Component) memory() int {
	n := memoryPerKey + len(c.Key)
	if c.many != nil {
		n += memoryPerIndexed * c.many.n
	}
	for f := range c.Fields() {
		n += f.memory()
	}
	return n
}

// count adds a field's size and memory to the component and document totals, or subtracts them if
// times is -1.
func (c *Component) count(d *Document, f *Field, times int) {
	size := times * f.size()
	c.size = uint32(int(c.size) + size)
	d.size += size
	d.memory += times * f.memory()
}

// set applies one field of a patch. It returns false for a delta that leaves too many unwritten
// elements or exceeds maxSteps, in which case the document must be rolled back.
func (c *Component) set(d *Document, f *wire.Field, timestamp int64) bool {
	i := c.find(d, f.Name)
	if i < 0 {
		i = c.add(d, d.intern(f.Name))
	}
	at := c.change(d, i, timestamp)
	c.count(d, at, -1)
	if f.Delta != nil {
		if !charge(d, at.Value, f.Delta) {
			return false
		}
		var ok bool
		if at.Value, ok = at.Value.ApplyDelta(f.Delta, d.maxUnwritten(), d.epoch); !ok {
			return false
		}
	} else {
		at.Value = value.New(f.Value, d.epoch)
	}
	at.Timestamp = timestamp
	c.count(d, at, 1)
	return true
}

// delete makes the component a tombstone that remembers which fields the
// patch named.
func (c *Component) delete(d *Document, fields []wire.Field, timestamp int64) {
	for f := range c.Fields() {
		c.count(d, &f, -1)
	}
	if c.many != nil {
		d.memory -= memoryPerIndexed * c.many.n
	}
	c.kind, c.fields, c.many = tombstone, nil, nil
	for i := range fields {
		if d.presence && string(fields[i].Name) != patch.ExistsName {
			continue
		}
		f := c.change(d, c.add(d, d.intern(fields[i].Name)), timestamp)
		c.count(d, f, -1)
		f.Timestamp = timestamp
		if f.Name == patch.ExistsName {
			f.Value = value.Of("false")
		}
		c.count(d, f, 1)
	}
}

// dropValues clears a tombstone's values before the component is recreated. It keeps the
// timestamps.
func (c *Component) dropValues(d *Document) {
	for i := range c.Len() {
		if f := c.field(i); !f.Value.IsZero() {
			f = c.change(d, i, NoTimestamp)
			c.count(d, f, -1)
			f.Value = value.Value{}
			c.count(d, f, 1)
		}
	}
}

// merge writes a patch's fields over the component's. It stops and returns false if [Component.set]
// rejects a field.
func (c *Component) merge(d *Document, fields []wire.Field, timestamp int64) bool {
	if c.fields == nil {
		c.fields = make([]Field, 0, min(len(fields), fewFields))
	}
	for i := range fields {
		if !c.set(d, &fields[i], timestamp) {
			return false
		}
	}
	return true
}

// AppendState appends the component as it appears in the document state.
func (c *Component) AppendState(b []byte) []byte {
	if c.packed != "" {
		return pieces.Append(b, c.packed.reader().text)
	}
	b = append(b, '{')
	first := true
	for f := range c.Fields() {
		if !f.Value.IsZero() {
			b, first = patch.Comma(pieces.GrowByHalf(b, len(f.Name)+2), first), false
			b = append(append(b, f.Name...), ':')
			b = f.Value.AppendJSON(b)
		}
	}
	return append(b, '}')
}

// appendTimestamps appends the component's field timestamps.
func (c *Component) appendTimestamps(b []byte) []byte {
	b = append(b, '{')
	last, digits := int64(NoTimestamp), make([]byte, 0, 20) // most fields have the timestamp of the one before
	for f := range c.Fields() {
		if f.Timestamp == NoTimestamp {
			continue
		}
		b = patch.Comma(pieces.GrowByHalf(b, len(f.Name)+24), last == NoTimestamp)
		if f.Timestamp != last {
			last, digits = f.Timestamp, strconv.AppendInt(digits[:0], f.Timestamp, 10)
		}
		b = append(append(append(b, f.Name...), ':'), digits...)
	}
	return append(b, '}')
}

// appendDiff appends the fields written after since, if any. A field with a timestamp but no value
// counts as written but is omitted, and so is _exists from an update.
func (c *Component) appendDiff(b []byte, since float64, first, update bool) (_ []byte, some bool) {
	if c.kind == absent {
		return b, false
	}
	if c.packed != "" && !update {
		if r := c.packed.reader(); r.oldest != NoTimestamp && float64(r.oldest) > since { // as for every new client
			return append(append(append(patch.Comma(b, first), c.Key...), ':'), r.text...), true
		}
	}
	for f := range c.after(since) {
		if f.Timestamp == NoTimestamp || !(float64(f.Timestamp) > since) { // since may be NaN
			continue
		}
		if !some {
			some = true
			b = patch.Comma(b, first)
			b = append(append(b, c.Key...), ':', '{')
			first = true
		}
		if !f.Value.IsZero() && !(update && f.Name == patch.ExistsName) {
			b, first = patch.Comma(b, first), false
			b = append(append(b, f.Name...), ':')
			b = f.Value.AppendJSON(b)
		}
	}
	if some {
		b = append(b, '}')
	}
	return b, some
}

// sizeAfter estimates how many bytes [Component.appendDiff] appends. It may overestimate.
func (c *Component) sizeAfter(since float64) (size int) {
	for f := range c.after(since) {
		if float64(f.Timestamp) > since {
			size += f.size()
		}
	}
	if size > 0 {
		size += len(c.Key) + PerField
	}
	return size
}
