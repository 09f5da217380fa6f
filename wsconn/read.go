package wsconn

import (
	"bytes"
	"errors"
	"math/bits"
	"os"
	"runtime"
	"sync"
	"time"
	"unicode/utf8"

	"github.com/gobwas/ws"

	"github.com/weftsync/weft/internal/memory/budget"
	"github.com/weftsync/weft/internal/memory/pieces"
	"github.com/weftsync/weft/internal/wire"
	"github.com/weftsync/weft/room/protocol"
)

// reader reads frames from a socket. While the socket is quiet it holds only a small buffer.
type reader struct {
	buf        []byte // buf[start:end] has been read but not consumed
	start, end int

	message    *[]byte       // the incomplete message, or nil
	claim      *budget.Grant // the message's memory, if it is large
	fragmented bool          // more frames of the message will follow
	deflated   bool          // the message is compressed
	busy       int64         // nanoseconds spent on messages since the last yield
	handled    int64         // when the last message was done, in nanoseconds since server start
}

const (
	idleBuffer = 128
	busyBuffer = 2 << 10 // for sockets whose messages exceed idleBuffer
	// Message buffers are pooled in sizes that double from smallMessage to maxPooledMessage.
	sizeClasses      = 5
	maxPooledMessage = smallMessage << (sizeClasses - 1)
)

var (
	// messages has a pool per size, so that a short message cannot hold a large, unclaimed buffer.
	messages [sizeClasses]sync.Pool
	headers  = sync.Pool{New: func() any { return new(headerReader) }}
)

// sizeClass returns the index of the smallest pooled size that holds n bytes.
func sizeClass(n int) int { return bits.Len(uint(n-1) / smallMessage) }

// getMessage returns an empty buffer. size must be a pooled size or exceed maxPooledMessage.
func getMessage(size int) *[]byte {
	if size <= maxPooledMessage {
		if b, ok := messages[sizeClass(size)].Get().(*[]byte); ok {
			return b
		}
	}
	b := pieces.Make(size)[:0:size]
	return &b
}

func putMessage(b *[]byte) {
	if cap(*b) <= maxPooledMessage {
		*b = (*b)[:0]
		messages[sizeClass(cap(*b))].Put(b)
	}
}

// shrink shrinks the buffer of a socket that has gone quiet.
func (r *reader) shrink() {
	if len(r.buf) > idleBuffer {
		r.buf = make([]byte, idleBuffer)
	}
	r.start, r.end = 0, 0
}

// newReader returns a reader that starts with the bytes already read.
func newReader(early []byte) reader {
	r := reader{buf: make([]byte, max(idleBuffer, len(early)))}
	r.end = copy(r.buf, early)
	return r
}

// wait blocks until there is data to read. It uses as little stack as possible, because idle
// connections spend their time here.
func (r *reader) wait(c *conn) error {
	for r.start == r.end {
		n, err := c.readSome(r.buf)
		r.start, r.end = 0, n
		if err != nil && (err != errIdle || r.message == nil) { //nolint:errorlint // readSome does not wrap it, and a stack may not grow here
			return err
		}
	}
	return nil
}

