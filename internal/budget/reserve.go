package budget

import (
	"context"
	"errors"
	"fmt"
	"math"
	"sync"
	"time"
)

const (
	// One request may need all of the limit but 1/idleShare of it, or idleBytes if that is more. The rest is for an idle
	// process, so that a request which is not refused for good does fit once the process has nothing else to do.
	idleShare, idleBytes = 20, 12 << 20
	// stallTimeout is how long a request waits while no other request returns its memory.
	stallTimeout = 10 * time.Second
	// yieldTimeout is how long work that must not be refused waits for other work. It outlasts an API request.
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

// reservations is the memory that requests are about to allocate.
type reservations struct {
	turn chan struct{} // has a value while a request measures the heap or waits for the others

	mu       sync.Mutex
	bytes    int64
	requests int           // see [Budget.Enter]
	ended    chan struct{} // closed when bytes or requests falls; nil unless somebody waits
}

// Reserve waits until the process has memory for a request that already holds some bytes, and is about to allocate
// more. Unlike a [Claim], it is never granted beyond the limit, so it is only for work that may be refused. A caller
// must not wait for one reservation while it has another.
//
// It returns a [TooLargeError] at once, or [ErrShort] if waiting does not help. Otherwise the caller must call release,
// which may be called more than once.
func (b *Budget) Reserve(ctx context.Context, held, more int) (release func(), err error) {
	if release, err = b.TryReserve(held, more); !errors.Is(err, ErrShort) {
		return release, err
	}
	select {
	case b.reserved.turn <- struct{}{}:
		defer func() { <-b.reserved.turn }()
	case <-ctx.Done():
		return nil, ErrShort
	}
	for b.totalKept()+int64(more) <= b.limit { // otherwise the rooms alone leave too little
		released := b.reserved.nextRelease()
		b.Collect()
		if release, ok := b.take(more, b.limit); ok {
			return release, nil
		}
		if released == nil {
			break
		}
		select {
		case <-released:
		case <-time.After(stallTimeout):
			return nil, ErrShort
		case <-ctx.Done():
			return nil, ErrShort
		}
	}
	return nil, ErrShort
}

// TryReserve is like [Budget.Reserve], but neither waits nor measures the heap. It therefore leaves a margin for what
// has been allocated since the last GC.
func (b *Budget) TryReserve(held, more int) (release func(), err error) {
	if b == nil {
		return func() {}, nil
	}
	if need := int64(held) + int64(more); need > b.limit-b.idle() {
		return nil, &TooLargeError{Need: need + b.idle(), Limit: b.limit}
	}
	if b.collected.Load() != 0 {
		b.sample()
	}
	if release, ok := b.take(more, b.limit/100*fullPercent-int64(held)); ok {
		return release, nil
	}
	return nil, ErrShort
}

// Enter notes a request that takes much memory, also between its reservations. The caller must call leave once.
func (b *Budget) Enter() (leave func()) {
	r := &b.reserved
	r.mu.Lock()
	defer r.mu.Unlock()
	r.requests++
	return func() {
		r.mu.Lock()
		defer r.mu.Unlock()
		r.requests--
		r.wakeLocked()
	}
}

// Yield reserves memory for work that must not be refused, such as reading a saved room back. If the bytes do not fit, it
// first waits a while until no other such work, and no request of [Budget.Enter], is left. The caller must call release.
func (b *Budget) Yield(ctx context.Context, bytes int) (release func()) {
	if !b.counts(bytes) {
		return func() {}
	}
	ctx, cancel := context.WithTimeout(ctx, yieldTimeout)
	defer cancel()
	for {
		release, ended := b.reserved.takeAlone(int64(bytes))
		if release != nil {
			return release
		}
		if release, err := b.TryReserve(0, bytes); err == nil {
			return release
		}
		select {
		case <-ended:
		case <-ctx.Done():
			return b.Occupy(bytes)
		}
	}
}

// Occupy is like [Budget.Yield] for work that a request may be waiting for, and does not wait. Later requests wait for it.
func (b *Budget) Occupy(bytes int) (release func()) {
	if !b.counts(bytes) {
		return func() {}
	}
	release, _ = b.take(bytes, math.MaxInt64)
	return release
}

// counts reports whether background work is large enough for a reservation.
func (b *Budget) counts(bytes int) bool { return b != nil && IsLarge(bytes) }

// idle returns the most that a process without rooms and requests takes.
func (b *Budget) idle() int64 { return min(max(b.limit/idleShare, idleBytes), b.limit/3) }

// take reserves bytes, unless the memory in use and all reservations would then exceed a ceiling.
func (b *Budget) take(bytes int, ceiling int64) (release func(), ok bool) {
	r, n := &b.reserved, int64(bytes)
	r.mu.Lock()
	defer r.mu.Unlock()
	if b.inUse()+r.bytes+n > ceiling {
		return nil, false
	}
	return r.takeLocked(n), true
}

// takeAlone reserves bytes if there is no other reservation and no request. Otherwise it returns a channel that is closed
// when one of those ends.
func (r *reservations) takeAlone(bytes int64) (release func(), ended <-chan struct{}) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.bytes == 0 && r.requests == 0 {
		return r.takeLocked(bytes), nil
	}
	return nil, r.nextEndLocked()
}

func (r *reservations) takeLocked(bytes int64) (release func()) {
	r.bytes += bytes
	return sync.OnceFunc(func() {
		r.mu.Lock()
		defer r.mu.Unlock()
		r.bytes -= bytes
		r.wakeLocked()
	})
}

// nextRelease returns a channel that is closed when a reservation may have ended, or nil if there is none.
func (r *reservations) nextRelease() <-chan struct{} {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.bytes == 0 {
		return nil
	}
	return r.nextEndLocked()
}

func (r *reservations) nextEndLocked() <-chan struct{} {
	if r.ended == nil {
		r.ended = make(chan struct{})
	}
	return r.ended
}

func (r *reservations) wakeLocked() {
	if r.ended != nil {
		close(r.ended)
		r.ended = nil
	}
}
