package document

import (
	"encoding/json"
	"encoding/json/jsontext"
	"errors"
	"fmt"
	"io"
	"math"
	"strconv"

	"github.com/weftsync/weft/internal/engine/meta"
	"github.com/weftsync/weft/internal/engine/patch"
	"github.com/weftsync/weft/internal/engine/value"
	"github.com/weftsync/weft/internal/memory/pieces"
	"github.com/weftsync/weft/internal/text/usertext"
	"github.com/weftsync/weft/internal/wire"
)

// ErrBadSnapshot is wrapped by the errors of [ParseSnapshot].
var ErrBadSnapshot = errors.New("unreadable snapshot")

// ParseSnapshot parses a snapshot's JSON, in UTF-8, or in UTF-16 with a byte order mark. It
// does not retain data, and it ignores unknown members. If data has other bytes, the timestamp is
// missing or a value has the wrong type, the error wraps [ErrBadSnapshot] and includes the line and
// the byte offset.
func ParseSnapshot(data []byte) (*Snapshot, error) {
	l := &loader{doc: New()}
	if err := l.load(data, l.snapshot); err != nil {
		return nil, err
	}
	l.doc.packAll()
	return l.doc.Snapshot(), nil
}

// SlabParser assembles a snapshot from its slabs. The zero value is ready for the first slab.
type SlabParser struct {
	loader loader
	parsed int
	moved  bool
}

// Parse parses the next slab, in the format of [Slab.AppendJSON]. It does not retain data. It
// returns the same errors as [ParseSnapshot]; after an error there is no usable snapshot.
func (p *SlabParser) Parse(data []byte) error {
	l := &p.loader
	if l.doc == nil {
		l.doc = New()
	}
	p.moved = p.moved || l.doc.Len() != p.parsed*slabLen
	p.parsed++
	return l.load(data, l.slab)
}

// Snapshot returns the document built from the parsed slabs, and reports whether it has the same
// slabs with the same numbers. They differ if a slab was written with too many or too few keys. All
// slabs must then be saved again, because replacing only some would leave a key in two slabs.
func (p *SlabParser) Snapshot(timestamp int64, forgotten ...meta.Forgotten) (s *Snapshot, sameSlabs bool) {
	doc := p.loader.doc
	if doc == nil {
		doc = New()
	}
	doc.packAll()
	doc.timestamp, doc.Gaps = timestamp, forgotten
	return doc.Snapshot(), !p.moved && len(doc.slabs) == p.parsed
}

// newDecoder returns a decoder as lenient as the message parser; see [wire.Parser].
func newDecoder(text []byte) *jsontext.Decoder { return usertext.NewJSONDecoder(text) }

type loader struct {
	data []byte
	dec  *jsontext.Decoder
	doc  *Document

	fields      []wire.Field // of the component being read
	keys        placement    // of the keys that only the timestamps name
	authors     Authors      // of the text being read
	writtenUpto int64        // from the last Written entry read

	// Most timestamps are the same as the one before.
	lastDigits    []byte
	lastTimestamp int64
}

// load parses data into the document. All stored text enters a room here, so this is what keeps
// bytes that are not UTF-8 out of text frames, for which a browser would close the socket.
func (l *loader) load(data []byte, read func() error) error {
	text, err := usertext.Decode(data)
	if err != nil {
		return fmt.Errorf("%w: %w", ErrBadSnapshot, err)
	}
	l.data, l.dec = text, newDecoder(text)
	first := l.doc.Len()
	if err = read(); err == nil {
		l.doc.assignAuthors(l.authors, first, 0)
		switch _, end := l.dec.ReadToken(); {
		case end == nil:
			err = errors.New("text after the snapshot")
		case !errors.Is(end, io.EOF):
			err = end
		}
	}
	if err != nil {
		err = fmt.Errorf("%w: %w", ErrBadSnapshot, usertext.JSONError(data, text, l.dec, err))
	}
	l.data, l.dec, l.authors, l.lastDigits = nil, nil, nil, nil
	return err
}

