package value

import (
	"bytes"
	"iter"
	"slices"
	"sync"

	"github.com/weftsync/weft/internal/engine/patch"
	"github.com/weftsync/weft/internal/memory/pieces"
	"github.com/weftsync/weft/internal/wire"
)

// array holds a buffer field: a JSON array to which deltas are applied. Its elements are stored
// verbatim as text, in chunks of chunkLen, so a delta only pays for the chunks it touches:
// appending ten points to a stroke of four thousand rewrites one chunk.
//
// Like everything a snapshot shares with the live document, an array and its chunks are changed
// in place only in the epoch that created them.
type array struct {
	epoch  uint64
	chunks []*chunk
	n      int // elements
	size   int // bytes of text, with a comma after each chunk
	memory int // approximate bytes used by the chunks
}

const chunkLen = 128

// longElement is the length at which an element is stored outside its chunk's text, so that no edit
// copies more than 4 KiB, however long the other elements are. Numbers are shorter than this.
const longElement = 32

type chunk struct {
	epoch uint64
	text  []byte   // comma-separated elements; a long element leaves an empty slot
	lens  []uint8  // element lengths; 0 for a long element
	long  []string // in order
}

// size returns the length of the elements in bytes, including the commas between them.
func (c *chunk) size() int {
	n := len(c.text)
	for _, text := range c.long {
		n += len(text)
	}
	return n
}

// memory estimates the chunk's memory use in bytes. A chunk shared by all arrays counts as its size
// on the wire.
func (c *chunk) memory() int {
	const itself, perLong = 88, 24
	if c.epoch == 0 {
		return len(c.text)
	}
	n := itself + len(c.text) + len(c.lens)
	for _, text := range c.long {
		n += perLong + len(text)
	}
	return n
}

// count adds a chunk's size and memory to the array's totals, or subtracts them if times is -1.
func (a *array) count(c *chunk, times int) {
	a.size += times * (c.size() + len(","))
	a.memory += times * c.memory()
}

func (c *chunk) appendJSON(b []byte) []byte {
	if len(c.long) == 0 {
		return pieces.Append(b, c.text)
	}
	from, at, long := 0, 0, 0
	for _, n := range c.lens {
		if n == 0 {
			b = pieces.Append(pieces.Append(b, c.text[from:at]), c.long[long])
			from, long = at, long+1
		}
		at += int(n) + 1
	}
	return pieces.Append(b, c.text[from:])
}

// Filler chunks repeat a single element. No epoch owns them, so all arrays share them.
var (
	zeros = fillerChunk("0")
	nulls = fillerChunk("null")
)

func fillerChunk(element string) *chunk {
	var d chunkBuilder
	for range chunkLen {
		d.add([]byte(element))
	}
	return d.fill(&chunk{})
}

// chunkBuilder is a chunk under construction. It is large enough for any chunk, so the chunk is allocated
// only once its size is known.
type chunkBuilder struct {
	text [chunkLen * longElement]byte // each element with a comma after it
	size int
	lens [chunkLen]uint8
	n    int
	long []string
}

// add adds an element.
func (d *chunkBuilder) add(element []byte) {
	if len(element) < longElement {
		d.lens[d.n] = uint8(len(element))
		d.write(element)
	} else {
		d.lens[d.n] = 0
		d.long = append(d.long, pieces.String(element))
		d.write(nil)
	}
	d.n++
}

func (d *chunkBuilder) write(text []byte) {
	d.size += copy(d.text[d.size:], text)
	d.text[d.size] = ','
	d.size++
}

// take adds the first len(values) elements of c. A non-nil value replaces the corresponding
// element.
func (d *chunkBuilder) take(c *chunk, values [][]byte) {
	from, at, long := 0, 0, 0 // from is the start of the text not yet copied
	for i, v := range values {
		n := c.lens[i]
		switch {
		case v != nil:
			if at > from {
				d.write(c.text[from : at-1])
			}
			d.add(v)
			from = at + int(n) + 1
		case n == 0:
			d.long = append(d.long, c.long[long])
			fallthrough
		default:
			d.lens[d.n] = n
			d.n++
		}
		if n == 0 {
			long++
		}
		at += int(n) + 1
	}
	if at > from {
		d.write(c.text[from : at-1])
	}
}

// put stores the built chunk in c, or in a new chunk if epoch does not own c. It returns a shared chunk
// instead if a shared chunk has the same content.
func (d *chunkBuilder) put(c *chunk, epoch uint64) *chunk {
	for _, shared := range [...]*chunk{zeros, nulls} {
		if d.n == chunkLen && len(d.long) == 0 && bytes.Equal(d.text[:d.size-1], shared.text) {
			return shared
		}
	}
	if c.epoch != epoch || c == zeros || c == nulls {
		c = &chunk{epoch: epoch}
	}
	return d.fill(c)
}

func (d *chunkBuilder) fill(c *chunk) *chunk {
	c.text, c.lens, c.long = refill(c.text, d.text[:max(0, d.size-1)]), refill(c.lens, d.lens[:d.n]), d.long
	return c
}

