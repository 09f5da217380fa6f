package wsconn

import (
	"cmp"
	"strings"
	"sync"
	"sync/atomic"
	"time"
	"unicode/utf8"

	"github.com/gobwas/ws"

	"github.com/weftsync/weft/internal/driver"
	"github.com/weftsync/weft/internal/driver/pacing"
	"github.com/weftsync/weft/internal/engine"
	"github.com/weftsync/weft/internal/transport/rawtcp"
	"github.com/weftsync/weft/internal/wire"
	"github.com/weftsync/weft/room/protocol"
)

// conn is one WebSocket. It is the [room.Socket] of its session.
type conn struct {
	// fixed after construction
	server *Server
	client client
	net    rawtcp.Conn // fixed when the connection opens
	accountSet

	// owned by the reader
	in reader

	// read by the upkeep; times are nanoseconds since server start
	lastRead      atomic.Int64 // when data last arrived
	lastPing      atomic.Int64
	pongAwaitedAt int64        // since when the answer to a ping counts as late; owned by the upkeep; 0: none is awaited
	writeSince    atomic.Int64 // plus one; 0: no write is in progress
	grown         atomic.Bool  // the current reader goroutine has handled a message
	handling      atomic.Bool  // not reading: a message is being handled or waits for memory
	partial       atomic.Int64 // bytes received of an incomplete message
	written       atomic.Int64 // bytes

	// tasks are the writer, the gathering timer and the closer; the reader
	// waits for them before it ends.
	tasks sync.WaitGroup

	mu sync.Mutex
	outbox
	moves       *pacing.Waiting // nil unless the socket is slow; see slow.go
	current     []byte          // the large frame being written, or nil
	whenDrained chan struct{}   // see drained; created lazily
	leavesFor   engine.Cause    // cause to leave with once the socket closes; empty: another cause, or already left
	closing     bool            // the close frame is queued; nothing may follow it
	isDrained   bool
	abortReason uint8 // the closeReason passed to abort; 0: not aborted
	deflates    bool  // fixed: permessage-deflate is in use

	givenUp atomic.Bool // the rest of the incomplete message is discarded; it needs no lock, and is placed here to use struct padding
}

const retireTick = 100 * time.Millisecond

// Send queues a message and, under light load, writes it inline. That write does not block and is
// cheaper than waking a goroutine. If the queue would exceed its bound, Send closes the socket
// instead; the client reconnects and catches up with a diff.
func (c *conn) Send(f protocol.Frame) {
	if c.enqueue(f) {
		serve(flush{c, immediateSlot})
	}
}

// enqueue queues f and reports whether the caller should write.
func (c *conn) enqueue(f protocol.Frame) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.closing {
		return false
	}
	c.queueLocked(f) // a full queue closes the socket
	return !c.closing && c.gatherLocked(f.Soft())
}

// Close sends the queued frames and then the close frame. The connection ends when the peer replies
// or times out.
func (c *conn) Close(why protocol.Close) { c.closeWith(why, c.reasonOf(why)) }

// CloseGently implements [driver.ClosesGently].
func (c *conn) CloseGently(why protocol.Close) { c.closeGently(why, c.reasonOf(why)) }

func (c *conn) closeGently(why protocol.Close, reason closeReason) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if !c.closing {
		c.leavesFor = engine.CauseOf(why)
		c.closeLocked(why, reason)
	}
}

// reasonOf classifies a close requested by the room or by a cluster node, which drains its own
// sockets.
func (c *conn) reasonOf(why protocol.Close) closeReason {
	if why.Code == wire.CodeRestart && c.server.draining.Load() || why == driver.CloseDrained {
		return closedDrained
	}
	return closedByRoom
}

// closeLocked starts a server-initiated close. Unless leavesFor is set, the session leaves
// immediately, regardless of what happens to the socket.
func (c *conn) closeLocked(why protocol.Close, reason closeReason) {
	if c.closing {
		return
	}
	c.server.countClose(reason)
	if reason == closedSlow || reason == closedMemory {
		c.drop()
	}
	c.queueCloseLocked(ws.MustCompileFrame(ws.NewCloseFrame(ws.NewCloseFrameBody(ws.StatusCode(why.Code), sanitizeReason(why.Reason)))))
	gently := c.leavesFor != ""
	c.tasks.Go(func() {
		if !gently {
			c.client.leave(engine.CauseOf(why))
		}
		<-c.drained()
		if c.net.Conn == nil {
			return // abandoned
		}
		// Nothing follows the close frame. Half-close so that the peer does not wait for us; we may
		// no longer be parsing its reply.
		if half, ok := c.net.Conn.(interface{ CloseWrite() error }); ok {
			_ = half.CloseWrite()
		}
		_ = c.net.SetReadDeadline(time.Now().Add(c.server.config.closeTimeout))
	})
}

// sanitizeReason makes an application's close reason valid for a close frame.
func sanitizeReason(reason string) string {
	return wire.CutReason(strings.ToValidUTF8(reason, "\uFFFD"))
}

func (c *conn) queueCloseLocked(frame []byte) {
	c.closing = true
	c.control(frame)
	c.wakeLocked()
}

