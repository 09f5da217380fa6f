package wal

import (
	"context"

	"golang.org/x/sync/semaphore"
)

// Reservation is the memory for one room's replay. The caller must release it.
type Reservation struct {
	// Scarce means that the log is larger than its memory, so that replays wait for each other. The caller should then save
	// the replayed changes before it releases the reservation, and not keep them.
	Scarce bool

	pool  *semaphore.Weighted
	bytes int64
}

// Release returns the memory.
func (r Reservation) Release() {
	if r.Scarce {
		r.pool.Release(r.bytes)
	}
}

// Reserve comes before [Log.Load]. It waits until the room's replayed changes fit into memory. l may be nil.
func (l *Log) Reserve(ctx context.Context, room string) (Reservation, error) {
	if l == nil {
		return Reservation{}, nil
	}
	return l.tails.Reserve(ctx, room)
}

// Reserve is [Log.Reserve] for a log that need not be open.
func (t *Tails) Reserve(ctx context.Context, room string) (Reservation, error) {
	tail, ok := t.lookup(room)
	if !ok || !t.cache.overLimit {
		return Reservation{}, nil
	}
	bytes := min(2*tail.bytes, t.cache.limit) // a save makes a copy
	if err := t.cache.replaying.Acquire(ctx, bytes); err != nil {
		return Reservation{}, err
	}
	return Reservation{Scarce: true, pool: t.cache.replaying, bytes: bytes}, nil
}
