package driver

import (
	"time"

	"github.com/weftsync/weft/internal/wire"
)

// Counts coalesces client count messages while many clients join or leave, since clients only
// display the latest count. The code that delivers a room's messages keeps one per room. The zero
// value is ready to use.
type Counts struct {
	next    time.Time  // earliest time to send the next count
	waiting wire.Frame // the pending count; zero if none
}

const (
	// throttleThreshold is the number of clients at which counts become rate-limited.
	throttleThreshold = 64
	// delayPerRecipient is the delay before the next count, per recipient. It limits a room to 20,000 count messages a
	// second.
	delayPerRecipient = 50 * time.Microsecond
)

// Hold reports whether f, a broadcast to the given number of clients, is a count that should be
// deferred. If d is not 0, the caller must call [Counts.Take] after d.
func (c *Counts) Hold(f wire.Frame, clients int, now time.Time) (d time.Duration, held bool) {
	switch {
	case !f.IsClientCount():
		return 0, false
	case clients >= throttleThreshold && !c.waiting.IsZero():
		c.waiting = f
		return 0, true
	case clients >= throttleThreshold && now.Before(c.next):
		c.waiting = f
		return c.next.Sub(now), true
	}
	c.waiting = wire.Frame{} // superseded by f
	c.next = now.Add(time.Duration(clients) * delayPerRecipient)
	return 0, false
}

// Take returns the deferred count, or the zero Frame if a newer one has since been sent.
func (c *Counts) Take(clients int, now time.Time) wire.Frame {
	f := c.waiting
	c.waiting = wire.Frame{}
	if !f.IsZero() {
		c.next = now.Add(time.Duration(clients) * delayPerRecipient)
	}
	return f
}
