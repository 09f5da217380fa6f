package wire

import (
	"cmp"
	"encoding/binary"

	"github.com/weftsync/weft/internal/memory/pieces"
)

// maxHeaderLen is the longest header of an unmasked WebSocket frame.
const maxHeaderLen = 10

// Frame is one server message, encoded once for all recipients: the header of an unmasked,
// unfragmented WebSocket text frame, followed by the JSON text. Frames are immutable and may be
// shared. The zero Frame means no message.
type Frame struct {
	buf  []byte // maxHeaderLen bytes that end in the header, then the payload
	soft bool
	// textLen is 0 unless the payload is deflated; see [Deflater]. Only sockets that can send it so get such a frame.
	textLen uint32
}

func (f Frame) plain() Frame {
	if f.textLen != 0 {
		return f.inflated()
	}
	return f
}

// Text is the JSON text. The caller must not change it.
func (f Frame) Text() []byte { return f.plain().buf[maxHeaderLen:] }

// Wire is the whole WebSocket frame. The caller must not change it.
func (f Frame) Wire() []byte { return AsSent(f.plain()) }

// AsSent is [Frame.Wire], but leaves a deflated frame as it is.
func AsSent(f Frame) []byte { return f.buf[maxHeaderLen-headerLen(len(f.buf)-maxHeaderLen):] }

// Head is [Frame.Text], but has only the first members of a deflated frame.
func Head(f Frame) []byte {
	if f.textLen != 0 {
		return f.buf[maxHeaderLen+storedHeaderLen:][:headLen]
	}
	return f.buf[maxHeaderLen:]
}

// Len is the length of the text in bytes.
func (f Frame) Len() int { return cmp.Or(int(f.textLen), max(0, len(f.buf)-maxHeaderLen)) }

// Soft reports whether the message carries only presence, or acknowledges a patch without edits. A
// cursor move may wait a little longer than an edit.
func (f Frame) Soft() bool { return f.soft }

// AsSoft returns f marked as presence-only.
func (f Frame) AsSoft() Frame { return Frame{f.buf, true, f.textLen} }

// IsZero reports whether f is the zero Frame.
func (f Frame) IsZero() bool { return f.buf == nil }

// NewFrame frames a copy of text.
func NewFrame(text []byte) Frame {
	return Seal(pieces.Append(Begin(len(text)), text))
}

// Begin returns a buffer to which the text of a frame can be appended; size is
// a hint. [Seal] makes the frame.
func Begin(size int) []byte {
	return pieces.Make(maxHeaderLen + size)[:maxHeaderLen]
}

// Seal turns a buffer from [Begin] into a frame. It takes ownership of buf.
func Seal(buf []byte) Frame {
	const finalText = 0x81 // FIN, opcode 1
	n := len(buf) - maxHeaderLen
	head := buf[maxHeaderLen-headerLen(n) : maxHeaderLen]
	head[0] = finalText
	switch len(head) {
	case 2:
		head[1] = byte(n)
	case 4:
		head[1] = 126
		binary.BigEndian.PutUint16(head[2:], uint16(n))
	default:
		head[1] = 127
		binary.BigEndian.PutUint64(head[2:], uint64(n))
	}
	return Frame{buf: buf}
}

func headerLen(n int) int {
	switch {
	case n < 126:
		return 2
	case n < 1<<16:
		return 4
	default:
		return maxHeaderLen
	}
}
