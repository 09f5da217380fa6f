package owner

import (
	"context"
	"fmt"
	"log/slog"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/weftsync/weft/cluster/internal/replog"
	"github.com/weftsync/weft/internal/flow"
	"github.com/weftsync/weft/internal/observe/overload"
)

// withTraffic returns the gauge of a node that has messages until the test ends, and keeps up with them.
func withTraffic(t *testing.T) *overload.Gauge {
	g := &overload.Gauge{Probe: func() time.Duration { return 0 }}
	var tasks sync.WaitGroup
	t.Cleanup(tasks.Wait)
	tasks.Go(func() { g.Watch(t.Context(), slog.New(slog.DiscardHandler)) })
	tasks.Go(func() {
		for flow.Sleep(t.Context(), 100*time.Millisecond, nil) {
			g.Count(1000)
		}
	})
	time.Sleep(2 * time.Second)
	return g
}

// boards loads rooms through a queue with one slot. Each takes ten milliseconds.
type boards struct {
	*loadQueue
	tasks  sync.WaitGroup
	began  time.Time
	starts []string
}

func newBoards(g *overload.Gauge) *boards {
	return &boards{loadQueue: newLoadQueue(g, 1), began: time.Now()}
}

func (b *boards) load(ctx context.Context, name string, p replog.Priority) *loadTicket {
	ticket := &loadTicket{urgent: new(atomic.Bool), waiting: p}
	b.tasks.Go(func() {
		defer b.await(ctx, ticket)()
		if ctx.Err() == nil {
			b.starts = append(b.starts, fmt.Sprint(name, " at ", time.Since(b.began)))
			time.Sleep(10 * time.Millisecond)
		}
	})
	synctest.Wait()
	return ticket
}

func (b *boards) expect(t *testing.T, starts ...string) {
	t.Helper()
	if b.tasks.Wait(); !slices.Equal(b.starts, starts) {
		t.Errorf("got %q, want %q", b.starts, starts)
	}
}

func TestRoomsWithWaitingEditsLoadFirstAndTheOthersLeaveCPU(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := newBoards(withTraffic(t))
		b.load(t.Context(), "first", replog.NobodyWaits)
		b.load(t.Context(), "idle", replog.NobodyWaits)
		woken := b.load(t.Context(), "edited during a rest", replog.NobodyWaits)
		b.load(t.Context(), "joined", replog.JoinWaits)
		b.load(t.Context(), "edited", replog.EditWaits)
		b.load(t.Context(), "holding up its partition", replog.NobodyWaits).urgent.Store(true)
		time.Sleep(45 * time.Millisecond)
		b.raise(woken, replog.EditWaits)
		b.expect(t, "first at 0s", "edited at 10ms", "holding up its partition at 20ms", "joined at 30ms", "edited during a rest at 45ms", "idle at 75ms")
	})
}

func TestJoinsYieldOnlyOnAnOverloadedNode(t *testing.T) {
	for lag, second := range map[time.Duration]string{5 * time.Millisecond: "10ms", 15 * time.Millisecond: "20ms"} {
		synctest.Test(t, func(t *testing.T) {
			g := new(overload.Gauge)
			for range 100 {
				g.Sample(overload.Wait{ForCPU: lag}, time.Second)
			}
			if g.Level().Batch == 0 {
				t.Fatalf("a lag of %v does not make the node batch", lag)
			}
			b := newBoards(g)
			b.load(t.Context(), "one", replog.JoinWaits)
			b.load(t.Context(), "two", replog.JoinWaits)
			b.expect(t, "one at 0s", "two at "+second)
		})
	}
}

func TestIdleNodeLoadsWithoutDelays(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := newBoards(new(overload.Gauge))
		ctx, cancel := context.WithCancel(t.Context())
		b.load(t.Context(), "one", replog.NobodyWaits)
		b.load(ctx, "no longer needed", replog.EditWaits)
		b.load(t.Context(), "two", replog.NobodyWaits)
		cancel()
		b.expect(t, "one at 0s", "two at 10ms")
	})
}

func TestStuckLoadLosesItsSlot(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := newBoards(new(overload.Gauge))
		defer b.await(t.Context(), &loadTicket{urgent: new(atomic.Bool)})()
		b.load(t.Context(), "next", replog.EditWaits)
		b.expect(t, fmt.Sprint("next at ", maxLoadSlotTime))
	})
}

func TestSlowLoadForEditsStaysAheadOfJoins(t *testing.T) {
	for _, took := range []time.Duration{3 * maxLoadSlotTime, 2 * maxLeadTime} {
		synctest.Test(t, func(t *testing.T) {
			b := newBoards(new(overload.Gauge))
			end := b.await(t.Context(), &loadTicket{urgent: new(atomic.Bool), waiting: replog.EditWaits})
			b.load(t.Context(), "joined", replog.JoinWaits)
			b.load(t.Context(), "edited", replog.EditWaits)
			time.Sleep(took)
			end()
			b.expect(t, fmt.Sprint("edited at ", maxLoadSlotTime), fmt.Sprint("joined at ", min(took, maxLeadTime)))
		})
	}
}