// frame reads one frame and handles the message it completes, if any. It returns the reason to end
// the connection, or stillOpen.
func (r *reader) frame(c *conn) closeReason {
	h, err := r.readHeader(c)
	if errors.Is(err, ws.ErrHeaderLengthMSB) {
		return r.refuse(c, protocol.Close{Code: wire.CodeProtocolError, Reason: err.Error()}, closedBadFrame)
	}
	if err != nil {
		return closedGone
	}
	state := ws.StateServerSide
	if r.fragmented {
		state |= ws.StateFragmented
	}
	if h.OpCode == ws.OpText || h.OpCode == ws.OpBinary {
		if r.deflated = c.deflates && h.Rsv == compressedBit; r.deflated {
			h.Rsv = 0 // anywhere else it is an error
		}
	}
	if err := ws.CheckHeader(h, state); err != nil {
		return r.refuse(c, protocol.Close{Code: wire.CodeProtocolError, Reason: wire.CutReason(err.Error())}, closedBadFrame)
	}
	if h.OpCode.IsControl() {
		if c.overRateLimit(h.Length) {
			return r.refuse(c, closeLimited, closedLimited)
		}
		return r.control(c, h)
	}
	if h.OpCode == ws.OpBinary {
		return r.refuse(c, wire.CloseBinary, closedBinary)
	}
	limit := c.server.config.MaxMessageBytes
	if r.deflated {
		limit = maxDeflatedLen(limit)
	}
	if h.Length > int64(limit-r.messageLen()) { // a sum might overflow
		return r.refuse(c, wire.CloseTooBig, closedTooBig)
	}
	if c.overRateLimit(h.Length) {
		return r.refuse(c, closeLimited, closedLimited)
	}
	text, err := r.readData(c, h)
	if err != nil {
		return closedGone
	}
	r.fragmented = !h.Fin
	if r.fragmented {
		return stillOpen
	}
	if r.deflated {
		var why closeReason
		if text, why = r.inflate(c, text); why != stillOpen {
			return why
		}
	}
	if !utf8.Valid(text) {
		return r.refuse(c, wire.CloseInvalidText, closedBadText)
	}
	c.server.metrics.received.Inc()
	c.handling.Store(true)
	turn, ok := c.reserveHandling(text)
	if ok {
		c.client.receive(text)
	}
	turn.Release()
	c.handling.Store(false)
	r.release(c)
	c.grown.Store(true)
	return stillOpen
}

// timeSlice is how long a reader handles messages before it yields.
const timeSlice = int64(200 * time.Microsecond)

// yield lets other sockets run once this one has kept a CPU busy for a while. Go preempts only
// after ten milliseconds, so a few hundred sockets that always have input would stall all others
// for seconds.
func (r *reader) yield(c *conn) {
	now, began := c.server.now(), max(c.lastRead.Load(), r.handled)
	if began-r.handled > timeSlice { // others ran while it waited for input
		r.busy = 0
	}
	r.busy += now - began
	r.handled = now
	if r.busy > timeSlice {
		runtime.Gosched()
		r.busy, r.handled = 0, c.server.now()
	}
}

func (r *reader) control(c *conn, h ws.Header) closeReason {
	body, err := r.payload(c, int(h.Length))
	if err != nil {
		return closedGone
	}
	ws.Cipher(body, h.Mask, 0)
	switch h.OpCode {
	case ws.OpPing:
		c.pong(body)
	case ws.OpClose:
		c.echo(body)
		return closedByPeer
	}
	return stillOpen
}

// refuse closes the connection because of bad input, then discards further input until the peer
// closes too. Closing a socket with unread bytes would make the kernel drop the close frame.
func (r *reader) refuse(c *conn, why protocol.Close, reason closeReason) closeReason {
	c.client.settle()
	c.closeWith(why, reason)
	r.release(c)
	r.discardInput(c)
	return reason
}

// discardInput discards input until the connection ends. It reads in large chunks, but at a limited
// rate.
func (r *reader) discardInput(c *conn) {
	buffer := buffers.Get().(*[]byte)
	defer buffers.Put(buffer)
	for {
		n, err := c.net.Read((*buffer)[:batchBytes])
		if err != nil {
			return
		}
		time.Sleep(min(c.server.discardLimiter.ReserveN(time.Now(), n).Delay(), c.server.config.closeTimeout))
	}
}

func (r *reader) messageLen() int {
	if r.message == nil {
		return 0
	}
	return len(*r.message)
}

// release frees the message's buffer.
func (r *reader) release(c *conn) {
	if r.message == nil {
		return
	}
	c.partial.Store(0)
	r.claim.Release()
	r.claim = nil
	putMessage(r.message)
	r.message = nil
}

// readHeader reads the next frame's header.
func (r *reader) readHeader(c *conn) (ws.Header, error) {
	if err := r.need(c, 2); err != nil {
		return ws.Header{}, err
	}
	size := 2
	switch second := r.buf[r.start+1]; second & 0x7f {
	case 126:
		size += 2
	case 127:
		size += 8
	}
	if r.buf[r.start+1]&0x80 != 0 {
		size += 4
	}
	if err := r.need(c, size); err != nil {
		return ws.Header{}, err
	}
	h := headers.Get().(*headerReader)
	defer headers.Put(h)
	h.Reset(r.buf[r.start : r.start+size])
	r.start += size
	return ws.ReadHeaderBuffer(&h.Reader, h.scratch[:])
}

