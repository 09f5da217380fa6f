package budget

import (
	"context"
	"time"
)

// An ask counts the grants of all other tasks, whatever their purpose.

// task is one piece of work, whose grants do not count against each other.
type task struct {
	budget *Budget
	waits  int // guarded by budget.mu
}

type taskKey struct{}

// WithTask returns the context of work that acquires several grants. While it waits for one, or after [Rest], the others
// hold up only what may be refused. So two such tasks never wait for each other.
func (b *Budget) WithTask(ctx context.Context) context.Context {
	if b == nil {
		return ctx
	}
	return context.WithValue(ctx, taskKey{}, &task{budget: b})
}

// Rest says that a context's task waits for work that may need memory itself, until it calls resume.
func Rest(ctx context.Context) (resume func()) {
	t, ok := ctx.Value(taskKey{}).(*task)
	if !ok {
		return func() {}
	}
	add := func(waits int) {
		t.budget.mu.Lock()
		defer t.budget.mu.Unlock()
		t.budget.addWaitsLocked(t, waits)
	}
	add(1)
	return func() { add(-1) }
}

func (b *Budget) addWaitsLocked(t *task, n int) {
	if t == nil {
		return
	}
	if t.waits += n; n > 0 && b.changed != nil {
		for g := range b.grants {
			if g.task == t && g.isAwaited() {
				b.wakeLocked()
			}
		}
	}
}

// isAwaited reports whether a grant is worth waiting for: its work ends by itself, and then frees much.
func (g *Grant) isAwaited() bool {
	return !g.what.isTransfer() && (g.refusable || IsLarge(int(g.bytes)))
}

// isBetweenSteps reports whether a grant only says that a request will ask for more.
func (g *Grant) isBetweenSteps() bool { return g.what == Work && g.bytes == 0 }

// promises is what other tasks have been granted.
type promises struct {
	all          int64 // as far as the measured heap lacks them
	awaited      int64 // those that are worth waiting for
	resting      int64 // the steps of resting tasks, whose answers take that memory
	betweenSteps bool
}

func (b *Budget) besidesLocked(g *Grant) (others promises) {
	for x := range b.grants {
		if x == g || x.task != nil && x.task == g.task {
			continue
		}
		others.betweenSteps = others.betweenSteps || x.isBetweenSteps()
		switch rests := x.task != nil && x.task.waits > 0; {
		case rests && x.refusable:
			others.resting += x.bytes
		case rests, x.what.isTransfer() && x.cycle != b.collected.Load():
		case x.isAwaited():
			others.all, others.awaited = others.all+x.bytes, others.awaited+x.bytes
		default:
			others.all += x.bytes
		}
	}
	return others
}

// mustGiveWayLocked reports whether a large ask does not fit beside other work that will end.
func (b *Budget) mustGiveWayLocked(g *Grant, a Ask) bool {
	if a.Awaited || a.Class == GoesAhead || !IsLarge(a.Bytes) {
		return false
	}
	others, ceiling := b.besidesLocked(g), b.limit
	inTheWay := others.awaited > 0
	if a.Class == Yields {
		inTheWay, ceiling = inTheWay || others.betweenSteps, b.limit/100*fullPercent
	}
	return inTheWay && b.inUse()+others.all+g.bytes+int64(a.Bytes) > ceiling
}

// waitLocked lets go of the lock until an event or a timeout, which may be nil. It returns false if ctx ends first.
func (b *Budget) waitLocked(ctx context.Context, g *Grant, event <-chan struct{}, timeout <-chan time.Time) bool {
	if isChange := event == b.changed; !g.rests {
		g.rests = true
		if b.addWaitsLocked(g.task, 1); isChange { // its own rest is no news
			event = b.nextChangeLocked()
		}
	}
	b.mu.Unlock()
	defer b.mu.Lock()
	select {
	case <-event:
	case <-timeout:
	case <-ctx.Done():
		return false
	}
	return true
}

// decide ends an ask, and lets go of the lock.
func (b *Budget) decide(g *Grant) {
	if g.rests {
		g.rests = false
		b.addWaitsLocked(g.task, -1)
	}
	b.mu.Unlock()
}

func (b *Budget) nextChangeLocked() <-chan struct{} {
	if b.changed == nil {
		b.changed = make(chan struct{})
	}
	return b.changed
}

func (b *Budget) wakeLocked() {
	if b.changed != nil {
		close(b.changed)
		b.changed = nil
	}
}
