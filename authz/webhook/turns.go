package webhook

import (
	"context"
	"net"
	"sync"

	"github.com/weftsync/weft/authz"
)

// turns shares a fixed number of slots fairly. Existing sessions have priority over new ones, but
// each class leaves an eighth of the slots free for the other. Within a class, addresses are served
// round-robin, however many waiters each has. So a flood of either kind starves no one.
type turns struct {
	slots int // fixed

	mu                 sync.Mutex
	renewals, arrivals crowd
}

// crowd holds one class's waiters and its count of slots in use.
type crowd struct {
	taken   int
	waiting map[string][]*turn // by address; no list is empty
	order   []string           // addresses in round-robin order
}

// turn is one waiter.
type turn struct {
	come chan struct{} // closed when it gets a slot
	over bool          // the waiter gave up; guarded by turns.mu
}

func newTurns(slots int) *turns {
	return &turns{slots: slots, renewals: crowd{waiting: map[string][]*turn{}}, arrivals: crowd{waiting: map[string][]*turn{}}}
}

func (t *turns) of(info authz.Info) *crowd {
	if info.Refresh {
		return &t.renewals
	}
	return &t.arrivals
}

// take waits for a slot, which the caller releases with pass. Any error is the context's.
func (t *turns) take(ctx context.Context, info authz.Info) error {
	if err := ctx.Err(); err != nil {
		return err
	}
	w := &turn{come: make(chan struct{})}
	t.mu.Lock()
	t.of(info).join(addressOf(info), w)
	t.shareLocked()
	t.mu.Unlock()
	select {
	case <-w.come:
		return nil
	case <-ctx.Done():
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	select {
	case <-w.come: // got a slot just as ctx ended
		t.of(info).taken--
		t.shareLocked()
	default:
		w.over = true
	}
	return ctx.Err()
}

func (t *turns) pass(info authz.Info) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.of(info).taken--
	t.shareLocked()
}

// shareLocked hands free slots to waiters.
func (t *turns) shareLocked() {
	for t.renewals.taken+t.arrivals.taken < t.slots {
		if most := t.slots - t.slots/8; !t.renewals.next(most) && !t.arrivals.next(most) {
			return
		}
	}
}

func (c *crowd) join(from string, w *turn) {
	if len(c.waiting[from]) == 0 {
		c.order = append(c.order, from)
	}
	c.waiting[from] = append(c.waiting[from], w)
}

// next gives a slot to the next waiter. It returns false if there is none or c.taken has reached
// most.
func (c *crowd) next(most int) bool {
	for len(c.order) > 0 && c.taken < most {
		from := c.order[0]
		c.order = c.order[1:]
		next := c.waiting[from][0]
		if c.waiting[from] = c.waiting[from][1:]; len(c.waiting[from]) > 0 {
			c.order = append(c.order, from)
		} else {
			delete(c.waiting, from)
		}
		if !next.over {
			c.taken++
			close(next.come)
			return true
		}
	}
	return false
}

// addressOf returns the client's address without the port.
func addressOf(info authz.Info) string {
	if info.Address.IsValid() {
		return info.Address.String()
	}
	if info.Request == nil {
		return ""
	}
	host, _, err := net.SplitHostPort(info.Request.RemoteAddr)
	if err != nil {
		return info.Request.RemoteAddr
	}
	return host
}
