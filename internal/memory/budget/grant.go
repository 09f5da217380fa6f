package budget

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"
)

// Class says what becomes of an ask that does not fit.
type Class int

const (
	// Waits is queued for its purpose's share. If it is large, it first waits a while for the other large work that leaves
	// it no room. It is never refused.
	Waits Class = iota
	// Yields is like Waits for background work. It leaves a margin, waits longer, and also for requests between their steps.
	Yields
	// Refusable is never granted beyond the limit. It waits while other work ends, and then gets [ErrShort]. If it could
	// never fit, it gets a [TooLargeError].
	Refusable
	// Optional is like Refusable, but neither waits nor measures the heap. It therefore leaves a margin for what has been
	// allocated since the last GC.
	Optional
	// GoesAhead is granted at once. Later asks wait for it.
	GoesAhead
)

// Ask is a request for memory.
type Ask struct {
	Class Class
	For   What
	Bytes int
	// Held is what [Refusable] or [Optional] work has in memory already.
	Held int
	// Key is the room or the caller. All keys get bytes of a share at the same rate.
	Key string
	// Onto, if set, is the grant that grows.
	Onto *Grant
	// Awaited says that the holder of another grant may be waiting for this work, which therefore waits for no other purpose.
	Awaited bool
	// Freeing returns the bytes of the rooms that are about to be evicted. An [Optional] ask for [Opening] needs it.
	Freeing func() int64
}

// Grant is memory that is promised to one task.
type Grant struct {
	budget *Budget
	what   What
	task   *task // may be nil

	// guarded by budget.mu
	bytes     int64
	share     int64  // what counts in its pool
	cycle     uint64 // the GC cycles that had ended when it last grew
	refusable bool
	rests     bool // its ask has had to wait, and is not decided yet
}

const (
	// One request may need all of the limit but 1/idleShare of it, or idleBytes if that is more. The rest is for an idle
	// process, so that a request which is not refused for good does fit once the process has nothing else to do.
	idleShare, idleBytes = 20, 12 << 20
	// stallTimeout is how long an ask waits for other work to end.
	stallTimeout = 10 * time.Second
	// yieldTimeout is the same for one that [Yields]. It outlasts an API request.
	yieldTimeout = 40 * time.Second
)

// ErrShort means that a request does not fit now, but may fit later.
var ErrShort = errors.New("the node has no memory left for something of that size")

// TooLargeError means that a request would not fit even if the process had nothing else in memory.
type TooLargeError struct {
	Need  int64 // an estimate of the limit that it needs, in bytes; 0 if the request was not read to its end
	Limit int64 // of the process
}

func (e *TooLargeError) Error() string {
	const mib = 1 << 20
	if e.Need == 0 {
		return fmt.Sprintf("this is too large for a node with a memory limit of %d MiB", e.Limit/mib)
	}
	return fmt.Sprintf("this needs about %d MiB, which is too much for a node with a memory limit of %d MiB", e.Need/mib+1, e.Limit/mib)
}

// Acquire promises memory as the ask's class says. An ask that waits fails if ctx ends first. After an error it returns
// a.Onto, so the caller can always release the result.
func (b *Budget) Acquire(ctx context.Context, a Ask) (*Grant, error) {
	if b == nil {
		return nil, nil //nolint:nilnil // a nil grant can be released
	}
	g := a.Onto
	if g == nil {
		g = &Grant{budget: b, what: a.For, refusable: a.Class == Refusable || a.Class == Optional && a.For != Opening}
		if t, ok := ctx.Value(taskKey{}).(*task); ok && t.budget == b {
			g.task = t
		}
	}
	if (g.refusable || IsLarge(a.Bytes)) && b.collected.Load() != 0 {
		b.sample()
	}
	var err error
	switch {
	case a.For == Opening:
		err = b.open(g, a)
	case g.refusable:
		err = b.fit(ctx, g, a)
	default:
		err = b.await(ctx, g, a)
	}
	if err != nil {
		return a.Onto, err
	}
	return g, nil
}

// Release ends a grant, which may be nil. Further calls do nothing.
func (g *Grant) Release() {
	if g == nil {
		return
	}
	b := g.budget
	b.mu.Lock()
	defer b.mu.Unlock()
	if _, held := b.grants[g]; held && (g.isAwaited() || g.isBetweenSteps()) {
		b.wakeLocked()
	}
	delete(b.grants, g)
	g.bytes = 0
	b.pools[g.what].giveBackLocked(g, g.share)
}

// await grants an ask that cannot be refused. It holds no share while it waits for other purposes, whose work may need that.
func (b *Budget) await(ctx context.Context, g *Grant, a Ask) error {
	patience := stallTimeout
	if a.Class == Yields {
		patience = yieldTimeout
	}
	deadline := time.Now().Add(patience)
	b.mu.Lock()
	defer b.decide(g)
	givesWay := func() bool { return b.mustGiveWayLocked(g, a) && time.Now().Before(deadline) }
	for a.Class != GoesAhead {
		for givesWay() {
			if !b.waitLocked(ctx, g, b.nextChangeLocked(), time.After(time.Until(deadline))) {
				return cmp.Or(ctx.Err(), ErrShort)
			}
		}
		queued, err := b.takeShareLocked(ctx, g, a)
		if err != nil {
			return err
		}
		if !queued || !givesWay() {
			b.promiseLocked(g, a, 0)
			return nil
		}
		b.pools[g.what].giveBackLocked(g, int64(a.Bytes))
	}
	b.promiseLocked(g, a, int64(a.Bytes))
	return nil
}

// fit grants an ask within the limit.
func (b *Budget) fit(ctx context.Context, g *Grant, a Ask) error {
	n := int64(a.Bytes)
	if need := int64(a.Held) + n; need > b.limit-b.idle() {
		return &TooLargeError{Need: need + b.idle(), Limit: b.limit}
	}
	b.mu.Lock()
	defer b.decide(g)
	if others := b.besidesLocked(g); b.inUse()+others.all+others.resting+n <= b.limit/100*fullPercent-int64(a.Held) {
		b.promiseLocked(g, a, n)
		return nil
	}
	if a.Class == Optional || !b.waitLocked(ctx, g, b.turn, nil) {
		return ErrShort
	}
	defer func() { b.turn <- struct{}{} }()
	for b.totalKept()+n <= b.limit { // otherwise the rooms alone leave too little
		changed, before := b.nextChangeLocked(), b.besidesLocked(g)
		b.mu.Unlock()
		b.Collect()
		b.mu.Lock()
		others := b.besidesLocked(g) // the heap now has the transfers
		if b.inUse()+others.awaited+others.resting+n <= b.limit {
			b.promiseLocked(g, a, n)
			return nil
		}
		stalled, cancel := context.WithTimeout(ctx, stallTimeout)
		goesOn := before.awaited+before.resting+others.awaited+others.resting > 0 && b.waitLocked(stalled, g, changed, nil)
		if cancel(); !goesOn {
			break
		}
	}
	return ErrShort
}

// promiseLocked adds an ask to its grant, and some bytes to its share.
func (b *Budget) promiseLocked(g *Grant, a Ask, share int64) {
	b.grants[g] = struct{}{}
	g.bytes, g.cycle = g.bytes+int64(a.Bytes), b.collected.Load()
	b.pools[g.what].add(g, share)
}

// idle returns the most that a process without rooms and requests takes.
func (b *Budget) idle() int64 { return min(max(b.limit/idleShare, idleBytes), b.limit/3) }
