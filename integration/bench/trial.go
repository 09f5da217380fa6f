package main

import (
	"context"
	"fmt"
	"os"
	"runtime"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/weftsync/weft/integration/local"
	"github.com/weftsync/weft/internal/flow"
)

// trial serves a measurement as testing.T serves a test. No figure is valid after an error, so the
// first error ends the trial: its processes are stopped, and runTrial returns the error.
type trial struct {
	// Fixed after construction.
	options
	ctx    context.Context // ends with the first error
	cancel context.CancelCauseFunc

	// Owned by the trial's own goroutine.
	cleanups []func()
	programs []*local.Program // the servers that the trial has started
}

func runTrial(ctx context.Context, o options, measure func(*trial)) error {
	t := &trial{options: o}
	t.ctx, t.cancel = context.WithCancelCause(ctx)
	defer t.cancel(nil)
	var running sync.WaitGroup
	running.Go(func() { measure(t) })
	running.Wait()
	for _, cleanup := range slices.Backward(t.cleanups) {
		cleanup()
	}
	return context.Cause(t.ctx)
}

// run runs a nested trial, which is cleaned up before run returns. Its failure also fails t.
func (t *trial) run(name string, measure func(*trial)) {
	if err := runTrial(t.ctx, t.options, measure); err != nil {
		t.failf("%s: %w", name, err)
	}
}

// check fails the trial and ends the calling goroutine, unless err is nil.
func (t *trial) check(err error) {
	if err != nil {
		t.cancel(err)
		runtime.Goexit()
	}
}

func (t *trial) failf(format string, args ...any) { t.check(fmt.Errorf(format, args...)) }

// cleanup registers a function for the end of the trial. Cleanups run in reverse order, and must not call check.
func (t *trial) cleanup(f func()) { t.cleanups = append(t.cleanups, f) }

func (t *trial) tempDir() string {
	dir, err := os.MkdirTemp("", "weft-bench-")
	t.check(err)
	t.cleanup(func() { _ = os.RemoveAll(dir) }) // the OS removes any leftovers
	return dir
}

func (t *trial) sleep(d time.Duration) {
	flow.Sleep(t.ctx, d, nil)
	t.check(t.ctx.Err())
}

// await polls a condition until it holds. The caller chooses the period, because polling loads the servers.
func (t *trial) await(event string, every, timeout time.Duration, holds func() bool) {
	for began := time.Now(); !holds(); t.sleep(every) {
		if time.Since(began) > timeout {
			t.failf("timed out after %v waiting for %s", timeout, event)
		}
	}
}

// steadyFor returns a condition that is true once holds has been true without interruption for d.
func steadyFor(d time.Duration, holds func() bool) func() bool {
	since := time.Now()
	return func() bool {
		if !holds() {
			since = time.Now()
		}
		return time.Since(since) >= d
	}
}

// parallel calls do for each number below count, with at most limit calls at a time.
func (t *trial) parallel(count, limit int, do func(n int)) {
	var next atomic.Int64
	var workers sync.WaitGroup
	for range limit {
		workers.Go(func() {
			for n := int(next.Add(1)); n <= count && t.ctx.Err() == nil; n = int(next.Add(1)) {
				do(n - 1)
			}
		})
	}
	workers.Wait()
	t.check(t.ctx.Err())
}

// withBackground runs background until foreground ends, and waits for both.
func (t *trial) withBackground(background func(context.Context), foreground func()) {
	ctx, stop := context.WithCancel(t.ctx)
	var running sync.WaitGroup
	defer running.Wait()
	defer stop()
	running.Go(func() { background(ctx) })
	foreground()
}
