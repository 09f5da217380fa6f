package edge

import (
	"context"
	"errors"
	"log/slog"
	"runtime"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/weftsync/weft/cluster/internal/clustertest"
	"github.com/weftsync/weft/cluster/internal/replog"
	"github.com/weftsync/weft/internal/driver"
	"github.com/weftsync/weft/internal/engine"
	"github.com/weftsync/weft/internal/flow"
	"github.com/weftsync/weft/internal/wire"
	"github.com/weftsync/weft/room"
)

// lastNode are the owners of a node that is alone.
type lastNode struct{ Owners }

func (lastNode) Alone() bool { return true }

// peersLeave are the owners of a node whose peers leave soon after the first call.
type peersLeave struct {
	Owners
	at time.Time
}

func (p *peersLeave) Alone() bool {
	if p.at.IsZero() {
		p.at = time.Now().Add(time.Second)
	}
	return time.Now().After(p.at)
}

// busiestSecond returns the most events within any one second. The times are in order.
func busiestSecond(times []time.Duration) (peak int) {
	for from, to := 0, 0; from < len(times); from++ {
		for to < len(times) && times[to]-times[from] < time.Second {
			to++
		}
		peak = max(peak, to-from)
	}
	return peak
}

// The bounds are what the other nodes and the operator can rely on: no second brings more than perSecond clients, and
// the last socket closes in time. The node sees many cores, of which a container may have one.
func TestSocketsCloseEvenlyAndInTime(t *testing.T) {
	defer runtime.GOMAXPROCS(runtime.GOMAXPROCS(32))
	const timeout = 40 * time.Second
	for _, c := range []struct {
		name       string
		sockets    int
		idle, last bool
		rate       int
		noDeadline bool
		peersLeave bool

		perSecond int
		within    time.Duration
	}{
		{name: "a busy node", sockets: 100, perSecond: 30, within: 5 * time.Second},
		{name: "a full node", sockets: 5000, perSecond: 550, within: 10 * time.Second},
		{name: "a full node without a deadline", sockets: 6000, noDeadline: true, perSecond: 220, within: 30 * time.Second},
		{name: "one socket", sockets: 1, perSecond: 1},
		{name: "an idle node", sockets: 500, idle: true, perSecond: 500, within: time.Second},
		{name: "an idle node with very many", sockets: 100_000, idle: true, perSecond: 11_000, within: 10 * time.Second},
		{name: "the last node", sockets: 500, last: true, perSecond: 500, within: time.Second},
		{name: "the peers leave midway", sockets: 250, peersLeave: true, perSecond: 250, within: 2 * time.Second},
		{name: "a set rate, even if idle", sockets: 200, idle: true, rate: 10, perSecond: 11, within: 20 * time.Second},
		{name: "a set rate that is too slow", sockets: 3200, rate: 10, perSecond: 110, within: 33 * time.Second},
	} {
		t.Run(c.name, func(t *testing.T) {
			e, end := offline(t, func(config *Config) {
				config.DrainRate = c.rate
				if c.last {
					config.Owners = lastNode{}
				}
				if c.peersLeave {
					config.Owners = &peersLeave{}
				}
			})
			defer end()
			synctest.Test(t, func(t *testing.T) {
				var tasks sync.WaitGroup
				t.Cleanup(tasks.Wait)
				e.env.Load.Probe = func() time.Duration { return 0 }
				tasks.Go(func() { e.env.Load.Watch(t.Context(), slog.New(slog.DiscardHandler)) })
				tasks.Go(func() {
					for !c.idle && flow.Sleep(t.Context(), 100*time.Millisecond, nil) {
						e.env.Load.Count(1000)
					}
				})
				time.Sleep(2 * time.Second)

				ctx, cancel := context.WithTimeout(t.Context(), timeout)
				defer cancel()
				if c.noDeadline {
					ctx = t.Context()
				}
				began := time.Now()
				var times []time.Duration
				closed := e.closeAtRate(ctx, c.sockets, func(int) { times = append(times, time.Since(began)) })
				if closed != c.sockets || len(times) != closed {
					t.Fatalf("%d calls, and %d of %d sockets reported as closed", len(times), closed, c.sockets)
				}
				if peak := busiestSecond(times); peak > c.perSecond {
					t.Errorf("%d sockets were closed within a second, want at most %d", peak, c.perSecond)
				}
				if took := time.Since(began); took > c.within {
					t.Errorf("it took %v, want at most %v", took, c.within)
				}
			})
		})
	}
}

func TestLeavingEdgeServesBackendsUntilItFailsThem(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		e, end := offline(t, nil)
		defer end()
		join := func(id string) (*clustertest.RecordingSocket, error) {
			socket := new(clustertest.RecordingSocket)
			s, err := e.admit("r", room.ConnectOptions{ID: id, Client: "c", Socket: socket})
			if err == nil {
				s.enterLocked()
			}
			return socket, err
		}
		page, _ := join(driver.NewSessionID())
		feed, _ := join(driver.NewHiddenSessionID())
		e.ClosePaced(t.Context(), wire.CloseRestart)
		if len(page.Recorded()) != 1 || len(feed.Recorded()) != 0 {
			t.Errorf("the page got %q, and the feed %q", page.Recorded(), feed.Recorded())
		}
		if _, err := join(driver.NewSessionID()); !errors.Is(err, ErrLeft) {
			t.Errorf("a new page got %v", err)
		}
		agent, err := join(driver.NewSessionID() + engine.AgentMark)
		if err != nil {
			t.Errorf("a backend's presence got %v", err)
		}
		answer := make(chan error, 1)
		go func() {
			_, err := e.UrgentQuery(t.Context(), replog.Item{Kind: replog.ItemSessions, Room: "r"})
			answer <- err
		}()
		synctest.Wait()
		if len(answer) > 0 {
			t.Fatalf("a question did not wait for its answer: %v", <-answer)
		}

		e.FailRequests()
		if err := <-answer; !errors.Is(err, ErrNoAnswer) || len(feed.Recorded()) != 1 || len(agent.Recorded()) != 1 {
			t.Errorf("the question got %v, the feed %q, and the presence %q", err, feed.Recorded(), agent.Recorded())
		}
	})
}
