package wsconn

import (
	"bytes"
	"context"
	"runtime"
	"slices"
	"sync"
	"weak"

	"github.com/gobwas/ws"

	"github.com/weftsync/weft/internal/flow"
	"github.com/weftsync/weft/internal/memory/budget"
	"github.com/weftsync/weft/internal/memory/pieces"
	"github.com/weftsync/weft/internal/wire"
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
	once  sync.Once
	frame []byte // nil if it would not be shorter
}

const (
	// deflatePiece is how much text is compressed per slot.
	deflatePiece = 256 << 10
	// compressedBit is RSV1 in [ws.Header.Rsv].
	compressedBit = 4
)

// copyOf returns the compressed copy of a text frame, or nil if compressing gains nothing. It
// blocks until the copy exists.
func (d *deflater) copyOf(frame []byte) []byte {
	key := weak.Make(&frame[0])
	entry, known := d.copies.LoadOrStore(key, new(deflated))
	if !known {
		runtime.AddCleanup(&frame[0], d.copies.Delete, any(key))
	}
	made := entry.(*deflated)
	made.once.Do(func() { made.frame = d.compress(frame) })
	return made.frame
}

func (d *deflater) compress(frame []byte) []byte {
	h, _ := ws.ReadHeader(bytes.NewReader(frame)) // the server made it
	var parts [][]byte
	size := -len(wire.FlushMark)
	for piece := range slices.Chunk(frame[len(frame)-int(h.Length):], deflatePiece) {
		part := d.compressWithSlot(piece)
		d.budget.Hold(part)
		defer d.budget.Drop(part)
		parts, size = append(parts, part), size+len(part)
	}
	if int64(size) >= h.Length {
		return nil
	}
	h.Rsv, h.Length = compressedBit, int64(size)
	head := bytes.NewBuffer(pieces.Make(ws.MaxHeaderSize + size + len(wire.FlushMark))[:0])
	_ = ws.WriteHeader(head, h) // a Buffer does not fail
	out := head.Bytes()
	for _, part := range parts {
		out = append(out, part...)
	}
	return out[:len(out)-len(wire.FlushMark)]
}

// compressWithSlot compresses a piece by itself, so that no compressor is held between pieces.
func (d *deflater) compressWithSlot(piece []byte) []byte {
	_ = d.slots.Acquire(context.Background()) // cannot fail
	defer d.slots.Release()
	return wire.AppendDeflated(make([]byte, 0, len(piece)/8), piece)
}

// compresses reports whether data from [conn.next] is to be compressed.
func (c *conn) compresses(data []byte) bool {
	return c.deflates && isLarge(data) && !wire.IsDeflated(data)
}

// compressed replaces the large frame that is about to be written by its compressed copy, and
// returns what to write. It blocks, so only the socket's writer goroutine calls it.
func (c *conn) compressed(frame []byte) []byte {
	c.mu.Lock()
	c.deflating = true
	c.mu.Unlock()
	short := c.server.deflater.copyOf(frame)
	c.mu.Lock()
	defer c.mu.Unlock()
	c.deflating = false
	if short != nil {
		c.server.config.env.Memory.Hold(short)
		c.server.config.env.Memory.Drop(frame)
		c.current = short
	}
	return c.current
}
