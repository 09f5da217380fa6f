package room

// Backlog holds a session's messages while a large diff is being built for it, because they must
// not be sent before the diff. The zero value is empty.
type Backlog[T any] struct {
	building bool
	waiting  []T
	bytes    int
}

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

// End records that the build is over and returns the queued messages in order.
func (b *Backlog[T]) End() []T {
	waiting := b.waiting
	*b = Backlog[T]{}
	return waiting
}