// headerReader is what the library needs to read a header.
type headerReader struct {
	bytes.Reader
	scratch [ws.MaxHeaderSize]byte
}

// need waits until n bytes are buffered. They must fit in the buffer.
func (r *reader) need(c *conn, n int) error {
	for r.end-r.start < n {
		if r.start > 0 && len(r.buf)-r.start < n {
			r.end = copy(r.buf, r.buf[r.start:r.end])
			r.start = 0
		}
		if r.start == r.end {
			r.start, r.end = 0, 0
		}
		got, err := c.readSome(r.buf[r.end:])
		r.end += got
		if err != nil && err != errIdle { //nolint:errorlint // readSome does not wrap it
			return err
		}
	}
	return nil
}

// payload returns the next n bytes. They must fit in the buffer.
func (r *reader) payload(c *conn, n int) ([]byte, error) {
	if err := r.need(c, n); err != nil {
		return nil, err
	}
	body := r.buf[r.start : r.start+n]
	r.start += n
	return body, nil
}

// readData reads a data frame's payload and returns the message so far. A single-frame message that
// fits in the buffer is not copied.
func (r *reader) readData(c *conn, h ws.Header) ([]byte, error) {
	n := int(h.Length)
	if n > len(r.buf) && n <= busyBuffer {
		grown := make([]byte, busyBuffer)
		r.end = copy(grown, r.buf[r.start:r.end])
		r.start, r.buf = 0, grown
	}
	if n <= len(r.buf) && h.Fin && !r.fragmented {
		body, err := r.payload(c, n)
		if err == nil {
			ws.Cipher(body, h.Mask, 0)
		}
		return body, err
	}
	if r.message == nil {
		r.message = getMessage(smallMessage)
	}
	message := *r.message
	begin := len(message)
	for rest := n; rest > 0; {
		if len(message) == cap(message) {
			// Grow with the bytes received, not the announced length. Grow by more than this frame
			// needs if it is one of many small fragments.
			more := len(message)
			if h.Fin {
				more = min(more, rest)
			}
			if !r.grow(c, message, more) {
				return nil, errGivenUp
			}
			message = *r.message
		}
		into := message[len(message):min(cap(message), len(message)+rest)]
		got := copy(into, r.buf[r.start:r.end])
		r.start += got
		var err error
		if got == 0 {
			got, err = c.readSome(into)
		}
		message = message[:len(message)+got]
		c.partial.Store(int64(len(message)))
		rest -= got
		if err != nil && err != errIdle { //nolint:errorlint // readSome does not wrap it
			*r.message = message
			return nil, err
		}
		if c.givenUp.Load() {
			return nil, errGivenUp
		}
	}
	ws.Cipher(message[begin:], h.Mask, 0)
	*r.message = message
	c.partial.Store(int64(max(1, len(message))))
	return message, nil
}

// grow moves the message to a buffer with space for more bytes, once the budget allows it. It
// returns false if the connection ends first.
func (r *reader) grow(c *conn, message []byte, more int) bool {
	size := len(message) + more
	if size <= maxPooledMessage {
		size = smallMessage << sizeClass(size)
	}
	if !r.reserve(c, size) {
		return false
	}
	grown := getMessage(size)
	*grown = pieces.Append(*grown, message)
	putMessage(r.message)
	r.message = grown
	return true
}

// errGivenUp aborts reading a message that the upkeep has given up on.
var errGivenUp = errors.New("the message was abandoned")

// errIdle interrupts a read of a socket that has been quiet.
var errIdle = errors.New("the socket is quiet")

// readSome reads the available bytes, blocking if there are none. It returns bytes or an error,
// never both.
func (c *conn) readSome(b []byte) (int, error) {
	n, err := c.net.Read(b)
	if n > 0 {
		c.lastRead.Store(c.server.now())
		c.server.metrics.receivedBytes.Add(float64(n))
		return n, nil
	}
	if err != nil && errors.Is(err, os.ErrDeadlineExceeded) {
		c.mu.Lock()
		defer c.mu.Unlock()
		if !c.closing {
			_ = c.net.SetReadDeadline(time.Time{})
			return 0, errIdle
		}
	}
	return 0, err
}
