package overload

import (
	"context"
	"log/slog"
	"math/rand/v2"
	"strings"
	"testing"
	"testing/synctest"
	"time"
)

// node feeds a gauge on a fake clock.
type node struct {
	Gauge
	log strings.Builder
}

// run plays a near Redis, whose round trips are slow only because it is busy.
func (n *node) run(d, socketWait, redisRound time.Duration) {
	for range d / samplePause {
		time.Sleep(samplePause)
		if n.AppendedTo("", redisRound) {
			n.Pinged("", ms)
		}
		n.Sample(Wait{InQueue: socketWait}, samplePause)
		n.review(samplePause, slog.New(slog.NewTextHandler(&n.log, nil)))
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
				n.run(5*time.Second, 0, ms)
				if n.Level().from > 0 || n.Overloaded() != "" || n.Refuses() {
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

func TestLogNeverCallsAnOverloadedNodeWell(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var n node
		saysOver := func() bool { return strings.HasSuffix(n.log.String(), "is over\"\n") }
		for round := range 6 {
			if n.run(5*time.Second, 30*ms, ms); saysOver() {
				t.Fatalf("during overload %d:\n%s", round, &n.log)
			}
			if n.run(5*time.Second, 0, ms); n.Overloaded() != "" {
				t.Errorf("the metric outlasts overload %d", round)
			}
		}
		if n.run(warnEvery, 0, ms); !saysOver() || strings.Count(n.log.String(), "\n") != 4 {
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
		n := node{Gauge: Gauge{traffic: trafficAt(manyMessages-1, &levels[0])}}
		if n.run(5*time.Second, 3*ms, ms); n.Level().from > 0 {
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

func TestShortOverloadDoesNotSlowEdits(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var n node
		n.run(5*time.Second, 5*ms, ms)
		before := *n.Level()
		if n.run(400*ms, 200*ms, ms); *n.Level() != before {
			t.Errorf("a stall has changed the level from %+v to %+v", before, n.Level())
		}
		n.run(400*ms, 200*ms, ms)
		if now := *n.Level(); now.Presence <= before.Presence || now.Batch != before.Batch || now.Gather != before.Gather || now.Edits > 0 {
			t.Errorf("from %+v to %+v", before, now)
		}
	})
}

func TestRecurringSpikesHoldNoEditAfterwards(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var n node
		for range 20 {
			n.run(time.Second, 200*ms, ms)
			n.run(2*time.Second, 0, ms)
			if now := n.Level(); now.Batch > 24*ms || now.Gather > ms {
				t.Fatalf("a node without lag holds edits: %+v", now)
			}
		}
	})
}

func TestNodeThatRestsBetweenBurstsKeepsEveryMoveAndHoldsNoEdit(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var n node
		n.run(5*time.Second, 40*ms, ms)
		for range 500 {
			n.run(2*samplePause, 15*ms, ms)
			n.run(samplePause, 0, ms)
		}
		if now := n.Level(); now.from == 0 || now.Batch > 0 || now.Presence > 0 {
			t.Errorf("want batches of presence only, got %+v", now)
		}
	})
}

func TestBurstsDoNotHideASlowRedis(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var n node
		for range 250 {
			n.run(samplePause, 12*ms, 70*ms)
			n.run(samplePause, 0, 70*ms)
		}
		if cause := n.Overloaded(); cause != Redis {
			t.Errorf("the cause is %q", cause)
		}
	})
}

func TestBoundsWidenWithTheLagButNotWithoutEnd(t *testing.T) {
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
			for pause := time.Second; pause <= 5*time.Second; pause += 250 * ms {
				recovery := 6 * time.Second
				if spike.lag >= severeLag && pause <= 3*spike.length { // far behind for a quarter of the time: that is a load
					recovery += holds[len(holds)-1]
				}
				for _, spikes := range []int{3, 4, 14} {
					var n node
					for range spikes {
						n.run(pause, lightLag, ms)
						n.run(spike.length, spike.lag, ms)
					}
					if n.run(recovery, lightLag, ms); n.Level().Presence > 0 || n.Level().Batch > 0 {
						t.Errorf("after %d spikes of %v, %v apart, the node still slows its users: %+v", spikes, spike, pause, n.Level())
					}
					if n.run(4*time.Second, 0, ms); n.Level().from > 0 {
						t.Errorf("after %d spikes of %v, %v apart, the node does not recover: %+v", spikes, spike, pause, n.Level())
					}
				}
			}
		}
	})
}

// By chance, uneven spikes can pass for a load, whose level is then held.
func TestNodeMostlyRecoversAsSoonFromUnevenSpikes(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const nodes = 200
		random, slow := rand.New(rand.NewPCG(0, 0)), 0
		for range nodes {
			var n node
			for range 3 + random.IntN(12) {
				spike := kindsOfSpikes[random.IntN(len(kindsOfSpikes))]
				n.run(250*ms+time.Duration(random.IntN(4000))*ms, lightLag, ms)
				n.run(spike.length, spike.lag, ms)
			}
			if n.run(6*time.Second, 0, ms); n.Level().Presence > 0 || n.Level().Batch > 0 {
				slow++
			}
			if n.run(34*time.Second, 0, ms); n.Level().Presence > 0 || n.Level().Batch > 0 {
				t.Errorf("the longest hold is over, and the node still slows its users: %+v", n.Level())
			}
		}
		if slow > nodes/20 {
			t.Errorf("six seconds after the last spike, %d of %d nodes still slow their users", slow, nodes)
		}
	})
}

