package overload

import (
	"context"
	"log/slog"
	"strings"
	"testing"
	"testing/synctest"
	"time"
)

// recovery is how soon docs/operate.md promises that a node stops slowing its users.
const recovery = 10 * time.Second

// node feeds a gauge on a fake clock.
type node struct {
	Gauge
	log strings.Builder
}

// run simulates a nearby Redis, whose round trips are slow only because it is busy.
func (n *node) run(d, socketWait, redisRound time.Duration) {
	for range d / sampleInterval {
		time.Sleep(sampleInterval)
		if n.AppendedTo("", redisRound) {
			n.Pinged("", ms)
		}
		n.Sample(Wait{InQueue: socketWait}, sampleInterval)
		n.review(sampleInterval, slog.New(slog.NewTextHandler(&n.log, nil)))
	}
}

func TestGaugeNamesTheCause(t *testing.T) {
	for _, c := range []struct {
		name          string
		socket, round time.Duration
		cause         Cause
		refuses       bool
	}{
		{"quiet", 10 * time.Microsecond, ms, "", false},
		{"Redis in another zone", 0, 9 * ms, "", false},
		{"busy, but keeping up", 3 * ms, 10 * ms, "", false},
		{"short of CPU", 30 * ms, 100 * ms, Node, false},
		{"so short of CPU that Redis looks slow", 100 * ms, 600 * ms, Node, true},
		{"a slow Redis", ms, 70 * ms, Redis, false},
		{"a very slow Redis", ms, 400 * ms, Redis, true},
	} {
		t.Run(c.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				var n node
				n.run(10*time.Second, c.socket, c.round)
				if n.Overloaded() != c.cause || n.Refuses() != c.refuses {
					t.Errorf("cause %q, refuses %v", n.Overloaded(), n.Refuses())
				}
				n.run(recovery+2*time.Second, 0, ms)
				if *n.Level() != idleLevel || n.Overloaded() != "" || n.Refuses() {
					t.Errorf("after the load: %+v, cause %q", n.Level(), n.Overloaded())
				}
				log := n.log.String()
				if c.cause == "" && log != "" || c.cause != "" && (strings.Count(log, "\n") != 2 || !strings.Contains(log, warnings[c.cause])) {
					t.Errorf("want one warning and its end, or nothing without an overload:\n%s", log)
				}
			})
		})
	}
}

func TestLogNeverReportsAnOverloadedNodeAsHealthy(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var n node
		saysOver := func() bool { return strings.HasSuffix(n.log.String(), "is over\"\n") }
		for round := range 4 {
			if n.run(5*time.Second, 30*ms, ms); saysOver() {
				t.Fatalf("during overload %d:\n%s", round, &n.log)
			}
			if n.run(recovery, 0, ms); n.Overloaded() != "" {
				t.Errorf("the metric outlasts overload %d", round)
			}
		}
		if n.run(warnInterval, 0, ms); !saysOver() || strings.Count(n.log.String(), "\n") != 4 {
			t.Errorf("want two warnings, each with its end:\n%s", &n.log)
		}
	})
}

func TestOnePauseIsNoOverload(t *testing.T) {
	var g Gauge
	g.AppendedTo("", 5*time.Second)
	if g.Sample(Wait{ForCPU: 5 * time.Second}, 5*time.Second); g.Level().Presence > 0 || g.Refuses() {
		t.Errorf("%+v", g.Level())
	}
}

func TestNodeWithFewMessagesNeitherBatchesNorRefuses(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := node{Gauge: Gauge{traffic: trafficAt(minRateToBatch-1, &idleLevel)}}
		if n.run(5*time.Second, 3*ms, ms); *n.Level() != idleLevel {
			t.Errorf("%+v", n.Level())
		}
		if n.run(5*time.Second, time.Second, ms); n.Refuses() {
			t.Error("it refuses sockets")
		}
	})
}

func TestWatchMeasuresOnlyWhileThereAreMessages(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var g Gauge
		ctx, stop := context.WithCancel(t.Context())
		defer stop()
		go g.Watch(ctx, slog.New(slog.DiscardHandler))
		for _, c := range []struct {
			messages int
			want     Cause
		}{{0, ""}, {200, Redis}, {0, ""}} {
			for range 50 {
				g.Count(c.messages)
				g.AppendedTo("", 100*ms)
				g.Pinged("", ms)
				time.Sleep(100 * ms)
			}
			if g.Overloaded() != c.want {
				t.Errorf("with %d messages a round: cause %q", c.messages, g.Overloaded())
			}
		}
	})
}

