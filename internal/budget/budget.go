// Package budget keeps large allocations within the memory limit of a process.
//
// A process has one [Budget]. Code that is about to hold a lot of memory claims it first, and waits in a queue if other
// claims of the same kind have used up their share:
//
//	claim := b.Claim(budget.Sending)
//	defer claim.Free()
//	if !claim.Grow(done, size) {
//		return // done was closed before memory was available
//	}
//
// A claim that is alone is granted at any size, or a stored room could stop opening. Work that may be refused, as an
// API request may, uses [Budget.Reserve] instead.
//
// Small allocations need no claim. Like everything else, they show up in the heap size, which
// [Budget.Look] samples.
//
// A nil *Budget has no limit and hands out nil claims. All methods accept a nil receiver.
// Everything is safe for concurrent use.
package budget

import (
	"cmp"
	"sync"
	"sync/atomic"
	"time"

	"github.com/weftsync/weft/internal/flow"
)

// What is the purpose for which memory is held.
type What int

const (
	// Reading is for partly received messages.
	Reading What = iota
	// Handling is for messages being parsed and applied.
	Handling
	// Loading is for rooms, and a cluster's large messages, being read from storage.
	Loading
	// Sending is for large frames, from when they are built until every socket has
	// written them.
	Sending
	// Documents is for the documents of loaded rooms, and Presence for their clients' presence.
	// Both are long-lived and are counted without waiting: see [Budget.Keep].
	Documents
	Presence
	// Kinds is the number of kinds.
	Kinds
)

func (w What) String() string {
	return [Kinds]string{"reading", "handling", "loading", "sending", "documents", "presence"}[w]
}

// shares gives each kind's share as a divisor of the limit. The rest is for documents, small
// allocations and garbage.
var shares = [Kinds]int64{Reading: 8, Handling: 8, Loading: 4, Sending: 4, Documents: 1, Presence: 1}

// Budget is the memory that a process may use.
type Budget struct {
	limit int64
	pools [Kinds]pool

	reserved reservations

	kept      [Kinds]atomic.Int64
	pending   atomic.Int64 // kept, but not allocated yet
	live      atomic.Int64 // live bytes as of the last GC
	counted   atomic.Int64 // sum of kept at that time
	collected atomic.Uint64
	sampling  sync.Mutex  // held to update the three above
	unseen    atomic.Bool // Look has yet to report a cycle

	rechecking  sync.Mutex
	nextRecheck time.Time // guarded by rechecking
}

// New returns a budget of limit bytes. If limit is not positive it returns nil, which has no limit.
func New(limit int64) *Budget {
	if limit <= 0 {
		return nil
	}
	b := &Budget{limit: limit}
	b.reserved.turn = make(chan struct{}, 1)
	for what := range b.pools {
		b.pools[what].share = limit / shares[what]
	}
	b.pools[Reading].grows = true
	return b
}

// Limit returns the limit in bytes, or 0 if there is none.
func (b *Budget) Limit() int64 {
	if b == nil {
		return 0
	}
	return b.limit
}

// Used returns the number of bytes held for a purpose. For [Kinds], see [Budget.Keep].
func (b *Budget) Used(what What) int64 {
	if b == nil {
		return 0
	}
	if what == Kinds {
		return b.pending.Load()
	}
	p := &b.pools[what]
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.used + b.kept[what].Load()
}

// Keep adds n bytes, which may be negative, to the count of long-lived memory. It does not wait.
// The bytes count as in use at once, before the next GC sees them. With [Kinds] as the purpose, they are
// not allocated yet, and count on top of what any GC sees.
func (b *Budget) Keep(what What, n int) {
	if b == nil || n == 0 {
		return
	}
	if what == Kinds {
		b.pending.Add(int64(n))
		return
	}
	// A cycle that has ended since the last sample did not see these bytes. Many rooms can be loaded between two calls of
	// Look, which would take them all for part of that cycle's result.
	if max(n, -n) >= sampleThreshold && b.collected.Load() != 0 {
		b.sample()
	}
	b.kept[what].Add(int64(n))
}

// sampleThreshold is the smallest change in bytes for which [Budget.Keep] takes a sample.
const sampleThreshold = 16 << 10

// Patience is how long a claim waits before idle holders should release their memory.
const Patience = time.Second

// Wanted returns how many bytes the least active holders should release, either because the pool is
// over its limit or because a claim has waited longer than [Patience].
func (b *Budget) Wanted(what What) int64 {
	if b == nil {
		return 0
	}
	p := &b.pools[what]
	p.mu.Lock()
	defer p.mu.Unlock()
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

// pool tracks the memory of one kind.
type pool struct {
	share int64
	// grows is set if claims ask for more while already holding memory. The oldest claim is then
	// never refused, to avoid deadlock.
	grows bool

	mu      sync.Mutex
	used    int64
	claims  []*Claim // holding or waiting, oldest first; only if grows
	waiting flow.Queue[queueKey, *waiter]
	frames  map[*byte]*frameRef
}

type waiter struct {
	claim   *Claim
	bytes   int64
	since   time.Time
	granted chan struct{}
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

// over returns by how much n more bytes would exceed the limit. The caller holds p.mu.
func (p *pool) over(n int64) int64 {
	if n <= p.small() {
		return p.used + n - p.share*3/2
	}
	return p.used + n - p.share
}

// mayGrow reports whether c may grow by n bytes. behind is true if other waiters are ahead of it. The
// caller holds p.mu.
func (p *pool) mayGrow(c *Claim, n int64, behind bool) bool {
	if p.grows && p.claims[0] == c {
		return true
	}
	return (!behind || n <= p.small()) && (p.over(n) <= 0 || p.used == c.bytes)
}

// grantLocked grants the available memory to the waiters, in order.
func (p *pool) grantLocked() {
	for {
		behind := false
		w, ok := p.waiting.Pop(func(w *waiter) bool {
			may := p.mayGrow(w.claim, w.bytes, behind)
			behind = true
			return may
		})
		if !ok && p.grows { // the oldest claim may be anywhere in its queue
			w, ok = p.waiting.Remove(func(w *waiter) bool { return w.claim == p.claims[0] })
		}
		if !ok {
			return
		}
		p.used += w.bytes
		w.claim.bytes += w.bytes
		close(w.granted)
	}
}
