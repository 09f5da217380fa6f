package wsconn

import (
	"bytes"
	"context"
	"runtime"
	"slices"
	"sync"
	"weak"

	"github.com/gobwas/ws"
	"github.com/klauspost/compress/flate"

	"github.com/weftsync/weft/internal/budget"
	"github.com/weftsync/weft/internal/flow"
	"github.com/weftsync/weft/internal/pieces"
)

// deflater compresses each large frame once, however many sockets send it.
type deflater struct {
	budget *budget.Budget
	// slots keeps half of the processors free for edits. A slot is held for one piece, so a long document does not
	// block a short one.
	slots *flow.Semaphore
	// copies maps a weak pointer to a frame's first byte to its *deflated. An entry lives as long as
	// its frame, since nobody knows which receiver is the last.
	copies sync.Map
}

// deflated is the compressed copy of a frame.
type deflated struct {
	once sync.Once
	wire []byte // nil if it would not be shorter
}

const (
	// deflatePiece is how much text is compressed per slot.
	deflatePiece = 256 << 10
	// flushMark ends a flushed deflate stream. It is left off the end of a message.
	flushMark = "\x00\x00\xff\xff"
	// compressedBit is RSV1 in [ws.Header.Rsv].
	compressedBit = 4
)

var compressors = sync.Pool{New: func() any {
	w, _ := flate.NewWriter(nil, flate.BestSpeed) // the level is valid
	return w
}}

// copyOf returns the compressed copy of a text frame, or nil if compressing gains nothing. It
// blocks until the copy exists.
func (d *deflater) copyOf(wire []byte) []byte {
	key := weak.Make(&wire[0])
	entry, known := d.copies.LoadOrStore(key, new(deflated))
	if !known {
		runtime.AddCleanup(&wire[0], d.copies.Delete, any(key))
	}
	made := entry.(*deflated)
	made.once.Do(func() { made.wire = d.compress(wire) })
	return made.wire
}

func (d *deflater) compress(wire []byte) []byte {
	h, _ := ws.ReadHeader(bytes.NewReader(wire)) // the server made it
	var parts [][]byte
	size := -len(flushMark)
	for piece := range slices.Chunk(wire[len(wire)-int(h.Length):], deflatePiece) {
		part := d.compressWithSlot(piece)
		d.budget.Hold(part)
		defer d.budget.Drop(part)
		parts, size = append(parts, part), size+len(part)
	}
	if int64(size) >= h.Length {
		return nil
	}
	h.Rsv, h.Length = compressedBit, int64(size)
	head := bytes.NewBuffer(pieces.Make(ws.MaxHeaderSize + size + len(flushMark))[:0])
	_ = ws.WriteHeader(head, h) // a Buffer does not fail
	out := head.Bytes()
	for _, part := range parts {
		out = append(out, part...)
	}
	return out[:len(out)-len(flushMark)]
}

// compressWithSlot compresses a piece by itself, so that no compressor is held between pieces. Flushed streams can be
// joined end to end.
func (d *deflater) compressWithSlot(piece []byte) []byte {
	_ = d.slots.Acquire(context.Background()) // cannot fail
	defer d.slots.Release()
	w := compressors.Get().(*flate.Writer)
	defer compressors.Put(w)
	var out bytes.Buffer
	w.Reset(&out)
	_, _ = w.Write(piece) // a Buffer does not fail
	_ = w.Flush()
	return out.Bytes()
}

// compresses reports whether data from [conn.next] is to be compressed.
func (c *conn) compresses(data []byte) bool { return c.deflates && isLarge(data) }

// compressed replaces the large frame that is about to be written by its compressed copy, and
// returns what to write. It blocks, so only the socket's writer goroutine calls it.
func (c *conn) compressed(wire []byte) []byte {
	c.mu.Lock()
	c.deflating = true
	c.mu.Unlock()
	short := c.server.deflater.copyOf(wire)
	c.mu.Lock()
	defer c.mu.Unlock()
	c.deflating = false
	if short != nil {
		c.server.config.Budget.Hold(short)
		c.server.config.Budget.Drop(wire)
		c.current = short
	}
	return c.current
}
