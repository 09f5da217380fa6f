package room

import (
	"context"
	"sync"
	"time"

	"github.com/weftsync/weft/internal/driver"
	"github.com/weftsync/weft/internal/flow"
)

// callbacks runs a room's callbacks on a goroutine of their own. The caller that triggers one waits for it, within a
// time budget. So quick callbacks have finished when a call returns, and slow callbacks block no client.
type callbacks struct {
	driver.Callbacks

	mu       sync.Mutex
	running  bool
	nextWait time.Time // callers have waited their share until then
}

const (
	// Callers wait for a room's callbacks for 1/waitShare of the time, and at most for maxCallbackWait at once.
	waitShare       = 20
	maxCallbackWait = 250 * time.Millisecond
	// stuckAfter is how long a stop waits for a single callback, which may itself be waiting for the stop.
	stuckAfter = 5 * time.Second
)

// start runs the pending callbacks. The caller does not hold the room's lock.
func (c *callbacks) start(r *Room) {
	if c.Pending() == 0 {
		return
	}
	c.mu.Lock()
	if c.running {
		c.mu.Unlock()
		return
	}
	c.running = true
	began := time.Now()
	debt := max(0, c.nextWait.Sub(began))
	c.mu.Unlock()

	done := make(chan struct{})
	r.manager.calling.Store(c, nil)
	go func() {
		defer close(done)
		c.run(r)
	}()
	flow.Sleep(context.Background(), maxCallbackWait-debt/waitShare, done)
	c.mu.Lock()
	defer c.mu.Unlock()
	c.nextWait = began.Add(debt + waitShare*time.Since(began))
}

func (c *callbacks) run(r *Room) {
	for more := true; more; {
		c.Run(r.config.Logger)
		c.mu.Lock()
		more = c.Pending() > 0
		if !more {
			c.running = false
			r.manager.calling.Delete(c)
		}
		c.mu.Unlock()
	}
}

// awaitCallbacks returns when the callbacks of all rooms have run, none has returned for stuckAfter, or ctx ends. The
// rooms are closed, so no callback is added.
func (m *Manager) awaitCallbacks(ctx context.Context) {
	last, since := 0, time.Now()
	for {
		left := 0
		for c := range m.calling.Range {
			left += 1 + c.(*callbacks).Pending()
		}
		if left == 0 {
			return
		}
		if left != last {
			last, since = left, time.Now()
		}
		if time.Since(since) >= stuckAfter || !flow.Sleep(ctx, time.Millisecond, nil) {
			m.config.Logger.Warn("the rooms are closed, but some of their callbacks have not returned yet", "count", left)
			return
		}
	}
}
