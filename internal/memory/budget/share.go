package budget

import (
	"cmp"
	"context"
	"slices"
	"time"

	"github.com/weftsync/weft/internal/flow"
)

// Patience is how long an ask waits before idle holders should release their memory.
const Patience = time.Second

// Wanted returns how many bytes the least active holders should release, either because the pool is
// over its limit or because an ask has waited longer than [Patience].
func (b *Budget) Wanted(what What) int64 {
	if b == nil {
		return 0
	}
	p := &b.pools[what]
	b.mu.Lock()
	defer b.mu.Unlock()
	wanted := p.over(0)
	var next *waiter
	for w := range p.waiting.All() {
		if next = cmp.Or(next, w); time.Since(w.since) >= Patience {
			wanted = max(wanted, p.over(next.bytes))
			break
		}
	}
	return max(0, wanted)
}

// pool is the share of one purpose. [Budget.mu] guards it.
type pool struct {
	share int64 // 0 if the purpose has none
	// grows is set if holders ask for more. The oldest then never waits, to avoid deadlock.
	grows bool

	used    int64
	holders []*Grant // holding or waiting, oldest first; only if grows
	waiting flow.Queue[queueKey, *waiter]
}

type waiter struct {
	grant  *Grant
	bytes  int64
	since  time.Time
	served chan struct{}
}

// queueKey identifies the queue in which a request waits. Rooms get bytes at the same rate, so a small request does not
// wait behind many large ones for another room. Nor is it blocked by a large one for its own.
type queueKey struct {
	room  string
	small bool
}

// small returns the size up to which a request does not wait behind larger ones. Such requests may
// exceed the share by half.
func (p *pool) small() int64 { return max(1<<20, p.share/16) }

// over returns by how much n more bytes would exceed the limit.
func (p *pool) over(n int64) int64 {
	if n <= p.small() {
		return p.used + n - p.share*3/2
	}
	return p.used + n - p.share
}

// mayGrow reports whether g may grow by n bytes. behind is true if other waiters are ahead of it. A grant that is alone
// may have any size, or a stored room could stop opening.
func (p *pool) mayGrow(g *Grant, n int64, behind bool) bool {
	if p.share == 0 || p.grows && p.holders[0] == g {
		return true
	}
	return (!behind || n <= p.small()) && (p.over(n) <= 0 || p.used == g.share)
}

// takeShareLocked waits until the ask fits into its share, and counts it there. It reports whether it had to wait.
func (b *Budget) takeShareLocked(ctx context.Context, g *Grant, a Ask) (queued bool, err error) {
	p, n := &b.pools[g.what], int64(a.Bytes)
	if p.grows && g.share == 0 && !slices.Contains(p.holders, g) {
		p.holders = append(p.holders, g)
	}
	if p.mayGrow(g, n, p.waiting.Len() > 0) {
		p.add(g, n)
		return false, nil
	}
	w := &waiter{grant: g, bytes: n, since: time.Now(), served: make(chan struct{})}
	p.waiting.Push(queueKey{a.Key, n <= p.small()}, a.Bytes, w)
	if b.waitLocked(ctx, g, w.served, nil) {
		return true, nil
	}
	if _, unserved := p.waiting.Remove(func(x *waiter) bool { return x == w }); unserved {
		p.giveBackLocked(g, 0)
		return true, cmp.Or(ctx.Err(), ErrShort)
	}
	return true, nil
}

func (p *pool) add(g *Grant, n int64) {
	p.used += n
	g.share += n
}

func (p *pool) giveBackLocked(g *Grant, n int64) {
	if p.add(g, -n); g.share == 0 {
		p.holders = slices.DeleteFunc(p.holders, func(holder *Grant) bool { return holder == g })
	}
	p.serveLocked()
}

// serveLocked gives the available memory to the waiters, in order.
func (p *pool) serveLocked() {
	for {
		behind := false
		w, ok := p.waiting.Pop(func(w *waiter) bool {
			may := p.mayGrow(w.grant, w.bytes, behind)
			behind = true
			return may
		})
		if !ok && p.grows { // the oldest holder may be anywhere in its queue
			w, ok = p.waiting.Remove(func(w *waiter) bool { return w.grant == p.holders[0] })
		}
		if !ok {
			return
		}
		p.add(w.grant, w.bytes)
		close(w.served)
	}
}
