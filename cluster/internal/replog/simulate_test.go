package replog

import (
	"flag"
	"fmt"
	"runtime/debug"
	"sync"
	"sync/atomic"
	"testing"
)

var (
	seeds   = flag.Int("seeds", 0, "how many worlds TestSimulation runs; 0: 10 000, under the race detector 300")
	oneSeed = flag.Uint64("seed", 0, "run only this world, and print its trace")
)

// TestSimulation runs many worlds, each with its own faults, and checks the invariants in all of
// them: nothing acknowledged is lost, nothing is applied twice, every client sees everything in
// order, and a replay of the log reaches the owner's state.
func TestSimulation(t *testing.T) {
	if *oneSeed != 0 {
		if err := simulate(*oneSeed, newSimScripts(), t.Logf); err != nil {
			t.Fatal(err)
		}
		return
	}
	defer debug.SetGCPercent(debug.SetGCPercent(800)) // the heap is tiny, and nearly all garbage
	n := *seeds
	if n == 0 {
		n = defaultSeeds
		if testing.Short() {
			n = 100
		}
	}
	if seed, err := firstFailure(n); err != nil {
		t.Fatalf("seed %d: %v\nto reproduce: go test -run TestSimulation ./cluster/internal/replog -seed %d -v", seed, err, seed)
	}
}

// firstFailure runs worlds, two at a time, until one fails.
func firstFailure(n int) (seed uint64, err error) {
	var next atomic.Uint64
	var mu sync.Mutex
	var all sync.WaitGroup
	for range 2 {
		all.Go(func() {
			scripts := newSimScripts()
			for s := next.Add(1); s <= uint64(n); s = next.Add(1) {
				if e := simulate(s, scripts, nil); e != nil {
					mu.Lock()
					if err == nil || s < seed {
						seed, err = s, e
					}
					mu.Unlock()
					next.Store(uint64(n))
				}
			}
		})
	}
	all.Wait()
	return seed, err
}

// simulate runs one world to its end.
func simulate(seed uint64, scripts *simScripts, logf func(string, ...any)) (err error) {
	defer func() {
		switch p := recover().(type) {
		case nil:
		case violation:
			err = fmt.Errorf("violation: %w", p)
		default:
			err = fmt.Errorf("panic: %v\n%s", p, debug.Stack())
		}
	}()
	w := newWorld(seed, scripts, logf)
	for range simSteps {
		w.step()
	}
	w.rest()
	w.check()
	return nil
}