// refill returns a copy of b, reusing old unless it is too small or much too large.
func refill(old, b []byte) []byte {
	switch {
	case cap(old) < len(b) && cap(old) > 0: // it is growing, so leave headroom
		old = make([]byte, 0, len(b)+len(b)/4)
	case cap(old) < len(b) || cap(old) > 2*len(b)+64:
		old = make([]byte, 0, len(b))
	}
	return append(old[:0], b...)
}

// apply returns the array after the delta: a itself if epoch owns it.
// Elements beyond the old end that no run writes to become copies of filler's.
func (a *array) apply(d *wire.Delta, filler *chunk, epoch uint64) *array {
	if a.epoch != epoch {
		a = &array{epoch: epoch, chunks: append(make([]*chunk, 0, len(a.chunks)+1), a.chunks...), n: a.n, size: a.size, memory: a.memory}
	}
	end := len(a.chunks) - 1
	a.resize(d.Len, filler)
	e := chunkWriter{a: a, filler: filler}
	for i := range d.Runs {
		e.overwrite(d.Runs[i].Offset, d.Runs[i].Values)
	}
	e.flush()
	for _, e.at = range [2]int{end, len(a.chunks) - 1} { // fix chunks whose length changed, unless a run already did
		if e.at >= 0 && e.at < len(a.chunks) && len(a.chunks[e.at].lens) != a.lenAt(e.at) {
			e.rewrite()
		}
	}
	return a
}

// lenAt returns the number of elements chunk i should have.
func (a *array) lenAt(i int) int { return min(chunkLen, a.n-i*chunkLen) }

// resize gives the array the number of chunks needed for n elements. The old and the new last chunk
// may then have too many or too few elements.
func (a *array) resize(n int, filler *chunk) {
	keep := (n + chunkLen - 1) / chunkLen
	for i := keep; i < len(a.chunks); i++ {
		a.count(a.chunks[i], -1)
		a.chunks[i] = nil
	}
	if keep < len(a.chunks) {
		a.chunks = a.chunks[:keep]
		if cap(a.chunks) > 2*keep+8 {
			a.chunks = slices.Clone(a.chunks)
		}
	}
	for len(a.chunks) < keep {
		a.chunks = append(a.chunks, filler)
		a.count(filler, 1)
	}
	a.n = n
}

// chunkWriter collects the writes of consecutive runs to one chunk, so that the chunk is copied only
// once.
type chunkWriter struct {
	a      *array
	filler *chunk
	at     int              // chunk index
	values [chunkLen][]byte // nil keeps the old element
	some   bool
}

// overwrite replaces the elements from offset on; values that fall outside
// the array are skipped.
func (e *chunkWriter) overwrite(offset int64, values [][]byte) {
	if offset < 0 {
		skip := min(-offset, int64(len(values)))
		offset, values = offset+skip, values[skip:]
	}
	if offset < 0 || offset >= int64(e.a.n) {
		return
	}
	values = values[:min(len(values), e.a.n-int(offset))]
	for at := int(offset); len(values) > 0; {
		if at/chunkLen != e.at {
			e.flush()
			e.at = at / chunkLen
		}
		n := copy(e.values[at%chunkLen:], values)
		e.some = true
		at, values = at+n, values[n:]
	}
}

func (e *chunkWriter) flush() {
	if e.some {
		e.rewrite()
		clear(e.values[:])
		e.some = false
	}
}

// rewrite rebuilds the chunk with its new elements.
func (e *chunkWriter) rewrite() {
	old, n := e.a.chunks[e.at], e.a.lenAt(e.at)
	stay := min(n, len(old.lens))
	var d chunkBuilder
	d.take(old, e.values[:stay])
	d.take(e.filler, e.values[stay:n])
	e.a.count(old, -1)
	e.a.chunks[e.at] = d.put(old, e.a.epoch)
	e.a.count(e.a.chunks[e.at], 1)
}

// appendJSON appends the array as JSON.
func (a *array) appendJSON(b []byte) []byte {
	b = append(b, '[')
	for i, c := range a.chunks {
		b = c.appendJSON(patch.Comma(b, i == 0))
	}
	return append(b, ']')
}

// push adds a full chunk, or the last chunk, and empties the builder.
func (a *array) push(d *chunkBuilder) {
	c := d.put(&chunk{epoch: a.epoch}, a.epoch)
	a.chunks = append(a.chunks, c)
	a.count(c, 1)
	a.n += d.n
	d.size, d.n, d.long = 0, 0, nil
}

// builders serves newArray, whose loop would move a local builder to the heap. A short list passes through it for each delta.
var builders = sync.Pool{New: func() any { return new(chunkBuilder) }}

// newArray builds an array from elements, taking no more than limit.
func newArray(elements iter.Seq[[]byte], limit int, epoch uint64) *array {
	a := &array{epoch: epoch}
	d := builders.Get().(*chunkBuilder)
	for e := range elements {
		if a.n+d.n == limit {
			break
		}
		d.add(e)
		if d.n == chunkLen {
			a.push(d)
		}
	}
	if d.n > 0 {
		a.push(d)
	}
	builders.Put(d)
	return a
}
