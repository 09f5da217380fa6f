package server

import (
	"context"
	"log/slog"
	"math"
	"runtime/debug"
	"runtime/metrics"
	"time"

	"github.com/weftsync/weft/internal/assembly"
	"github.com/weftsync/weft/internal/flow"
	"github.com/weftsync/weft/internal/memory/budget"
)

const (
	// kernelPerSocket is the approximate kernel memory used by a socket.
	kernelPerSocket   = 4 << 10
	memoryLogInterval = time.Minute
)

// memory holds the process's memory budget and manages the Go runtime's limit.
type memory struct {
	*budget.Budget
	log          *slog.Logger
	managesLimit bool  // we manage Go's limit: GOMEMLIMIT is unset or overridden
	set          int64 // the limit last set
}

// newMemory uses the configured limit, which may be 0; see [budget.ProcessLimit].
func newMemory(set int, log *slog.Logger) *memory {
	m := &memory{log: log, managesLimit: set != 0 || debug.SetMemoryLimit(-1) == math.MaxInt64} // -1 only reads the limit
	m.Budget = budget.New(budget.ProcessLimit(int64(set)))
	m.reserveForKernel(0)
	return m
}

// reserveForKernel sets Go's limit to leave the kernel enough memory for the given number of sockets.
func (m *memory) reserveForKernel(sockets int) {
	if !m.managesLimit || m.Budget == nil {
		return
	}
	limit := max(m.Limit()/2, m.Limit()-int64(sockets)*kernelPerSocket)
	if diff := limit - m.set; diff < -m.Limit()/100 || diff > m.Limit()/100 { // setting it briefly stops the world
		m.set = limit
		debug.SetMemoryLimit(limit)
	}
}

// start keeps Go's limit up to date, raises the heap's floor while the process is busy, releases memory
// after bursts, and logs memory use once a minute. stop ends the loop and waits for it.
func (m *memory) start(sockets func() int) (stop func()) {
	return assembly.Background(func(ctx context.Context) {
		floor := newHeapFloor(m.Limit())
		defer floor.set(0)
		var burst bursts
		var work workload
		work.allocated, _ = heapUse()
		for reportedAt := time.Now(); flow.Sleep(ctx, sampleInterval, nil); {
			open := sockets()
			m.reserveForKernel(open)
			allocated, live := heapUse()
			if work.busy(allocated, open) {
				floor.set(floor.sizeFor(open))
			} else {
				floor.set(0)
			}
			if burst.over(allocated, live) {
				debug.FreeOSMemory()
			}
			if m.Budget != nil && time.Since(reportedAt) >= memoryLogInterval {
				reportedAt = time.Now()
				m.report(open)
			}
		}
	})
}

func (m *memory) report(sockets int) {
	const mib = 1 << 20
	args := []any{"limit_mib", m.Limit() / mib, "live_mib", m.Live() / mib}
	for what := range budget.Reported {
		args = append(args, what.String()+"_mib", m.Used(what)/mib)
	}
	m.log.Info("memory in use", append(args, "sockets", sockets)...)
}

// Go collects garbage only when a program allocates, or after two minutes, and it keeps the freed
// pages for the next burst. After thousands of clients have connected and gone idle, that is a
// third of the process. So memory is returned to the system when a burst is over.
const (
	sampleInterval = time.Second
	// idleAllocation is the most that an idle process allocates between two samples.
	idleAllocation = 512 << 10
	// Released pages cost page faults when they are needed again. So a burst is over only after
	// idleSamples in a row, and releases are at least cooldownSamples apart.
	idleSamples, cooldownSamples = 3, 60
	// minBurst is how much must have been allocated for a release to be worthwhile.
	minBurst = 32 << 20
)

// bursts detects the end of a burst of allocation.
type bursts struct {
	sampled, released uint64 // total bytes allocated at the last sample and at the last release
	idle              int    // idle samples in a row
	cooldown          int    // samples until the next release is allowed
}

// over takes a sample and reports whether to release memory now. A burst is at least as large as
// the live heap, so the extra collection costs less than those that the burst itself has caused.
func (b *bursts) over(allocated, live uint64) bool {
	if b.idle++; allocated-b.sampled > idleAllocation {
		b.idle = 0
	}
	b.sampled, b.cooldown = allocated, max(0, b.cooldown-1)
	if b.idle < idleSamples || b.cooldown > 0 || allocated-b.released < max(minBurst, live) {
		return false
	}
	b.released, b.cooldown = allocated, cooldownSamples
	return true
}

const (
	// joinAllocation is more than a socket allocates while it joins a small room.
	joinAllocation = 128 << 10
	// gossipAllocation is more than an idle node of a cluster allocates between two samples. The gossip
	// library takes 64 KiB for each packet.
	gossipAllocation = 2 << 20
)

// workload distinguishes allocation for edits from allocation for new sockets. New sockets do not raise the heap's
// floor: sockets that are allocated among much garbage keep more pages resident once they are idle.
type workload struct {
	allocated uint64
	sockets   int
	left      int // samples until the last work no longer counts
}

// busy takes a sample and reports whether the process has lately allocated more than gossip and new sockets explain.
func (w *workload) busy(allocated uint64, sockets int) bool {
	explained := gossipAllocation + uint64(max(0, sockets-w.sockets))*joinAllocation
	if w.left = max(0, w.left-1); allocated-w.allocated > explained {
		w.left = idleSamples
	}
	w.allocated, w.sockets = allocated, sockets
	return w.left > 0
}

// heapUse returns the total bytes allocated so far, and those live at the last collection.
func heapUse() (allocated, live uint64) {
	s := []metrics.Sample{{Name: "/gc/heap/allocs:bytes"}, {Name: "/gc/heap/live:bytes"}}
	metrics.Read(s)
	return s[0].Value.Uint64(), s[1].Value.Uint64()
}
