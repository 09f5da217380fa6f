package wsconn

import (
	"bufio"
	"errors"
	"io"
	"math"
	"sync"
	"time"

	"github.com/klauspost/compress/flate"

	"github.com/weftsync/weft/internal/wire"
	"github.com/weftsync/weft/room/protocol"
)

const (
	// inflateTail follows a message's data: the mark that the sender left off, and a final block.
	inflateTail = wire.FlushMark + "\x01" + wire.FlushMark
	// inflateWindow is how far back compressed data can refer.
	inflateWindow = 32 << 10
	// inflaterBytes is roughly the memory of an inflater.
	inflaterBytes = 96 << 10
	// Empty blocks take time and yield nothing. So the data may at no point be longer than twice its
	// text plus idleInput, which covers text that the decompressor has not handed over yet, nor have
	// more than maxFinalBlocks final blocks, each of which restarts the decompressor.
	idleInput      = 128 << 10
	maxFinalBlocks = 1024
	// inflateTimeout bounds one pass over a message.
	inflateTimeout = 10 * time.Second
)

var (
	closeBadDeflate     = protocol.Close{Code: wire.CloseInvalidText.Code, Reason: "compressed message is not valid"}
	closePadded         = protocol.Close{Code: wire.CodeTooBig, Reason: "compressed message has too many empty or final blocks"}
	closeInflateTimeout = protocol.Close{Code: wire.CodeTooBig, Reason: "compressed message takes too long to inflate"}

	errTooLong        = errors.New("the text is too long")
	errRate           = errors.New("the text exceeds a rate limit")
	errPadded         = errors.New("too many empty or final blocks")
	errInflateTimeout = errors.New("inflating takes too long")
)

// maxDeflatedLen returns how long the data of a compressed message may be. Text that does not
// compress grows a little.
func maxDeflatedLen(limit int) int { return limit + min(limit/8+64, math.MaxInt-limit) }

// inflate returns the text of a compressed message, which becomes the reader's message. If it
// returns a reason other than stillOpen, the connection ends.
func (r *reader) inflate(c *conn, data []byte) ([]byte, closeReason) {
	c.handling.Store(true)
	size, err := r.expand(c, data)
	c.handling.Store(false)
	switch {
	case err == nil:
		return (*r.message)[:size], stillOpen
	case errors.Is(err, errGivenUp):
		return nil, closedGone
	case errors.Is(err, errRate):
		return nil, r.refuse(c, closeLimited, closedLimited)
	case errors.Is(err, errTooLong):
		return nil, r.refuse(c, wire.CloseTooBig, closedTooBig)
	case errors.Is(err, errPadded):
		return nil, r.refuse(c, closePadded, closedTooBig)
	case errors.Is(err, errInflateTimeout):
		return nil, r.refuse(c, closeInflateTimeout, closedTooBig)
	default:
		return nil, r.refuse(c, closeBadDeflate, closedBadFrame)
	}
}

// expand inflates data into a new message buffer and returns the text's length. Text that does not
// fit a small buffer is measured first and then inflated again, so a bomb is given no memory, and
// other text only once the budget allows it.
func (r *reader) expand(c *conn, data []byte) (int, error) {
	if r.message != nil {
		defer putMessage(r.message) // it holds data
	}
	r.message = getMessage(smallMessage)
	size, err := r.inflateInto(c, data, false)
	if err == nil && size > smallMessage {
		if !r.claimMore(c, inflaterBytes) {
			return 0, errGivenUp
		}
		size, err = r.inflateInto(c, data, true)
	}
	if err != nil {
		return 0, err
	}
	if size > len(data) && c.server.exceeds(&c.accountSet, 0, int64(size-len(data)), c.server.now()) {
		return 0, errRate
	}
	if size <= smallMessage {
		return size, nil
	}
	room := size
	if size <= maxPooledMessage {
		room = smallMessage << sizeClass(size)
	}
	if !r.claimMore(c, room) {
		return 0, errGivenUp
	}
	putMessage(r.message)
	r.message = getMessage(room)
	return r.inflateInto(c, data, false)
}

// inflater is a decompressor and the source of its input. It serves one message at a time.
type inflater struct {
	flate io.Reader
	input *bufio.Reader // reads from the inflater
	spill []byte        // for text that is only measured

	conn     *conn
	data     []byte // not yet read
	tail     string // likewise
	in, out  int    // bytes so far
	deadline int64  // in nanoseconds since server start; 0: not set yet
}

var inflaters = sync.Pool{New: func() any {
	z := &inflater{spill: make([]byte, inflateWindow)}
	z.input = bufio.NewReader(z)
	z.flate = flate.NewReader(z.input)
	return z
}}

// inflateInto inflates data into the message's buffer and returns the text's length. If the text
// does not fit, it returns some greater length, or with measure set the exact one.
func (r *reader) inflateInto(c *conn, data []byte, measure bool) (int, error) {
	z := inflaters.Get().(*inflater)
	z.conn, z.data, z.tail, z.in, z.out, z.deadline = c, data, inflateTail, 0, 0, 0
	z.input.Reset(z)
	defer func() {
		z.conn, z.data = nil, nil
		inflaters.Put(z)
	}()
	text := (*r.message)[:cap(*r.message)]
	// More blocks may follow a final one. The tail is left over if the sender ended with one.
	for finals := 0; z.unread() != 0 && z.unread() != len(inflateTail); finals++ {
		if finals > maxFinalBlocks {
			return 0, errPadded
		}
		window := z.spill // for measuring, any bytes will do
		if z.out <= len(text) {
			window = text[:z.out]
		}
		err := z.flate.(flate.Resetter).Reset(z.input, window[len(window)-min(z.out, inflateWindow):])
		for err == nil {
			into := z.spill
			if z.out < len(text) {
				into = text[z.out:]
			}
			var n int
			n, err = z.flate.Read(into)
			switch z.out += n; {
			case z.out > c.server.config.MaxMessageBytes:
				return 0, errTooLong
			case z.out > len(text) && !measure:
				return z.out, nil
			case z.out > smallMessage && err == nil:
				err = z.pause()
			}
		}
		if !errors.Is(err, io.EOF) {
			return 0, err
		}
	}
	return z.out, nil
}

// unread returns how much input the decompressor has not used.
func (z *inflater) unread() int { return z.input.Buffered() + len(z.data) + len(z.tail) }

// Read hands the decompressor its input.
func (z *inflater) Read(b []byte) (int, error) {
	if len(z.data)+len(z.tail) == 0 {
		return 0, io.ErrUnexpectedEOF
	}
	if (z.in-idleInput)/2 > z.out {
		return 0, errPadded
	}
	if z.in > 0 {
		if err := z.pause(); err != nil {
			return 0, err
		}
	}
	n := copy(b, z.data)
	m := copy(b[n:], z.tail)
	z.data, z.tail, z.in = z.data[n:], z.tail[m:], z.in+n
	return n + m, nil
}

// pause lets other sockets run during a long message, and ends one that takes too long.
func (z *inflater) pause() error {
	c := z.conn
	c.in.yield(c)
	if z.deadline == 0 {
		z.deadline = c.in.handled + int64(inflateTimeout)
	}
	if c.in.handled > z.deadline {
		return errInflateTimeout
	}
	return nil
}
