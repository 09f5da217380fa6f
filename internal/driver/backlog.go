package driver

import "github.com/weftsync/weft/internal/memory/budget"

// Backlog holds a session's messages while a large diff is being built for it, because they must
// not be sent before the diff. The zero value is empty.
type Backlog[T any] struct {
	building bool
	waiting  []T
	bytes    int
	replies  *replies // nil until one is charged
}

// replies accounts for the queued messages that, unlike broadcasts, no other session shares.
type replies struct {
	budget         *budget.Budget
	bytes, largest int
}

// scarceReplyBytes limits a backlog's replies while memory is scarce. The largest is exempt,
// because a client that joins may have the document waiting behind the room's presence.
const scarceReplyBytes = 64 << 10

// DefaultMaxWaitingBytes limits the bytes queued behind a diff. A session that exceeds it is
// closed; its client reconnects and gets a new diff.
const DefaultMaxWaitingBytes = 8 << 20

// Begin records that a diff is being built. Later messages must be queued with Keep.
func (b *Backlog[T]) Begin() { b.building = true }

// Building reports whether a diff is being built.
func (b *Backlog[T]) Building() bool { return b.building }

// Keep queues v, which has the given size in bytes. It returns false if the backlog would exceed
// bound.
func (b *Backlog[T]) Keep(v T, bytes, bound int) bool {
	if b.bytes += bytes; b.bytes > bound {
		return false
	}
	b.waiting = append(b.waiting, v)
	return true
}

// Charge counts a message for this session alone against the budget, until End is called. It
// returns false if memory is scarce and the session has asked for too much. It never waits, and the
// charge does not delay the diff that the backlog is waiting for.
func (b *Backlog[T]) Charge(to *budget.Budget, bytes int) bool {
	if b.replies == nil {
		b.replies = &replies{budget: to}
	}
	r := b.replies
	r.bytes, r.largest = r.bytes+bytes, max(r.largest, bytes)
	r.budget.Keep(budget.Sending, bytes)
	return r.bytes-r.largest <= scarceReplyBytes || r.budget.Excess() == 0
}

// End records that the build is over and returns the queued messages in order.
func (b *Backlog[T]) End() []T {
	if r := b.replies; r != nil {
		r.budget.Keep(budget.Sending, -r.bytes)
	}
	waiting := b.waiting
	*b = Backlog[T]{}
	return waiting
}

// Reuse gives an empty backlog the result of [Backlog.End], so that short waits allocate nothing.
func (b *Backlog[T]) Reuse(list []T) {
	const maxReused = 64
	if clear(list); cap(list) <= maxReused {
		b.waiting = list[:0]
	}
}
