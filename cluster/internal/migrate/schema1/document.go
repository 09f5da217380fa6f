package schema1

import (
	"bytes"
	"encoding/json/jsontext"
	"iter"
	"slices"
	"strconv"

	enginedoc "github.com/weftsync/weft/internal/engine/document"
	"github.com/weftsync/weft/internal/wire"
	"github.com/weftsync/weft/room"
)

// document is a document or a client's presence. Keys and names are canonical JSON strings. The
// zero value is empty.
type document struct {
	components ordered[component]
	size       int // as the release estimated it for its limits
}

type component struct {
	live   bool
	fields ordered[field]
}

// field has a value, a timestamp, or both. A tombstone's fields have no value but for _exists.
type field struct {
	value     value
	timestamp int64
	stamped   bool
}

// ordered is a map that remembers the order in which its keys came.
type ordered[T any] struct {
	keys   []string
	values map[string]*T
}

// at returns the value of a key, which it adds if need be.
func (o *ordered[T]) at(key []byte) (value *T, added bool) {
	if value := o.values[string(key)]; value != nil {
		return value, false
	}
	if o.values == nil {
		o.values = map[string]*T{}
	}
	value = new(T)
	o.keys = append(o.keys, string(key))
	o.values[o.keys[len(o.keys)-1]] = value
	return value, true
}

const (
	existsName = `"_exists"`
	// overhead is what a key or field counted besides its text.
	overhead = 16
)

func (d *document) component(key []byte) *component {
	c, added := d.components.at(key)
	if added {
		d.size += 2*len(key) + overhead
	}
	return c
}

func (d *document) field(c *component, name []byte) *field {
	f, added := c.fields.at(name)
	if added {
		d.size += len(name) + overhead
	}
	return f
}

func (d *document) set(f *field, v value) {
	d.size += v.size - f.value.size
	f.value = v
}

// mayOutgrow reports whether the release refused a list because of a size limit.
func (d *document) mayOutgrow(l *wire.List, limit int) bool {
	size := int64(d.size) + 4*int64(len(l.Raw))
	for _, p := range slices.Concat(l.Patches...) {
		for _, f := range p.Fields {
			if f.Delta != nil {
				size += int64(len("null,")) * int64(f.Delta.Len)
			}
		}
	}
	return len(l.Patches) > 0 && size > int64(limit)
}

func (d *document) apply(l *wire.List, timestamp int64) {
	for _, p := range slices.Concat(l.Patches...) {
		if c := d.components.values[string(p.Key)]; p.Exists != wire.Updates || c != nil && c.live {
			d.patch(d.component(p.Key), &p, timestamp)
		}
	}
}

// patch writes to a component. A deletion forgets all earlier fields, and a creation after it only
// their values.
func (d *document) patch(c *component, p *wire.ComponentPatch, timestamp int64) {
	deletes := p.Exists == wire.Deletes
	if deletes || !c.live {
		for name, f := range c.fields.values {
			d.set(f, value{})
			if deletes {
				d.size -= len(name) + overhead
			}
		}
	}
	if c.live = !deletes; deletes {
		c.fields = ordered[field]{}
	}
	for i := range p.Fields {
		given := &p.Fields[i]
		f := d.field(c, given.Name)
		f.timestamp, f.stamped = timestamp, true
		switch {
		case deletes && string(given.Name) != existsName:
		case given.Delta != nil:
			d.set(f, f.value.with(given.Delta))
		default:
			d.set(f, plain(given.Value))
		}
	}
}

func documentOf(s *room.Snapshot) *document {
	d := &document{}
	for _, slab := range s.Slabs(-1) {
		for part, object := range members(slab.AppendJSON(nil)) {
			switch string(part) {
			case `"state"`:
				d.readState(object)
			case `"timestamps"`:
				d.readTimestamps(object)
			}
		}
	}
	return d
}

func (d *document) readState(object []byte) {
	for key, fields := range members(object) {
		c := d.component(key)
		c.live = true
		for name, text := range members(fields) {
			d.set(d.field(c, name), plain(text))
			c.live = c.live && (string(name) != existsName || string(text) != "false")
		}
	}
}

func (d *document) readTimestamps(object []byte) {
	for key, fields := range members(object) {
		for name, text := range members(fields) {
			f := d.field(d.component(key), name)
			f.timestamp, _ = strconv.ParseInt(string(text), 10, 64) // a snapshot has whole numbers
			f.stamped = true
		}
	}
}

// members yields the names and values in an object of valid JSON.
func members(object []byte) iter.Seq2[[]byte, []byte] {
	return func(yield func(name, value []byte) bool) {
		for all := parts(object); len(all) >= 2 && yield(wire.Canonical(all[0]), all[1]); {
			all = all[2:]
		}
	}
}

// parts returns the elements of a list of valid JSON, or an object's names and values alternately.
func parts(text []byte) (all [][]byte) {
	d := jsontext.NewDecoder(bytes.NewBuffer(text), jsontext.AllowDuplicateNames(true), jsontext.AllowInvalidUTF8(true))
	_, err := d.ReadToken()
	for err == nil && d.PeekKind() != '}' && d.PeekKind() != ']' {
		var part []byte
		if part, err = d.ReadValue(); err == nil {
			all = append(all, text[int(d.InputOffset())-len(part):d.InputOffset()])
		}
	}
	return all
}

// snapshot converts the document, one component at a time.
func (d *document) snapshot(timestamp int64) (*room.Snapshot, error) {
	var parser enginedoc.SlabParser
	var slab []byte
	for _, key := range d.components.keys {
		var state, timestamps []byte
		c := d.components.values[key]
		for _, name := range c.fields.keys {
			f := c.fields.values[name]
			if f.value.size > 0 {
				state = f.value.appendJSON(appendName(state, name))
			}
			if f.stamped {
				timestamps = strconv.AppendInt(appendName(timestamps, name), f.timestamp, 10)
			}
		}
		slab = append(slab[:0], `{"state":{`...)
		if c.live || state != nil {
			slab = append(append(append(slab, key+":{"...), state...), '}')
		}
		slab = append(append(append(slab, `},"timestamps":{`+key+":{"...), timestamps...), "}}}"...)
		if err := parser.Parse(slab); err != nil {
			return nil, err
		}
	}
	s, _ := parser.Snapshot(timestamp)
	return s, nil
}

// appendName begins the next member in the text between an object's braces.
func appendName(b []byte, name string) []byte {
	if len(b) > 0 {
		b = append(b, ',')
	}
	return append(append(b, name...), ':')
}