// drained returns a channel that is closed once the connection is closing and has nothing left to
// write. Most connections never need one.
func (c *conn) drained() <-chan struct{} {
	c.mu.Lock()
	defer c.mu.Unlock()
	switch {
	case c.isDrained:
		return closedChannel
	case c.whenDrained == nil:
		c.whenDrained = make(chan struct{})
	}
	return c.whenDrained
}

// drainedLocked notes that nothing is left to write.
func (c *conn) drainedLocked() {
	if !c.isDrained && c.whenDrained != nil {
		close(c.whenDrained)
	}
	c.isDrained = true
}

// open starts the writer if frames or a close are already pending.
func (c *conn) open() {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.writing, c.phase = false, phaseOf(c.client.target.room)
	if !c.empty() || c.closing {
		c.startLocked()
	}
}

// abandon tears down a connection that was never opened. Its session leaves.
func (c *conn) abandon() {
	c.mu.Lock()
	c.drop()
	c.closing, c.writing = true, false
	c.drainedLocked()
	c.mu.Unlock()
	c.server.mu.Lock()
	c.server.departLocked(&c.accountSet)
	c.server.mu.Unlock()
	c.client.leave(engine.CauseClosed)
	c.tasks.Wait()
}

// abort ends the connection without a close frame, which would not get through.
func (c *conn) abort(reason closeReason) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.drop()
	if !c.closing {
		c.closing = true
		c.abortReason = uint8(reason)
		c.server.countClose(reason)
	}
	_ = c.net.Close() // wakes the reader and the writer, if any
	c.wakeLocked()
}

func (c *conn) isClosing() bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.closing
}

// closeWith is like closeLocked but acquires c.mu.
func (c *conn) closeWith(why protocol.Close, reason closeReason) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.closeLocked(why, reason)
}

// echo replies to the peer's close frame with the same code, or with an error if the frame is
// invalid.
func (c *conn) echo(body []byte) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.closing {
		return // this is the reply to our close frame
	}
	code, reason := ws.ParseCloseFrameData(body)
	switch {
	case len(body) == 0:
	case !validCloseCode(code):
		c.closeLocked(protocol.Close{Code: wire.CodeProtocolError, Reason: "close code is not valid"}, closedBadFrame)
		return
	case !utf8.ValidString(reason):
		c.closeLocked(wire.CloseInvalidText, closedBadText)
		return
	default:
		body = ws.NewCloseFrameBody(code, "")
	}
	c.server.countClose(closedByPeer)
	c.queueCloseLocked(ws.MustCompileFrame(ws.NewCloseFrame(body)))
}

// validCloseCode reports whether a peer may send the code: either a registered code that is allowed
// on the wire, or a private one.
func validCloseCode(code ws.StatusCode) bool {
	switch code {
	case 1004, 1005, 1006:
		return false
	}
	return code >= 1000 && code <= 1014 || code >= 3000 && code <= 4999
}

// pong answers a ping.
func (c *conn) pong(body []byte) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.closing {
		return
	}
	// One pong answers all pings that arrive while it is queued.
	c.pendingPong = new(ws.MustCompileFrame(ws.NewPongFrame(body)))
	c.wakeLocked()
}

// read is the connection's read loop. It runs until the connection ends.
//
// Handling a message takes more stack than waiting for one, and a grown stack stays large. So once
// the socket is quiet, a new goroutine with a fresh stack takes over. This cuts the cost of an idle
// connection from 8 KB to 6 KB.
func (c *conn) read() {
	why := stillOpen
	for why == stillOpen {
		switch err := c.in.wait(c); err {
		case nil:
			why = c.server.handlers.frame(c)
			c.in.yield(c)
		case errIdle: //nolint:errorlint // wait does not wrap it
			c.in.shrink()
			c.grown.Store(false)
			c.server.tasks.Go(c.read)
			return
		default:
			why = closedGone
		}
	}
	if c.givenUp.Load() {
		c.in.giveUp(c)
	}
	c.in.release(c)
	c.end(why)
	c.server.untrack(c)
}

// interrupt makes the reader notice that the socket is quiet.
func (c *conn) interrupt() {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.closing {
		return // keep the close deadline
	}
	_ = c.net.SetReadDeadline(time.Now())
	if !c.writing && c.slot == 0 {
		c.queue = nil
	}
}

// abortCauses maps the reason a connection was aborted to the cause its session leaves with. Other
// reasons count as a plain close.
var abortCauses = [closeReasons]engine.Cause{closedStalled: engine.CauseTimeout, closedLate: engine.CauseTimeout, closedMemory: engine.CauseLimit}

// end tears down the connection.
func (c *conn) end(why closeReason) {
	c.mu.Lock()
	cause := cmp.Or(c.leavesFor, abortCauses[c.abortReason])
	c.mu.Unlock()
	c.client.leave(cause)
	if !c.isClosing() {
		c.abort(why) // the peer vanished without a close frame, so send none
	}
	<-c.drained()
	_ = c.net.Close()
	c.tasks.Wait()
}