// On a real node near its limit, a slower pace halves the usual lag and does nothing about the peaks.
func TestPeaksOfABusyNodeEndNoHold(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		for _, peak := range []time.Duration{6 * ms, 9 * ms, 12 * ms} {
			for apart := 2 * time.Second; apart <= 10*time.Second; apart += time.Second {
				var n node
				changes := 0
				for passed := time.Duration(0); passed < 3*time.Minute; passed += samplePause {
					pace, lag := n.Level().Presence, 1500*time.Microsecond
					if pace > 0 {
						lag /= 2
					}
					if passed%apart < 600*ms {
						lag = peak
					}
					if n.run(samplePause, lag, ms); passed > 2*time.Minute && n.Level().Presence != pace {
						changes++
					}
				}
				if changes > 4 {
					t.Errorf("with peaks of %v, %v apart, the pace has changed %d times in a minute", peak, apart, changes)
				}
			}
		}
	})
}

func TestRareSpikesOfABusyNodeHoldNothing(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		for _, usual := range []time.Duration{1100 * time.Microsecond, 5 * ms, 7 * ms} {
			var n node
			n.run(20*time.Second, usual, ms)
			pace := n.Level().Presence
			for spike := range 8 {
				n.run(500*ms, 40*ms, ms)
				if n.run(2*time.Second, usual, ms); n.Level().Presence != pace {
					t.Errorf("at a lag of %v, after spike %d: %+v", usual, spike, n.Level())
				}
				n.run(20*time.Second, usual, ms)
			}
		}
	})
}

func TestRippleOfASteadyLoadEndsNoHold(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var n node
		changes := 0
		for passed := time.Duration(0); passed < 90*time.Second; passed += samplePause {
			pace, lag := n.Level().Presence, 10*ms
			if pace > 0 { // the node keeps up
				lag = []time.Duration{ms, 4 * ms}[passed/(2*time.Second)%2]
			}
			if n.run(samplePause, lag, ms); passed > 30*time.Second && n.Level().Presence != pace {
				changes++
			}
		}
		if changes > 6 {
			t.Errorf("the pace has changed %d times in a minute", changes)
		}
	})
}

// A real node with full boards near its limit lags by 1 to 3 ms, and stalls every few seconds whatever its pace.
func TestStallsOfABusyNodeSeldomHoldAnOverload(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		for _, usual := range []time.Duration{ms, 2 * ms, 3 * ms, 5 * ms} {
			const stalls = 1000
			var n node
			random, held := rand.New(rand.NewPCG(0, 0)), 0
			for range stalls {
				n.run(400*ms, time.Duration(15+random.IntN(45))*ms, ms)
				if n.run(time.Second+time.Duration(random.IntN(3000))*ms, usual, ms); n.Level().Overloaded {
					held++
				}
			}
			if held > stalls/4 {
				t.Errorf("at a lag of %v, an overload lasted from %d of %d stalls to the next", usual, held, stalls)
			}
		}
	})
}

func TestStallsEndNoHoldOfARealOverload(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		for _, apart := range []time.Duration{3 * time.Second, 10 * time.Second} {
			var n node
			quicker := 0
			for passed := time.Duration(0); passed < 3*time.Minute; passed += samplePause {
				lag := 40 * ms
				if n.Level().Overloaded && passed%apart >= 200*ms { // the node keeps up, and does not stall
					lag = 3 * ms
				}
				was := n.Level().Overloaded
				if n.run(samplePause, lag, ms); passed > time.Minute && was && !n.Level().Overloaded {
					quicker++
				}
			}
			if quicker > 6 {
				t.Errorf("with stalls %v apart, the node has tried a quicker pace %d times in two minutes", apart, quicker)
			}
		}
	})
}

// heldNode has learnt that it needs its slowest pace. Its lag at that pace swings between two values.
func heldNode(low, high time.Duration) *node {
	n := new(node)
	for step := range int(30 * time.Second / window) {
		lag := 40 * ms
		if n.Level().Presence == SlowestPresence {
			lag = []time.Duration{low, high}[step%2]
		}
		n.run(window, lag, ms)
		n.endWindow(10_000)
	}
	return n
}

func TestHoldEndsWhenTheTrafficFallsButNotInAStall(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		for _, high := range []time.Duration{3 * ms, 30 * ms} {
			n := heldNode(3*ms, high)
			windows := func(count int, rate float64) {
				for range count {
					n.endWindow(rate)
					n.run(window, ms, ms)
				}
			}
			windows(2, 2000)
			if windows(1, 10_000); n.Level().Presence != SlowestPresence {
				t.Errorf("a second of few messages has ended the hold: %+v", n.Level())
			}
			if windows(3, 2000); n.Level().Presence > 0 {
				t.Errorf("after lags of up to %v, the hold outlasts the traffic: %+v", high, n.Level())
			}
		}
	})
}
