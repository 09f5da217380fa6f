package server

import (
	"log/slog"
	"math"
	"runtime/debug"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/weftsync/weft/internal/memory/budget"
)

// inheritLimit has the effect of GOMEMLIMIT until the test ends.
func inheritLimit(t *testing.T, limit int64) {
	before := debug.SetMemoryLimit(limit)
	t.Cleanup(func() { debug.SetMemoryLimit(before) })
}

func TestMemoryLimitPrecedence(t *testing.T) {
	const unset = math.MaxInt64
	for _, c := range []struct {
		name            string
		flag            int
		inherited, want int64
	}{
		{"three quarters by default", 0, unset, budget.MachineMemory() / 4 * 3},
		{"GOMEMLIMIT", 0, 3 << 30, 3 << 30},
		{"flag", 1 << 30, unset, 1 << 30},
		{"flag over GOMEMLIMIT", 1 << 30, 3 << 30, 1 << 30},
	} {
		t.Run(c.name, func(t *testing.T) {
			if c.want == 0 {
				t.Skip("this system does not report its memory")
			}
			inheritLimit(t, c.inherited)
			m := newMemory(c.flag, slog.New(slog.DiscardHandler))
			if goLimit := debug.SetMemoryLimit(-1); m.Limit() != c.want || goLimit != c.want {
				t.Errorf("budget %d, Go's limit %d, want %d", m.Limit(), goLimit, c.want)
			}
		})
	}
}

func TestGoLimitLeavesKernelMemoryForSockets(t *testing.T) {
	const limit = 1 << 30
	for _, c := range []struct {
		name          string
		flag          int
		sockets, want int64
	}{
		{"4 KiB each", limit, 50_000, limit - 50_000*4096},
		{"at most half", limit, 1_000_000, limit / 2},
		{"GOMEMLIMIT is left alone", 0, 50_000, limit},
	} {
		synctest.Test(t, func(t *testing.T) {
			inheritLimit(t, limit)
			var sockets atomic.Int64
			stop := newMemory(c.flag, slog.New(slog.DiscardHandler)).start(func() int { return int(sockets.Load()) })
			defer stop()
			expect := func(open, want int64) {
				sockets.Store(open)
				time.Sleep(sampleInterval)
				synctest.Wait()
				if got := debug.SetMemoryLimit(-1); got != want {
					t.Errorf("%s: Go's limit is %d with %d sockets, want %d", c.name, got, open, want)
				}
			}
			expect(c.sockets, c.want)
			expect(0, limit)
		})
	}
}

func TestMemoryUseIsLoggedOnceAMinute(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		inheritLimit(t, math.MaxInt64)
		var log strings.Builder
		stop := newMemory(1<<30, slog.New(slog.NewTextHandler(&log, nil))).start(func() int { return 7 })
		time.Sleep(3*time.Minute + 30*time.Second)
		stop()
		for _, part := range []string{"\n", "limit_mib=1024 ", "live_mib=", "reading_mib=", "sockets=7"} {
			if n := strings.Count(log.String(), part); n != 3 {
				t.Errorf("%q appears %d times, want 3:\n%s", part, n, &log)
			}
		}
	})
}

func TestMemoryIsReleasedOnceAfterABurst(t *testing.T) {
	var b bursts
	for _, step := range []struct {
		name            string
		allocated, live uint64 // MiB
		samples, want   int
	}{
		{"idle, with little to gain", 10, 5, 100, 0},
		{"a burst and a short pause", 100, 50, idleSamples, 0},
		{"a burst and a longer pause", 200, 50, idleSamples + 1, 1},
		{"another soon after", 300, 50, cooldownSamples - 1, 0},
		{"later", 300, 50, 1000, 1},
		{"a burst smaller than the heap", 340, 50, 1000, 0},
	} {
		got := 0
		for range step.samples {
			if b.over(step.allocated<<20, step.live<<20) {
				got++
			}
		}
		if got != step.want {
			t.Errorf("%s: %d releases, want %d", step.name, got, step.want)
		}
	}
}
