package wsconn

import (
	"time"

	"github.com/weftsync/weft/internal/driver"
	"github.com/weftsync/weft/room/protocol"
)

// Acks may wait a moment for the write-ahead log. A close that does not come from the room lets them go first, or the client
// would send those edits again, over later work.

// settle has the room pass those acks on. It waits for the room, so only the client's own goroutines call it.
func (c *client) settle() {
	if s, ok := c.inRoom().(driver.Settles); ok {
		s.Settle()
	}
}

// ending says how a socket that is about to be closed treats further messages.
type ending uint8

const (
	notEnding  ending = iota
	endsGently        // it passes them on; see [driver.ClosesGently]
	endsAtOnce        // it drops them
)

// maxSettling outlasts the wait for a disk that has just stalled.
const maxSettling = 250 * time.Millisecond

// closeSettled closes the socket after its acks, without waiting for that.
func (c *client) closeSettled(why protocol.Close) {
	c.afterSettling(endsAtOnce, func() { c.greeting.Close(why) })
}

// afterSettling calls closeSocket once the room has passed on the acks, or has been busy for too long. The first close wins.
func (c *client) afterSettling(how ending, closeSocket func()) {
	c.mu.Lock()
	_, settles := c.session.(driver.Settles)
	waits := settles && !c.closed
	if waits && c.ending == notEnding {
		c.ending = how
		settled := make(chan struct{})
		c.tasks.Go(func() {
			defer close(settled)
			c.settle()
		})
		c.tasks.Go(func() {
			select {
			case <-settled:
			case <-time.After(maxSettling):
			}
			closeSocket()
		})
	}
	c.mu.Unlock()
	if !waits {
		closeSocket()
	}
}
