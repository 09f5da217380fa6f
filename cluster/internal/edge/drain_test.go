package edge

import (
	"context"
	"log/slog"
	"runtime"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/weftsync/weft/internal/flow"
)

// amongOthers are the owners of a node that is not alone.
type amongOthers struct{ Owners }

func (amongOthers) Alone() bool { return false }

func TestSocketsMoveAsFastAsTheOtherNodesBear(t *testing.T) {
	const timeout = 40 * time.Second
	gentle := gentlePause / time.Duration(runtime.GOMAXPROCS(0))
	for name, c := range map[string]struct {
		sockets int
		ack     time.Duration // 0: there are no messages
		want    time.Duration
	}{
		"an idle node":                  {500, 0, 500 * quickPause},
		"quick answers":                 {200, time.Millisecond, 200 * gentle},
		"slow answers":                  {50, time.Second, 50 * waryPause},
		"slow answers, and many":        {5000, time.Second, timeout / 4},
		"more than there is time for":   {100_000, 0, timeout / 4},
		"one socket, which has no wait": {1, time.Second, 0},
	} {
		e, end := offline(t, func(c *Config) { c.DrainRate, c.Owners = 0, amongOthers{} })
		synctest.Test(t, func(t *testing.T) {
			defer end()
			var tasks sync.WaitGroup
			t.Cleanup(tasks.Wait)
			e.closed.Store(true)
			e.env.Load.Probe = func() time.Duration { return 0 }
			tasks.Go(func() { e.env.Load.Watch(t.Context(), slog.New(slog.DiscardHandler)) })
			tasks.Go(func() {
				for c.ack > 0 && flow.Sleep(t.Context(), 100*time.Millisecond, nil) {
					e.env.Load.Count(1000)
					e.noteAck(c.ack)
				}
			})
			time.Sleep(2 * time.Second)

			ctx, cancel := context.WithTimeout(t.Context(), timeout)
			defer cancel()
			began, calls := time.Now(), 0
			closed := e.closeInTurn(ctx, c.sockets, func(int) { calls++ })
			if took := time.Since(began); closed != c.sockets || calls != closed || took < c.want*9/10 || took > c.want+shortestSleep {
				t.Errorf("%s: %d sockets were closed in %v, want %v", name, calls, took, c.want)
			}
		})
	}
}
