package webhook

import (
	"context"
	"net"
	"slices"
	"sync"

	"github.com/weftsync/weft/authz/internal/authz"
)

// turns shares a fixed number of slots fairly. Existing sessions have priority over new ones, but
// each class leaves an eighth of the slots free for the other. Within a class, addresses are served
// round-robin, however many waiters each has. An address that holds no slot may use half of that
// eighth, so it need not wait for another's slow calls. So a flood of either kind starves no one.
type turns struct {
	slots int // fixed

	mu                 sync.Mutex
	renewals, arrivals crowd
}

// crowd holds one class's waiters and its count of slots in use.
type crowd struct {
	taken   int
	held    map[string]int     // slots in use by address; no count is zero
	waiting map[string][]*turn // by address; no list is empty
	order   []string           // addresses in round-robin order
}

// turn is one waiter.
type turn struct {
	come chan struct{} // closed when it gets a slot
	over bool          // the waiter gave up; guarded by turns.mu
}

func newTurns(slots int) *turns {
	return &turns{slots: slots, renewals: newCrowd(), arrivals: newCrowd()}
}

func newCrowd() crowd { return crowd{held: map[string]int{}, waiting: map[string][]*turn{}} }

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
		t.of(info).release(addressOf(info))
		t.shareLocked()
	default:
		w.over = true
	}
	return ctx.Err()
}

func (t *turns) pass(info authz.Info) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.of(info).release(addressOf(info))
	t.shareLocked()
}

// shareLocked hands free slots to waiters.
func (t *turns) shareLocked() {
	for t.renewals.taken+t.arrivals.taken < t.slots {
		most, spare := t.slots-t.slots/8, t.slots/16
		if !t.renewals.next(most, spare) && !t.arrivals.next(most, spare) {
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

func (c *crowd) release(from string) {
	c.taken--
	if c.held[from]--; c.held[from] <= 0 {
		delete(c.held, from)
	}
}

// next gives a slot to the next waiter, and reports whether it did. Once c.taken has reached most,
// there are spare more slots, only for addresses that hold none.
func (c *crowd) next(most, spare int) bool {
	for c.taken < most+spare {
		i := slices.IndexFunc(c.order, func(from string) bool { return c.taken < most || c.held[from] == 0 })
		if i < 0 {
			break
		}
		from := c.order[i]
		copy(c.order[1:], c.order[:i])
		c.order = c.order[1:]
		next := c.waiting[from][0]
		if c.waiting[from] = c.waiting[from][1:]; len(c.waiting[from]) > 0 {
			c.order = append(c.order, from)
		} else {
			delete(c.waiting, from)
		}
		if !next.over {
			c.taken++
			c.held[from]++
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
