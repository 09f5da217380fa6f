package document

import (
	"encoding/binary"
	"math"
	"slices"

	"github.com/weftsync/weft/internal/engine/patch"
	"github.com/weftsync/weft/internal/engine/value"
	"github.com/weftsync/weft/internal/memory/pieces"
)

// packedFields holds all fields of a component in one string without pointers. Its numbers are unsigned varints:
//
//	newest    the latest timestamp of a field, plus 1
//	span      newest, less the earliest timestamp
//	length    of the text
//	text      the fields as a JSON object; a field without a value has nothing after its colon
//	table     for each field: the length of its name, the length of its value, and newest less its timestamp
//
// Redis stores these bytes, so a change needs a new format version; see slabcodec.go.
type packedFields string

// maxPackedSize is the [Component.FieldsSize] up to which a component is packed in memory. A larger one would gain
// little, and its old text would stay in memory with its slab after an edit.
const maxPackedSize = 2 << 10

// isPackable reports whether c behaves the same when it is packed: its text is its state, and it has no split list.
func (c *Component) isPackable() bool {
	if c.packed != "" {
		return true
	}
	if c.kind == absent || c.many != nil || len(c.fields) > fewFields || c.size > maxPackedSize {
		return false
	}
	for i := range c.fields {
		if c.fields[i].Value.Raw() == "" {
			return false
		}
	}
	return true
}

// appendPacked appends the [packedFields] of any component.
func (c *Component) appendPacked(b []byte) []byte {
	if c.packed != "" {
		return append(b, c.packed...)
	}
	fields := c.fields
	if c.many != nil {
		fields = slices.AppendSeq(make([]Field, 0, c.Len()), c.Fields())
	}
	oldest, newest, length := int64(math.MaxInt64), int64(NoTimestamp), max(len("{}"), len(fields)+1)
	for i := range fields {
		f := &fields[i]
		oldest, newest = min(oldest, f.Timestamp), max(newest, f.Timestamp)
		length += len(f.Name) + len(":") + f.Value.Len()
	}
	const maxNumbersLen = 3 * binary.MaxVarintLen64
	b = pieces.GrowByHalf(b, length+(1+len(fields))*maxNumbersLen)
	b = appendNumber(b, newest+1)
	b = appendNumber(b, newest-min(oldest, newest))
	b = appendNumber(b, length)
	b = append(b, '{')
	for i := range fields {
		b = append(append(patch.Comma(b, i == 0), fields[i].Name...), ':')
		b = fields[i].Value.AppendJSON(b)
	}
	b = append(b, '}')
	for i := range fields {
		f := &fields[i]
		b = appendNumber(b, len(f.Name))
		b = appendNumber(b, f.Value.Len())
		b = appendNumber(b, newest-f.Timestamp)
	}
	return b
}

// fieldReader reads [packedFields]. It checks every bound: once the table is bad, there are no more fields.
type fieldReader struct {
	oldest, newest int64
	text           string
	at             int // where in the text the previous field has ended
	table          byteReader
}

func (p packedFields) reader() fieldReader {
	table := byteReader{data: string(p)}
	newest := table.number() - 1
	oldest := newest - table.number()
	text := table.text()
	return fieldReader{oldest: oldest, newest: newest, text: text, table: table}
}

// next returns the next field, if there is one.
func (r *fieldReader) next() (name, text string, timestamp int64, ok bool) {
	if r.table.done() {
		return "", "", 0, false
	}
	var nameLen, valueLen, age int64
	if row := r.table.data[r.table.at:]; len(row) >= 3 && row[0]|row[1]|row[2] < 0x80 { // as in nearly every row
		nameLen, valueLen, age = int64(row[0]), int64(row[1]), int64(row[2])
		r.table.at += 3
	} else {
		nameLen, valueLen, age = r.table.number(), r.table.number(), r.table.number()
	}
	if r.table.bad || nameLen+valueLen+int64(len(",:}")) > int64(len(r.text)-r.at) {
		r.table.fail()
		return "", "", 0, false
	}
	start := r.at + 1
	colon := start + int(nameLen)
	r.at = colon + 1 + int(valueLen)
	return r.text[start:colon], r.text[colon+1 : r.at], r.newest - age, true
}

// fields yields the fields that are left.
func (r *fieldReader) fields(yield func(Field) bool) {
	for {
		name, text, timestamp, ok := r.next()
		if !ok || !yield(Field{name, value.Of(text), timestamp}) {
			return
		}
	}
}

// lookup returns the field with the given name.
func (p packedFields) lookup(name []byte) (_ Field, found bool) {
	r := p.reader()
	for f := range r.fields {
		if f.Name == string(name) {
			return f, true
		}
	}
	return Field{}, false
}

// ownCopy returns a field that shares no memory with the text that it was read from.
func (f *Field) ownCopy(d *Document) Field {
	return Field{Name: d.intern([]byte(f.Name)), Value: value.Copy(f.Value.Raw(), d.epoch), Timestamp: f.Timestamp}
}

// unpackedCopy returns a copy of a packed component that d may change.
func (c *Component) unpackedCopy(d *Document) *Component {
	unpacked := *c
	unpacked.epoch, unpacked.fields = d.epoch, make([]Field, 0, c.packedLen)
	unpacked.packed, unpacked.packedLen = "", 0
	for f := range c.Fields() {
		unpacked.fields = append(unpacked.fields, f.ownCopy(d))
	}
	return &unpacked
}

func appendNumber[T int | int64](b []byte, n T) []byte { return binary.AppendUvarint(b, uint64(n)) }

func appendText(b []byte, s string) []byte { return pieces.Append(appendNumber(b, len(s)), s) }

// byteReader reads what appendNumber and appendText wrote. After an error it returns zero values.
type byteReader struct {
	data string
	at   int
	bad  bool
}

func (r *byteReader) done() bool { return r.at == len(r.data) }

func (r *byteReader) fail() { r.at, r.bad = len(r.data), true }

// number reads a number below 2⁵⁶, so that a sum of some cannot overflow.
func (r *byteReader) number() (n int64) {
	const maxBits = 56
	for shift := uint(0); shift < maxBits && !r.done(); shift += 7 {
		b := r.data[r.at]
		r.at++
		n |= int64(b&0x7f) << shift
		if b < 0x80 {
			return n
		}
	}
	r.fail()
	return 0
}

func (r *byteReader) text() string {
	n := r.number()
	if n > int64(len(r.data)-r.at) {
		r.fail()
		return ""
	}
	r.at += int(n)
	return r.data[r.at-int(n) : r.at]
}
