package main

import (
	"runtime/metrics"
	"time"
)

// Go collects garbage only when a program allocates, or after two minutes, and it keeps the freed
// pages for the next burst. After thousands of clients have connected and gone idle, that is a
// third of the process. So memory is returned to the system when a burst is over.
const (
	sampleEvery = time.Second
	// idleAllocation is the most that an idle process allocates between two samples.
	idleAllocation = 512 << 10
	// Released pages cost page faults when they are needed again. So a burst is over only after
	// idleSamples in a row, and releases are at least restSamples apart.
	idleSamples, restSamples = 3, 60
	// smallestBurst is how much must have been allocated for a release to be worthwhile.
	smallestBurst = 32 << 20
)

// bursts detects the end of a burst of allocation.
type bursts struct {
	sampled, released uint64 // total bytes allocated at the last sample and at the last release
	idle              int    // idle samples in a row
	rest              int    // samples until the next release is allowed
}

// over takes a sample and reports whether to release memory now. A burst is at least as large as
// the live heap, so the extra collection costs less than those that the burst itself has caused.
func (b *bursts) over(allocated, live uint64) bool {
	if b.idle++; allocated-b.sampled > idleAllocation {
		b.idle = 0
	}
	b.sampled, b.rest = allocated, max(0, b.rest-1)
	if b.idle < idleSamples || b.rest > 0 || allocated-b.released < max(smallestBurst, live) {
		return false
	}
	b.released, b.rest = allocated, restSamples
	return true
}

// heapUse returns the total bytes allocated so far, and those live at the last collection.
func heapUse() (allocated, live uint64) {
	s := []metrics.Sample{{Name: "/gc/heap/allocs:bytes"}, {Name: "/gc/heap/live:bytes"}}
	metrics.Read(s)
	return s[0].Value.Uint64(), s[1].Value.Uint64()
}
