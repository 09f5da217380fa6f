package main

import (
	"cmp"
	"context"
	"log/slog"
	"math"
	"os"
	"runtime/debug"
	"sync"
	"time"

	"github.com/weftsync/weft/room/budget"
)

// gcPercent is the garbage allowed as a percentage of the live heap, unless GOGC is set. On a
// server with idle sockets most of the heap stays live, so Go's default of 100 would double it. The
// extra GC work is small, since a broadcast creates garbage only once regardless of the number of
// recipients.
const gcPercent = 50

func tuneGC() {
	if os.Getenv("GOGC") == "" {
		debug.SetGCPercent(gcPercent)
	}
}

const (
	// kernelPerSocket is the approximate kernel memory used by a socket.
	kernelPerSocket = 4 << 10
	memoryLogEvery  = time.Minute
)

// memory holds the process's memory budget and manages the Go runtime's limit.
type memory struct {
	*budget.Budget
	log  *slog.Logger
	ours bool  // we manage Go's limit: GOMEMLIMIT is unset or overridden
	set  int64 // the limit last set
}

// newMemory uses the configured limit, or else GOMEMLIMIT, or else three quarters of the machine's
// or container's memory.
func newMemory(set int, log *slog.Logger) *memory {
	inherited := debug.SetMemoryLimit(-1) // only reads the limit
	m := &memory{log: log, ours: set != 0 || inherited == math.MaxInt64}
	if inherited == math.MaxInt64 {
		inherited = 0
	}
	m.Budget = budget.New(cmp.Or(int64(set), inherited, machineMemory()/4*3))
	m.leave(0)
	return m
}

// leave sets Go's limit to leave the kernel enough memory for the given number of sockets.
func (m *memory) leave(sockets int) {
	if !m.ours || m.Budget == nil {
		return
	}
	limit := max(m.Limit()/2, m.Limit()-int64(sockets)*kernelPerSocket)
	if diff := limit - m.set; diff < -m.Limit()/100 || diff > m.Limit()/100 { // setting it briefly stops the world
		m.set = limit
		debug.SetMemoryLimit(limit)
	}
}

// start keeps Go's limit up to date, releases memory after bursts, and logs memory use once a
// minute. stop ends the loop and waits for it.
func (m *memory) start(sockets func() int) (stop func()) {
	ctx, cancel := context.WithCancel(context.Background())
	var task sync.WaitGroup
	if m.Budget != nil {
		task.Go(func() {
			tick := time.NewTicker(sampleEvery)
			defer tick.Stop()
			var burst bursts
			for reportedAt := time.Now(); ; {
				select {
				case <-ctx.Done():
					return
				case <-tick.C:
				}
				m.leave(sockets())
				if burst.over(heapUse()) {
					debug.FreeOSMemory()
				}
				if time.Since(reportedAt) >= memoryLogEvery {
					reportedAt = time.Now()
					m.report(sockets())
				}
			}
		})
	}
	return func() {
		cancel()
		task.Wait()
	}
}

func (m *memory) report(sockets int) {
	const mib = 1 << 20
	args := []any{"limit_mib", m.Limit() / mib, "live_mib", m.Live() / mib}
	for what := range budget.Kinds {
		args = append(args, what.String()+"_mib", m.Used(what)/mib)
	}
	m.log.Info("memory in use", append(args, "sockets", sockets)...)
}
