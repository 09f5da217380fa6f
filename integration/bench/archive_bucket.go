package main

import (
	"context"
	"math"
	"slices"
	"sync"
	"time"

	"github.com/weftsync/weft/store/archive"
	"github.com/weftsync/weft/store/archive/archivetest"
)

// bucket holds the archive's objects, and can delay and record the calls.
type bucket struct {
	objects archivetest.Memory

	mu    sync.Mutex
	delay time.Duration // 0: nothing is recorded
	calls calls
}

type call struct {
	op       string
	from, to time.Time
}

// calls are in the order of their ends.
type calls []call

func (b *bucket) around(_ context.Context, op, _ string, do func() error) error {
	from := time.Now()
	b.mu.Lock()
	delay := b.delay
	b.mu.Unlock()
	time.Sleep(delay)
	err := do()
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.delay > 0 {
		b.calls = append(b.calls, call{op, from, time.Now()})
	}
	return err
}

// record returns the calls since it was last called, and delays those that follow.
func (b *bucket) record(delay time.Duration) calls {
	b.mu.Lock()
	defer b.mu.Unlock()
	list := b.calls
	b.calls, b.delay = nil, delay
	return list
}

// storedBytes returns the size of all objects.
func storedBytes(t *trial, objects archive.Backend) (total float64) {
	keys, err := objects.List(t.ctx, "", "", math.MaxInt32)
	t.check(err)
	for _, key := range keys {
		body, _, _ := objects.Get(t.ctx, key, math.MaxInt32) // the object may be gone
		total += float64(len(body))
	}
	return total
}

func (c calls) count(op string) float64 {
	return float64(len(slices.DeleteFunc(slices.Clone(c), func(x call) bool { return x.op != op })))
}

// inSequence returns the length of the longest chain of calls in which each began after the last had ended.
func (c calls) inSequence() (n float64) {
	var end time.Time
	for _, x := range c {
		if x.from.After(end) {
			n, end = n+1, x.to
		}
	}
	return n
}
