package document

import (
	"encoding/binary"
	"encoding/json"
	"errors"
	"fmt"
	"hash/crc32"
	"math"
	"strings"
	"unicode/utf8"

	"github.com/weftsync/weft/internal/engine/meta"
	"github.com/weftsync/weft/internal/engine/value"
	"github.com/weftsync/weft/internal/memory/pieces"
)

// A cluster stores slabs in a binary format, which loads without parsing JSON. Numbers are unsigned varints, and a text
// is its length and its bytes.
//
//	count         of the components, from 1 to 16
//	for each:
//	  key         a text
//	  kind        0 known only by timestamps, 1 live, 2 deleted
//	  author      a text, empty for none
//	  fields      a text; see packedFields
//	checksum      CRC-32C of all bytes before it, as 4 bytes in little-endian order

var castagnoli = crc32.MakeTable(crc32.Castagnoli)

// EncodeSlab returns a slab in the format of [SlabDecoder].
func EncodeSlab(p Slab) []byte {
	size := 0
	for _, c := range p.p.components {
		size += c.TextSize()
	}
	b := appendNumber(pieces.Make(size+64), len(p.p.components))
	var buffer []byte
	for _, c := range p.p.components {
		author := ""
		if c.author != NoAuthor {
			author = c.author.Value()
		}
		b = appendText(appendNumber(appendText(b, c.Key), int(c.kind)), author)
		if c.packed != "" {
			b = appendText(b, string(c.packed))
			continue
		}
		buffer = c.appendPacked(buffer[:0])
		b = pieces.Append(appendNumber(b, len(buffer)), buffer)
	}
	return binary.LittleEndian.AppendUint32(b, crc32.Checksum(b, castagnoli))
}

// SlabDecoder is a [SlabParser] for slabs from [EncodeSlab].
type SlabDecoder struct {
	doc        *Document
	components [slabLen]Component // of the slab being read; they point into its data until it is packed
}

// NewSlabDecoder returns a decoder that expects the given number of slabs.
func NewSlabDecoder(slabs int) *SlabDecoder {
	d := New()
	d.index = make(positions, slabs*slabLen)
	return &SlabDecoder{doc: d}
}

// Parse reads the next slab, and does not retain data. An error wraps [ErrBadSnapshot], and leaves no usable snapshot.
func (x *SlabDecoder) Parse(data []byte) error {
	if err := x.addSlab(data); err != nil {
		return fmt.Errorf("%w: %w", ErrBadSnapshot, err)
	}
	return nil
}

// Snapshot is like [SlabParser.Snapshot]. The slabs are always the same, since Parse refuses any others.
func (x *SlabDecoder) Snapshot(timestamp int64, forgotten ...meta.Forgotten) (s *Snapshot, sameSlabs bool) {
	x.doc.timestamp, x.doc.Gaps = timestamp, forgotten
	return x.doc.Snapshot(), true
}

func (x *SlabDecoder) addSlab(data []byte) error {
	d, end := x.doc, len(data)-crc32.Size
	if end < 0 || crc32.Checksum(data[:end], castagnoli) != binary.LittleEndian.Uint32(data[end:]) {
		return errors.New("its checksum is wrong")
	}
	if d.Len()%slabLen != 0 {
		return errors.New("the slab before it is not full")
	}
	r := byteReader{data: pieces.View(data[:end])}
	count := r.number()
	if count < 1 || count > slabLen {
		return fmt.Errorf("it has %d components", count)
	}
	p := &slab{epoch: d.epoch, components: make([]*Component, count)}
	for i := range p.components {
		c, err := decodeComponent(d, p, &r, &x.components[i])
		if err != nil {
			return fmt.Errorf("component %d: %w", i, err)
		}
		p.components[i] = c
	}
	if !r.done() {
		return errors.New("there are bytes after its last component")
	}
	d.slabs, d.shared = append(d.slabs, p), nil
	for i, c := range p.components {
		if !d.index.add(d.slabs, c.Key, d.Len()) {
			return fmt.Errorf("component %d has the key of an earlier one", i)
		}
		d.size += 2*len(c.Key) + PerField
		d.memory += memoryPerKey + len(c.Key)
	}
	d.packSlab(len(d.slabs) - 1)
	return nil
}

// decodeComponent reads a component of p, and adds its fields to the totals of d. If it can stay packed, the result is c.
func decodeComponent(d *Document, p *slab, r *byteReader, c *Component) (*Component, error) {
	key, k, author, packed := r.text(), r.number(), r.text(), packedFields(r.text())
	if r.bad || k > int64(tombstone) || !isQuoted(key) || !utf8.ValidString(key) {
		return nil, errors.New("its key, kind or length is invalid")
	}
	sum, ok := packed.summarize()
	if !ok {
		return nil, errors.New("its fields do not match their table")
	}
	*c = Component{Key: key, kind: kind(k), whole: true, author: AuthorNamed(author)}
	p.latest = max(p.latest, sum.newest)
	if c.kind == absent || !sum.plain || sum.fields > fewFields || sum.size > maxPackedSize {
		return decodeUnpacked(d, &Component{epoch: d.epoch, Key: strings.Clone(key), kind: c.kind, whole: true, author: c.author}, packed)
	}
	c.packed, c.packedLen, c.size = packed, uint8(sum.fields), uint32(sum.size)
	d.size += sum.size
	d.memory += sum.memory
	return c, nil
}

// decodeUnpacked adds the given fields to c, and returns it.
func decodeUnpacked(d *Document, c *Component, packed packedFields) (*Component, error) {
	r := packed.reader()
	for f := range r.fields {
		if text := f.Value.Raw(); value.IsLongList(text) && !json.Valid([]byte(text)) { // splitting it relies on that
			return nil, errors.New("a list is not JSON")
		}
		own := f.ownCopy(d)
		at := c.change(d, c.add(d, own.Name), own.Timestamp)
		c.count(d, at, -1)
		*at = own
		c.count(d, at, 1)
	}
	return c, nil
}

// fieldsSummary is what the fields of a component add up to.
type fieldsSummary struct {
	fields, size, memory int
	newest               int64
	plain                bool // every field has a value, and none is a long list
}

// summarize checks that the text, the table and the timestamps agree. Against damage inside a value there is the checksum.
func (p packedFields) summarize() (sum fieldsSummary, ok bool) {
	r := p.reader()
	sum.plain, sum.newest = true, NoTimestamp
	oldest, separator := int64(math.MaxInt64), byte('{')
	start := 0
	for f := range r.fields {
		if r.text[start] != separator || !isQuoted(f.Name) || r.text[start+1+len(f.Name)] != ':' {
			return sum, false
		}
		start, separator = r.at, ','
		sum.fields++
		sum.size += f.size()
		sum.memory += f.memory()
		sum.plain = sum.plain && !f.Value.IsZero() && !value.IsLongList(f.Value.Raw())
		oldest, sum.newest = min(oldest, f.Timestamp), max(sum.newest, f.Timestamp)
	}
	closed := r.text == "{}" || sum.fields > 0 && r.text[r.at:] == "}"
	inRange := r.oldest >= NoTimestamp && r.newest <= meta.MaxTimestamp
	return sum, !r.table.bad && closed && inRange && r.oldest == min(oldest, sum.newest) && r.newest == sum.newest && utf8.ValidString(r.text)
}

func isQuoted(s string) bool { return len(s) >= 2 && s[0] == '"' && s[len(s)-1] == '"' }