func TestEveryWaitGrowsWithTheLag(t *testing.T) {
	last := idleLevel
	for lag := time.Duration(0); lag <= time.Second; lag += lag/20 + time.Microsecond {
		l := levelFor(min(lag, maxSmoothedLag), lag)
		if l.Batch < last.Batch || l.BatchPresence < last.BatchPresence || l.Gather < last.Gather ||
			l.GatherPresence < last.GatherPresence || l.Presence < last.Presence || l.Edits < last.Edits {
			t.Fatalf("at a lag of %v: %+v after %+v", lag, l, last)
		}
		last = l
	}
	if last.Presence != SlowestPresence || last.Batch+last.Gather > 250*ms {
		t.Errorf("the last level is %+v", last)
	}
}

func TestEditsWaitLongOnlyWhileTheNodeLags(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var n node
		for range 20 {
			n.run(3*time.Second, 200*ms, ms)
			n.run(time.Second, 0, ms)
			if now := n.Level(); now.Batch > 12*ms || now.Gather > ms {
				t.Fatalf("a node without lag holds edits: %+v", now)
			}
		}
	})
}

func TestBurstyNodeMergesNoMoveAndDelaysNoEdit(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var n node
		n.run(5*time.Second, 40*ms, ms)
		for range 500 {
			n.run(2*sampleInterval, 15*ms, ms)
			n.run(sampleInterval, 0, ms)
		}
		if now := n.Level(); now.BatchPresence == idleLevel.BatchPresence || now.Batch > 0 || now.Presence > 0 {
			t.Errorf("want batches of presence only, got %+v", now)
		}
	})
}

func TestBurstsDoNotHideASlowRedis(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var n node
		for range 250 {
			n.run(sampleInterval, 12*ms, 70*ms)
			n.run(sampleInterval, 0, 70*ms)
		}
		if cause := n.Overloaded(); cause != Redis {
			t.Errorf("the cause is %q", cause)
		}
	})
}

func TestBoundsWidenWithTheLagUpToALimit(t *testing.T) {
	for lag, want := range map[time.Duration]int{0: 100, 12 * ms: 300, time.Minute: 800} {
		var g Gauge
		for range 100 {
			g.Sample(Wait{ForCPU: lag}, time.Second)
		}
		if got := g.Widen(100); got != want {
			t.Errorf("at a lag of %v: got %d, want %d", lag, got, want)
		}
	}
}

func TestSlowMasterShowsAmongQuickOnes(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var n node
		for range 50 {
			n.AppendedTo("slow", 100*ms)
			n.Pinged("slow", ms)
			n.run(100*ms, 0, ms)
		}
		if cause := n.Overloaded(); cause != Redis {
			t.Errorf("the cause is %q", cause)
		}
	})
}

// lightLag is that of a real node at a third of its limit.
const lightLag = 150 * time.Microsecond

var kindsOfSpikes = []struct{ lag, length time.Duration }{
	{5 * ms, 400 * ms}, {5 * ms, time.Second}, {20 * ms, 200 * ms}, {20 * ms, 400 * ms}, {200 * ms, 400 * ms}, {200 * ms, time.Second},
}

func TestNodeRecoversFromRepeatedSpikes(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		for _, spike := range kindsOfSpikes {
			for pause := time.Second; pause <= 5*time.Second; pause += time.Second {
				var n node
				for range 14 {
					n.run(pause, lightLag, ms)
					n.run(spike.length, spike.lag, ms)
				}
				if n.run(recovery, lightLag, ms); n.Level().Presence > 0 || n.Level().Batch > 2*ms || n.Overloaded() != "" {
					t.Errorf("after spikes of %v, %v apart, the node still slows its users: %+v", spike, pause, n.Level())
				}
			}
		}
	})
}

// A real node with full boards near its limit lags by 1 to 3 ms, and stalls every few seconds whatever its pace.
func TestStallsOfABusyNodeAreNotReported(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		for _, usual := range []time.Duration{ms, 3 * ms} {
			var n node
			for range 20 {
				n.run(3*time.Second, usual, ms)
				n.run(400*ms, 60*ms, ms)
			}
			if n.log.Len() > 0 {
				t.Errorf("at a lag of %v:\n%s", usual, &n.log)
			}
		}
	})
}
