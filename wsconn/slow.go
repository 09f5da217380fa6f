package wsconn

import (
	"time"

	"github.com/weftsync/weft/internal/driver/pacing"
	"github.com/weftsync/weft/internal/wire"
	"github.com/weftsync/weft/room/protocol"
)

// While a write waits for a slow line, the other clients' cursor moves are merged, and join the queue when the write ends.
// So an edit does not wait behind positions that are out of date, and cursors alone never fill the queue.

// blockedAfter is how long a write may take before its socket counts as slow.
const blockedAfter = 20 * time.Millisecond

// queueLocked queues a frame, or merges it if the socket is slow.
func (c *conn) queueLocked(f protocol.Frame) {
	if c.moves == nil && c.isBlocked() {
		c.moves = new(pacing.Waiting)
	}
	if c.moves == nil {
		c.admitLocked(f)
		return
	}
	c.moves.Add(f, c.admitLocked)
}

func (c *conn) isBlocked() bool {
	since := c.writeSince.Load()
	return since != 0 && time.Duration(c.server.now()-since) > blockedAfter
}

// queueMovesLocked ends the merging once the queue fits in one write.
func (c *conn) queueMovesLocked() {
	if moves := c.moves; moves != nil && c.queued+c.large <= batchBytes {
		c.moves = nil
		moves.Flush(c.admitLocked)
	}
}

// admitLocked queues a frame, or closes the socket if its queue is full.
func (c *conn) admitLocked(f protocol.Frame) {
	switch framed := wire.AsSent(f); { // only a session with [driver.DeflatingMark] gets a deflated frame
	case c.closing:
	case !c.admit(framed, c.server.config.MaxQueueBytes):
		c.closeLocked(wire.CloseSlowConsumer, closedSlow)
	case isLarge(framed):
		c.server.config.env.Memory.Hold(framed)
	}
}