func (l *loader) snapshot() error {
	seen := false
	err := l.object("the snapshot", func(name []byte) (err error) {
		switch string(name) {
		case `"timestamp"`:
			seen = true
			l.doc.timestamp, err = l.timestamp()
			return err
		case `"forgotten"`:
			return l.forgotten()
		case `"written"`:
			return l.written()
		case `"record"`:
			return l.record()
		}
		return l.member(name)
	})
	if err == nil && !seen {
		err = errors.New("there is no timestamp")
	}
	return err
}

func (l *loader) slab() error { return l.object("the slab", l.member) }

func (l *loader) member(name []byte) error {
	switch string(name) {
	case `"state"`:
		return l.object("state", l.state)
	case `"timestamps"`:
		l.keys = newPlacement(l.doc.Len())
		defer placeKeys(l.doc, &l.keys)
		return l.object("timestamps", l.timestamps)
	case `"authors"`:
		return l.readAuthors()
	default:
		return l.dec.SkipValue()
	}
}

// object reads an object, calling each to read every member's value.
func (l *loader) object(what string, each func(name []byte) error) error {
	return l.container('{', '}', what, "an object", func() error {
		name, err := l.value()
		if err != nil {
			return err
		}
		return each(wire.Canonical(name))
	})
}

func (l *loader) value() ([]byte, error) {
	v, err := l.dec.ReadValue()
	if err != nil {
		return nil, err
	}
	end := int(l.dec.InputOffset())
	return l.data[end-len(v) : end], nil
}

// component returns the component for key, creating it if necessary.
func (l *loader) component(key []byte) (c *Component, position int) {
	at, known := l.doc.position(key)
	if !known {
		at = uint32(l.doc.Len())
	}
	return l.doc.writable(at, known, key, 0), int(at)
}

// state reads one component's data, preserving any timestamps read earlier.
func (l *loader) state(key []byte) error {
	c, _ := l.component(key)
	c.kind = live
	l.fields = l.fields[:0]
	err := l.object("a component", func(name []byte) error {
		v, err := l.value()
		l.fields = append(pieces.GrowList(l.fields), wire.Field{Name: name, Value: v})
		if string(name) == patch.ExistsName { // the last duplicate wins
			c.kind = live
			if string(v) == "false" {
				c.kind = tombstone
			}
		}
		return err
	})
	if err != nil {
		return err
	}
	if c.Len() == 0 && c.fill(l.doc, l.fields) {
		return nil
	}
	var known []int64
	for f := range c.Fields() {
		known = append(pieces.GrowList(known), f.Timestamp)
	}
	c.dropValues(l.doc)
	c.merge(l.doc, l.fields, NoTimestamp)
	for i, timestamp := range known {
		c.change(l.doc, i, timestamp).Timestamp = timestamp
	}
	return nil
}

// fill gives a new component its values with two allocations, in place of one for each field. It reports false, and
// does nothing, unless the component can be packed afterwards.
func (c *Component) fill(d *Document, fields []wire.Field) bool {
	if len(fields) > fewFields {
		return false
	}
	length := 0
	for i := range fields {
		f := &fields[i]
		length += len(f.Name) + len(f.Value)
		if value.IsLongList(f.Value) || length+len(fields)*(PerField+1) > maxPackedSize || patch.FieldIn(fields[:i], f.Name) != nil {
			return false
		}
	}
	buffer := make([]byte, 0, length)
	keep := func(text []byte) string {
		buffer = append(buffer, text...)
		return pieces.View(buffer[len(buffer)-len(text):])
	}
	c.fields = make([]Field, len(fields))
	for i := range fields {
		c.fields[i] = Field{keep(fields[i].Name), value.Of(keep(fields[i].Value)), NoTimestamp}
		c.count(d, &c.fields[i], 1)
	}
	return true
}

