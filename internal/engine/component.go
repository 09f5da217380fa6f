package engine

import (
	"strconv"

	"github.com/weftsync/weft/internal/pieces"
	"github.com/weftsync/weft/room/protocol"
)

// component is one key of a document: its fields, and when each was written.
type component struct {
	epoch uint64
	key   string // canonical JSON string
	kind  kind
	size  uint32 // approximate JSON size of the fields, in bytes
	// fields holds the first fewFields values and their timestamps, in arrival order; many holds
	// the rest. A tombstone's fields have a timestamp but no value, except for _exists.
	fields []field
	many   *manyFields
	author subject // of its entity
}

type field struct {
	name      string // canonical JSON string
	value     value
	timestamp int64 // noTimestamp if it was never written by a patch
}

const noTimestamp = -1

// size estimates the field's JSON size in bytes. _exists counts the same whether true or false, so
// a deletion never increases the size.
func (f *field) size() int {
	n := f.value.len()
	if f.name == existsName {
		n = max(n, len("false"))
	}
	return len(f.name) + perField + n
}

// memory estimates the field's memory use in bytes.
func (f *field) memory() int { return memoryPerField + len(f.name) + f.value.memory() }

// kind describes what the document state holds for a key.
type kind uint8

const (
	absent    kind = iota // nothing: the key is known only by timestamps
	live                  // a component
	tombstone             // {"_exists":false}
)

const existsName = `"_exists"`

// textSize estimates the component's JSON size in bytes, including its key and timestamps.
func (c *component) textSize() int { return 2*len(c.key) + perField + int(c.size) }

// memory estimates the component's memory use in bytes.
func (c *component) memory() int {
	n := memoryPerKey + len(c.key)
	if c.many != nil {
		n += memoryPerIndexed * c.many.n
	}
	for fields := range c.all() {
		for i := range fields {
			n += fields[i].memory()
		}
	}
	return n
}

// count adds a field's size and memory to the component and document totals, or subtracts them if
// times is -1.
func (c *component) count(d *Document, f *field, times int) {
	size := times * f.size()
	c.size = uint32(int(c.size) + size)
	d.size += size
	d.memory += times * f.memory()
}

// set applies one field of a patch. It returns false for a delta that leaves too many unwritten
// elements or exceeds maxSteps, in which case the document must be rolled back.
func (c *component) set(d *Document, f *protocol.Field, timestamp int64) bool {
	i := c.find(d, f.Name)
	if i < 0 {
		i = c.add(d, d.intern(f.Name))
	}
	at := c.change(d, i, timestamp)
	c.count(d, at, -1)
	if f.IsDelta {
		if !d.charge(at.value, &f.Delta) {
			return false
		}
		var ok bool
		if at.value, ok = at.value.applyDelta(&f.Delta, d.maxUnnamed(), d.epoch); !ok {
			return false
		}
	} else {
		at.value = newValue(f.Value, d.epoch)
	}
	at.timestamp = timestamp
	c.count(d, at, 1)
	return true
}

// delete makes the component a tombstone that remembers which fields the
// patch named.
func (c *component) delete(d *Document, fields []protocol.Field, timestamp int64) {
	for old := range c.all() {
		for i := range old {
			c.count(d, &old[i], -1)
		}
	}
	if c.many != nil {
		d.memory -= memoryPerIndexed * c.many.n
	}
	c.kind, c.fields, c.many = tombstone, nil, nil
	for i := range fields {
		if d.presence && string(fields[i].Name) != existsName {
			continue
		}
		f := c.change(d, c.add(d, d.intern(fields[i].Name)), timestamp)
		c.count(d, f, -1)
		f.timestamp = timestamp
		if f.name == existsName {
			f.value = value{raw: "false"}
		}
		c.count(d, f, 1)
	}
}

// dropValues clears a tombstone's values before the component is recreated. It keeps the
// timestamps.
func (c *component) dropValues(d *Document) {
	for i := range c.len() {
		if f := c.field(i); !f.value.isZero() {
			f = c.change(d, i, noTimestamp)
			c.count(d, f, -1)
			f.value = value{}
			c.count(d, f, 1)
		}
	}
}

// merge writes a patch's fields over the component's. It stops and returns false if [component.set]
// rejects one.
func (c *component) merge(d *Document, fields []protocol.Field, timestamp int64) bool {
	if c.fields == nil {
		c.fields = make([]field, 0, min(len(fields), fewFields))
	}
	for i := range fields {
		if !c.set(d, &fields[i], timestamp) {
			return false
		}
	}
	return true
}

// appendState appends the component as it appears in the document state.
func (c *component) appendState(b []byte) []byte {
	b = append(b, '{')
	first := true
	for fields := range c.all() {
		for i := range fields {
			if f := &fields[i]; !f.value.isZero() {
				b, first = comma(pieces.Spare(b, len(f.name)+2), first), false
				b = append(append(b, f.name...), ':')
				b = f.value.appendJSON(b)
			}
		}
	}
	return append(b, '}')
}

// appendTimestamps appends the component's field timestamps.
func (c *component) appendTimestamps(b []byte) []byte {
	b = append(b, '{')
	first := true
	for fields := range c.all() {
		for i := range fields {
			if f := &fields[i]; f.timestamp != noTimestamp {
				b, first = comma(pieces.Spare(b, len(f.name)+24), first), false
				b = append(append(b, f.name...), ':')
				b = strconv.AppendInt(b, f.timestamp, 10)
			}
		}
	}
	return append(b, '}')
}

func (c *component) hasTimestamps() bool {
	for fields := range c.all() {
		for i := range fields {
			if fields[i].timestamp != noTimestamp {
				return true
			}
		}
	}
	return false
}

func (c *component) changedAfter(timestamp int64) bool {
	for fields := range c.after(float64(timestamp)) {
		for i := range fields {
			if fields[i].timestamp > timestamp {
				return true
			}
		}
	}
	return false
}

// appendDiff appends the fields written after since, if any. A field with a timestamp but no value
// counts as written but is omitted, and so is _exists from an update.
func (c *component) appendDiff(b []byte, since float64, first, update bool) (_ []byte, some bool) {
	if c.kind == absent {
		return b, false
	}
	for fields := range c.after(since) {
		for i := range fields {
			f := &fields[i]
			if f.timestamp == noTimestamp || !(float64(f.timestamp) > since) { // since may be NaN
				continue
			}
			if !some {
				some = true
				b = comma(b, first)
				b = append(append(b, c.key...), ':', '{')
				first = true
			}
			if !f.value.isZero() && !(update && f.name == existsName) {
				b, first = comma(b, first), false
				b = append(append(b, f.name...), ':')
				b = f.value.appendJSON(b)
			}
		}
	}
	if some {
		b = append(b, '}')
	}
	return b, some
}

// sizeAfter estimates how many bytes [component.appendDiff] appends. It may overestimate.
func (c *component) sizeAfter(since float64) (size int) {
	for fields := range c.after(since) {
		for i := range fields {
			if float64(fields[i].timestamp) > since {
				size += fields[i].size()
			}
		}
	}
	if size > 0 {
		size += len(c.key) + perField
	}
	return size
}

func comma(b []byte, first bool) []byte {
	if first {
		return b
	}
	return append(b, ',')
}
