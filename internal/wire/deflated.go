package wire

import (
	"bytes"
	"encoding/binary"
	"io"
	"strings"
	"sync"

	"github.com/klauspost/compress/flate"

	"github.com/weftsync/weft/internal/memory/pieces"
)

const (
	// FlushMark ends a flushed deflate stream. It is left off the end of a message.
	FlushMark = "\x00\x00\xff\xff"
	// compressedBit is RSV1 in the first byte of a frame.
	compressedBit = 0x40
	// A deflated frame begins with a stored block of headLen bytes, so that [Head] need not inflate it.
	storedHeaderLen, headLen = 5, 64
	// DeflatePiece is how much text [Deflater.Spill] collects.
	DeflatePiece = 128 << 10
)

type compressor struct {
	*flate.Writer
	out appender
}

type pieceBuffer [DeflatePiece + DeflatePiece/8]byte

type appender []byte

func (a *appender) Write(b []byte) (int, error) {
	*a = pieces.Append(*a, b)
	return len(b), nil
}

var (
	compressors = sync.Pool{New: func() any {
		w, _ := flate.NewWriter(nil, flate.BestSpeed) // the level is valid
		return &compressor{Writer: w}
	}}
	pieceBuffers = sync.Pool{New: func() any { return new(pieceBuffer) }}
)

// AppendDeflated compresses a piece of text by itself, and ends it with [FlushMark]. Such pieces can be joined end to end.
func AppendDeflated(b, piece []byte) []byte {
	c := compressors.Get().(*compressor)
	defer compressors.Put(c)
	c.out = b
	c.Reset(&c.out)
	_, _ = c.Write(piece) // an appender does not fail
	_ = c.Flush()
	b, c.out = c.out, nil
	return b
}

// IsDeflated reports whether a WebSocket frame is compressed.
func IsDeflated(frame []byte) bool { return frame[0]&compressedBit != 0 }

// Deflater makes a frame for sockets with permessage-deflate, without ever holding all of its text. The zero value is ready.
type Deflater struct {
	// These are borrowed, so that a board of ordinary size allocates only its frame.
	buffer, scratch *pieceBuffer
	out             []byte // begins in scratch
	size            int    // the expected length of the text
	textLen         int
}

// Begin is like the function [Begin].
func (d *Deflater) Begin(size int) []byte {
	d.buffer, d.size = pieceBuffers.Get().(*pieceBuffer), size
	return d.buffer[:maxHeaderLen]
}

// Spill compresses the text in b if that is long, and returns the buffer for the text that follows.
func (d *Deflater) Spill(b []byte) []byte {
	if len(b) < DeflatePiece {
		return b
	}
	text := b[maxHeaderLen:]
	d.textLen += len(text)
	if d.out == nil {
		d.scratch = pieceBuffers.Get().(*pieceBuffer)
		d.out = d.scratch[:maxHeaderLen]
		d.out = binary.LittleEndian.AppendUint16(binary.LittleEndian.AppendUint16(append(d.out, 0), headLen), ^uint16(headLen))
		d.out, text = append(d.out, text[:headLen]...), text[headLen:]
	}
	const nearlyFull = len(pieceBuffer{}) * 3 / 4
	before := len(d.out)
	if d.out = AppendDeflated(d.out, text); before <= nearlyFull && len(d.out) > nearlyFull {
		d.out = pieces.Grow(d.out, len(d.out)*(d.size/d.textLen)) // the rest will compress alike
	}
	return d.buffer[:maxHeaderLen]
}

// Seal is like the function [Seal]. A text that was never spilled stays uncompressed.
func (d *Deflater) Seal(b []byte) Frame {
	defer pieceBuffers.Put(d.buffer)
	text := b[maxHeaderLen:]
	if d.out == nil {
		return NewFrame(text)
	}
	defer pieceBuffers.Put(d.scratch)
	out := AppendDeflated(d.out, text)
	// The frame may wait for a slow socket, and only its length is counted.
	if &out[0] == &d.scratch[0] || cap(out) > len(out)+len(out)/2 {
		out = pieces.Append(pieces.Make(len(out)), out)
	}
	return SealPayload(out[:len(out)-len(FlushMark)], d.textLen+len(text))
}

// Payload returns a frame's bytes without its header, and the length of their text if they are deflated, or else 0.
func Payload(f Frame) (payload []byte, textLen int) {
	if f.IsZero() {
		return nil, 0
	}
	return f.buf[maxHeaderLen:], int(f.textLen)
}

// MinDeflatedLen is the length of the shortest deflated [Payload].
const MinDeflatedLen = storedHeaderLen + headLen

// SealPayload is [Seal] for a buffer with the results of [Payload].
func SealPayload(buf []byte, textLen int) Frame {
	f := Seal(buf)
	if f.textLen = uint32(textLen); textLen != 0 {
		AsSent(f)[0] |= compressedBit
	}
	return f
}

// inflated returns a deflated frame as a plain one.
func (f Frame) inflated() Frame {
	b := Begin(f.Len())[:maxHeaderLen+f.Len()]
	stream := io.MultiReader(bytes.NewReader(f.buf[maxHeaderLen:]), strings.NewReader(FlushMark))
	_, _ = io.ReadFull(flate.NewReader(stream), b[maxHeaderLen:]) // a Deflater made it
	return Seal(b)
}
