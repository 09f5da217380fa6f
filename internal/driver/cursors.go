package driver

import (
	"sync"
	"time"

	"github.com/weftsync/weft/internal/wire"
)

// Cursors counts the sessions of a room whose presence has changed just now. The code that delivers a room's messages
// keeps one per room, and package pacing uses it to throttle a crowded room. The zero value is ready. It is safe for
// concurrent use.
type Cursors struct {
	mu     sync.Mutex
	ends   time.Time           // of the current window
	moving map[string]struct{} // the sessions that have moved in it
	before int                 // their number in the window before
}

// cursorWindow is longer than the slowest pace, so that slowing a crowd does not make it look smaller.
const cursorWindow = 500 * time.Millisecond

// Note takes a broadcast, and the session that has caused it.
func (c *Cursors) Note(session string, f wire.Frame) {
	if session == "" || !f.HasPresence() {
		return
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	c.advanceLocked()
	if c.moving == nil {
		c.moving = map[string]struct{}{}
	}
	c.moving[session] = struct{}{}
}

// Moving returns the number of moving cursors.
func (c *Cursors) Moving() int {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.advanceLocked()
	return max(c.before, len(c.moving))
}

func (c *Cursors) advanceLocked() {
	over := time.Since(c.ends)
	if over < 0 {
		return
	}
	c.before = 0
	if over < cursorWindow {
		c.before = len(c.moving)
	}
	clear(c.moving)
	c.ends = time.Now().Add(cursorWindow)
}