// timestamps reads one component's timestamps.
func (l *loader) timestamps(key []byte) error {
	var c *Component // a key without a value or a timestamp is not kept
	var slab *slab
	var fields placement
	at := -1 // the position of the field
	err := l.object("a component's timestamps", func(name []byte) error {
		t, err := l.timestamp()
		if err != nil {
			return err
		}
		if c == nil {
			var position int
			c, position = l.component(key)
			slab, fields = l.doc.slabs[position/slabLen], newPlacement(c.Len())
			l.keys.saw(position, l.doc.Len())
		}
		if at++; at >= c.Len() || c.field(at).Name != string(name) { // usually they come in the order of the values
			at = c.find(l.doc, name)
		}
		if at < 0 {
			at = c.add(l.doc, l.doc.intern(name))
		}
		c.change(l.doc, at, t).Timestamp = t
		slab.latest = max(slab.latest, t)
		fields.saw(at, c.Len())
		return nil
	})
	placeFields(l.doc, c, &fields)
	return err
}

func (l *loader) timestamp() (int64, error) {
	if l.dec.PeekKind() != '0' {
		if _, err := l.dec.ReadToken(); err != nil {
			return 0, err
		}
		return 0, errors.New("a timestamp is not a number")
	}
	v, err := l.value()
	if err != nil {
		return 0, err
	}
	if string(v) == string(l.lastDigits) {
		return l.lastTimestamp, nil
	}
	if n, err := strconv.ParseInt(string(v), 10, 64); err == nil && n >= 0 && n <= meta.MaxTimestamp {
		l.lastDigits, l.lastTimestamp = v, n
		return n, nil
	}
	f, err := strconv.ParseFloat(string(v), 64)
	if err != nil || f != math.Trunc(f) || f < 0 || f > meta.MaxTimestamp {
		return 0, errors.New("a timestamp is not a whole number")
	}
	return int64(f), nil
}

// forgotten reads the gaps.
func (l *loader) forgotten() error {
	l.doc.Gaps = nil
	return l.pairs("forgotten", "a forgotten range", func(after, before int64) {
		l.doc.Gaps = append(l.doc.Gaps, meta.Forgotten{After: after, Before: before})
	})
}

// written reads the document's write times.
func (l *loader) written() error {
	l.doc.written, l.doc.writtenBefore = nil, 0
	return l.pairs("written", "a write-time entry", func(upto, before int64) {
		if l.doc.writtenBefore != 0 {
			l.doc.written = append(l.doc.written, Written{l.writtenUpto, l.doc.writtenBefore})
		}
		l.writtenUpto, l.doc.writtenBefore = upto, before // the last pair is for the current timestamp
	})
}

func (l *loader) record() error {
	text, err := l.value()
	if err != nil {
		return err
	}
	l.doc.record = new(meta.Record)
	if json.Unmarshal(text, l.doc.record) != nil {
		return errors.New("the record is invalid")
	}
	return nil
}

// pairs reads a list of timestamp pairs, each in ascending order.
func (l *loader) pairs(what, one string, each func(a, b int64)) error {
	return l.list(what, func() error {
		var pair []int64
		err := l.list(one, func() error {
			t, err := l.timestamp()
			pair = append(pair, t)
			return err
		})
		if err == nil && (len(pair) != 2 || pair[0] >= pair[1]) {
			err = errors.New(one + " is not two timestamps in ascending order")
		}
		if err == nil {
			each(pair[0], pair[1])
		}
		return err
	})
}

// list reads a list, calling each to read every element.
func (l *loader) list(what string, each func() error) error {
	return l.container('[', ']', what, "a list", each)
}

func (l *loader) container(open, end jsontext.Kind, what, kind string, each func() error) error {
	if first, err := l.dec.ReadToken(); err != nil {
		return err
	} else if first.Kind() != open {
		return fmt.Errorf("%s is not %s", what, kind)
	}
	for l.dec.PeekKind() != end {
		if err := each(); err != nil {
			return err
		}
	}
	_, err := l.dec.ReadToken()
	return err
}
