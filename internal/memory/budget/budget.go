// Package budget is the ledger that keeps a node within its memory limit.
//
// Code that is about to allocate much acquires a grant, which counts against every other grant until it is released:
//
//	grant, err := b.Acquire(ctx, budget.Ask{Class: budget.Waits, For: budget.Sending, Bytes: size})
//	if err != nil {
//		return err
//	}
//	defer grant.Release()
//
// Memory that is allocated already is only reported, with [Budget.Keep] or [Budget.Hold]. Small allocations need
// neither. Like everything else, they show up in the heap size, which [Budget.Look] samples.
//
// A nil *Budget has no limit and hands out nil grants. All methods accept a nil receiver, and are safe for concurrent use.
//
//	grant.go  asking for memory
//	others.go how grants count against each other
//	share.go  the queue of each purpose
//	rooms.go  which rooms fit
//	live.go   the measured heap
//	limit.go  the process's limit
package budget

import (
	"sync"
	"sync/atomic"
	"time"
	"unsafe"
)

// What is the purpose for which memory is held.
type What int

// The purposes. Metrics name those before Reported.
const (
	Reading   What = iota // partly received messages
	Handling              // messages being parsed and applied
	Loading               // rooms, and a cluster's large messages, being read from storage
	Sending               // large frames, from when they are built until every socket has written them
	Documents             // of the rooms in memory; see [Budget.Keep]
	Presence              // of their clients
	Indexes               // that documents have yet to build, so no GC sees them
	Opening               // what rooms will take once they are loaded
	Work                  // the steps of API requests, saves and deletions
	// The API's bodies have shares of their own, so that neither backends nor pages can starve the others.
	BodyReading
	BodyHandling
	BodySending
	purposes

	Reported = Indexes
)

func (w What) String() string {
	return [Reported]string{"reading", "handling", "loading", "sending", "documents", "presence"}[w]
}

// shares gives a purpose's share as a divisor of the limit. The rest is for documents, small allocations and garbage.
var shares = [purposes]int64{Reading: 8, Handling: 8, Loading: 4, Sending: 4, BodyReading: 16, BodyHandling: 16, BodySending: 8}

// isTransfer reports whether a purpose's memory is allocated at once, and is held for as long as a peer takes.
func (w What) isTransfer() bool { return w == Reading || w >= BodyReading }

// Budget is the memory that a node may use.
type Budget struct {
	limit int64
	turn  chan struct{} // is empty while a [Refusable] ask measures the heap or waits for the others

	mu       sync.Mutex
	grants   map[*Grant]struct{}
	changed  chan struct{} // closed when a grant that others may wait for ends or rests; nil unless somebody waits
	pools    [purposes]pool
	frames   map[*byte]*frameRef
	shortage shortage

	kept      [purposes]atomic.Int64
	live      atomic.Int64 // live bytes as of the last GC
	counted   atomic.Int64 // totalKept at that time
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
	b := &Budget{limit: limit, turn: make(chan struct{}, 1), grants: map[*Grant]struct{}{}, frames: map[*byte]*frameRef{}}
	b.turn <- struct{}{}
	for what, divisor := range shares {
		if divisor > 0 {
			b.pools[what].share = limit / divisor
		}
	}
	b.pools[Reading].grows, b.pools[BodyReading].grows = true, true
	return b
}

// Limit returns the limit in bytes, or 0 if there is none.
func (b *Budget) Limit() int64 {
	if b == nil {
		return 0
	}
	return b.limit
}

// Used returns the number of bytes held for a purpose.
func (b *Budget) Used(what What) int64 {
	if b == nil {
		return 0
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.pools[what].used + b.kept[what].Load()
}

// Keep adds n bytes, which may be negative, to the count of long-lived memory. The bytes count as in use at once, before
// the next GC sees them.
func (b *Budget) Keep(what What, n int) {
	if b == nil || n == 0 {
		return
	}
	// A cycle that has ended since the last sample did not see these bytes. Many rooms can be loaded between two calls of
	// Look, which would take them all for part of that cycle's result.
	if what != Indexes && max(n, -n) >= sampleThreshold && b.collected.Load() != 0 {
		b.sample()
	}
	b.kept[what].Add(int64(n))
}

// sampleThreshold is the smallest change in bytes for which [Budget.Keep] takes a sample.
const sampleThreshold = 16 << 10

// frameRef is the size and reference count of a frame.
type frameRef struct{ bytes, holders int64 }

// frameKey identifies a frame by the address of its last byte, which stays the same after a partial
// write.
func frameKey(frame []byte) *byte {
	return (*byte)(unsafe.Add(unsafe.Pointer(unsafe.SliceData(frame)), len(frame)-1))
}

// Hold accounts for a non-empty frame that is waiting to be written. The frame counts once, however
// many holders it has. Hold does not wait, since the memory is already allocated.
func (b *Budget) Hold(frame []byte) {
	if b == nil {
		return
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	h := b.frames[frameKey(frame)]
	if h == nil {
		h = &frameRef{bytes: int64(len(frame))}
		b.frames[frameKey(frame)] = h
		b.pools[Sending].used += h.bytes
	}
	h.holders++
}

// Drop undoes one Hold. It takes the frame or its unwritten remainder.
func (b *Budget) Drop(frame []byte) {
	if b == nil {
		return
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	h := b.frames[frameKey(frame)]
	if h.holders--; h.holders == 0 {
		delete(b.frames, frameKey(frame))
		b.pools[Sending].used -= h.bytes
		b.pools[Sending].serveLocked()
	}
}
