package pacing

import (
	"math"
	"slices"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/weftsync/weft/internal/overload"
)

const (
	µs = time.Microsecond
	// smooth is the least moves a second of a cursor that nothing slows.
	smooth = 30
)

func inWorld(t *testing.T, rooms, size int, cost, distance time.Duration, test func(*world)) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t.Context(), rooms, size, cost, distance)
		defer w.close()
		test(w)
	})
}

// The loads go from two thirds of what the node can do unpaced to eight times that.
func TestEverySteadyLoadSettles(t *testing.T) {
	t.Run("without stalls", func(t *testing.T) { sweepLoads(t, func(*world) {}, 4) })
	t.Run("with stalls", func(t *testing.T) { sweepLoads(t, (*world).stallOften, 5) })
}

// sweepLoads allows so many changes of pace a minute, on average over the loads.
func sweepLoads(t *testing.T, prepare func(*world), meanChanges int64) {
	const rooms, size, minutes = 10, 4, 3
	paces := []time.Duration{0, 85 * ms, 225 * ms, overload.SlowestPresence}
	var loads, changes atomic.Int64
	t.Cleanup(func() {
		if changes.Load() > meanChanges*minutes*loads.Load() && loads.Load() > 1 {
			t.Errorf("on average, the pace changes more than %d times a minute: %d times under %d loads", meanChanges, changes.Load(), loads.Load())
		}
	})
	for cost := 500 * µs; cost < 6500*µs; cost = (cost * 115 / 100).Round(µs) {
		busy := func(pace time.Duration) float64 { return float64(rooms*size*cost) / float64(max(pace, quickest+ms)) }
		enough := slices.IndexFunc(paces, func(pace time.Duration) bool { return busy(pace) < 1 })
		// Twice a minute, the node tries the next lower level. If a pace is only just enough, the node may take that or
		// the next. It then tries to leave both, and at worst falls behind just after each long trial.
		right, mostChanges, leastSteadiness := paces[enough:enough+1], 6*minutes, 0.9
		if busy(paces[enough]) > 0.7 {
			right, mostChanges, leastSteadiness = paces[enough:min(enough+2, len(paces))], 16*minutes, 0
		}
		t.Run(cost.String(), func(t *testing.T) {
			t.Parallel()
			inWorld(t, rooms, size, cost, 0, func(w *world) {
				prepare(w)
				time.Sleep(time.Minute)
				s := w.watch(minutes * time.Minute)
				loads.Add(1)
				changes.Add(int64(s.changes))
				if !slices.Contains(right, s.usual) || s.steadiness < leastSteadiness || s.changes > mostChanges || s.refused {
					t.Errorf("the level does not settle at one of %v: %+v", right, s)
				}
				if s.slowest < 0.9*s.quickest {
					t.Errorf("the cursors move %.1f to %.1f times a second", s.slowest, s.quickest)
				}
				if math.Abs(s.overloaded-s.noticeable) > 0.15 || s.unwarned || s.noticeable == 0 && w.warns() || w.logged("Redis") > 0 {
					t.Errorf("the metric or the log disagrees with the level: %+v\n%s", s, &w.log)
				}
			})
		})
	}
}

func TestCrowdsAndDistanceDoNotRaiseTheLevel(t *testing.T) {
	for _, c := range []struct {
		name           string
		rooms, size    int
		cost, distance time.Duration
		pace           time.Duration // of the level at which the node keeps up
	}{
		{name: "a quiet node", rooms: 4, size: 4, cost: 50 * µs},
		{name: "a crowd on a quiet node", rooms: 1, size: 60, cost: µs},
		{name: "two pages, and Redis in another region", rooms: 1, size: 2, distance: 40 * ms},
		{name: "Redis on another continent", rooms: 4, size: 4, distance: 180 * ms},
		{name: "a little too much, and a distant Redis", rooms: 10, size: 4, cost: 900 * µs, distance: 80 * ms, pace: 85 * ms},
	} {
		t.Run(c.name, func(t *testing.T) {
			inWorld(t, c.rooms, c.size, c.cost, c.distance, func(w *world) {
				long := 5 * time.Second
				if c.pace > 0 {
					long = 30 * time.Second
				}
				time.Sleep(long)
				s := w.watch(2 * long)
				if s.usual != c.pace || s.steadiness < 0.9 || s.changes > 6 || s.refused {
					t.Errorf("the level does not settle at %v: %+v", c.pace, s)
				}
				if s.slowest < 0.9*s.quickest || c.pace == 0 && c.size < 40 && s.slowest < smooth {
					t.Errorf("the cursors move %.1f to %.1f times a second", s.slowest, s.quickest)
				}
				if s.overloaded > 0 || w.logged("answers slowly") > 0 || w.logged("far away") != min(int(c.distance), 1) {
					t.Errorf("the metric says overloaded for %.2f of the time, and the log:\n%s", s.overloaded, &w.log)
				}
			})
		})
	}
}

// A surge that meets a trial's quick pace can leave the node seconds behind. It then rightly refuses until it has caught up.
func TestSurgeAroundATrialRefusesOnlyOnANodeFarBehind(t *testing.T) {
	for _, surge := range []time.Duration{3 * ms, 4800 * µs} {
		for _, later := range []time.Duration{0, 100 * ms, 300 * ms, time.Second} {
			inWorld(t, 10, 4, 1200*µs, 0, func(w *world) {
				time.Sleep(30 * time.Second)
				for waited := time.Duration(0); w.load.Level().Presence > 0; waited += 10 * ms {
					if time.Sleep(10 * ms); waited > time.Minute {
						t.Fatal("the node tries no quicker pace")
					}
				}
				time.Sleep(later)
				w.locked(func() { w.cost = surge })
				var worst time.Duration
				for range 100 {
					time.Sleep(100 * ms)
					if worst = max(worst, w.backlog()); w.load.Refuses() && (worst < time.Second || later == time.Second) {
						t.Fatalf("at %v a move, from %v after a trial began, a node refuses that was at most %v behind", surge, later, worst)
					}
				}
				if s := w.watch(10 * time.Second); s.refused {
					t.Errorf("at %v a move, from %v after a trial began, the node goes on refusing: %+v", surge, later, s)
				}
			})
		}
	}
}

// The load steps from two thirds of what the node can do unpaced to nearly one and a half times that.
func TestLoadThatALittleMergingMastersRaisesNoAlarm(t *testing.T) {
	for _, cost := range []time.Duration{800 * µs, 900 * µs, ms, 1100 * µs} {
		inWorld(t, 10, 4, 500*µs, 0, func(w *world) {
			time.Sleep(5 * time.Second)
			w.locked(func() { w.cost = cost })
			if s := w.watch(20 * time.Second); s.usual != 85*ms || s.overloaded > 0 || w.warns() {
				t.Errorf("at %v a move: %+v\n%s", cost, s, &w.log)
			}
		})
	}
}

func TestLevelIsLeftSoonAfterMostPagesRest(t *testing.T) {
	for after := 12 * time.Second; after < 24*time.Second; after += time.Second { // around the start of the longest hold
		inWorld(t, 10, 4, 2500*µs, 0, func(w *world) {
			time.Sleep(after)
			w.locked(func() {
				for _, p := range w.pages[4:] {
					p.rests = true
				}
			})
			time.Sleep(6 * time.Second)
			if s := w.watch(5 * time.Second); s.slowest < smooth || s.overloaded > 0 {
				t.Errorf("after a load of %v: %+v", after, s)
			}
		})
	}
}

// A node with full boards stalls whenever it loads or saves some, or collects their garbage. By chance, stalls that follow
// each other closely can pass for a load, whose level is then held.
func TestStallsMostlySlowCursorsOnlyWhileTheyRecur(t *testing.T) {
	late := 0
	for _, apart := range slices.Repeat([]time.Duration{1500 * ms, 2 * time.Second, 3 * time.Second, 4 * time.Second}, 4) {
		inWorld(t, 4, 4, 600*µs, 0, func(w *world) {
			for range 10 {
				time.Sleep(apart)
				w.stall(300 * ms)
			}
			time.Sleep(8 * time.Second) // the shortest hold, and the metric's delay
			if s := w.watch(5 * time.Second); s.slowest >= smooth && s.overloaded == 0 {
				return
			}
			late++
			time.Sleep(25 * time.Second)
			if s := w.watch(5 * time.Second); s.slowest < smooth || s.overloaded > 0 {
				t.Errorf("the longest hold after stalls %v apart: %+v", apart, s)
			}
		})
	}
	if late > 2 {
		t.Errorf("%d nodes took more than 8 s to recover", late)
	}
}

func TestStallsOfAnOverloadedNodeRefuseNobodyAndKeepTheLogTrue(t *testing.T) {
	inWorld(t, 10, 4, 2500*µs, 0, func(w *world) {
		time.Sleep(30 * time.Second)
		for _, apart := range []time.Duration{6 * time.Second, 2 * time.Second, 9 * time.Second, 3 * time.Second, 6 * time.Second} {
			w.stall(300 * ms)
			if s := w.watch(apart); s.refused || s.slowest < 2 || !w.warns() {
				t.Errorf("in the %v after a stall: %+v\n%s", apart, s, &w.log)
			}
		}
	})
}

func TestPausesOfRedisAreNoOverload(t *testing.T) {
	for _, pause := range []time.Duration{300 * ms, 2 * time.Second} {
		inWorld(t, 4, 4, 0, ms, func(w *world) {
			for range 5 {
				time.Sleep(time.Second)
				over := time.Now().Add(pause)
				w.locked(func() {
					w.redisFree = func(at time.Time) time.Time { return at.Add(max(0, over.Sub(at))) }
				})
				time.Sleep(pause + 100*ms)
				if s := w.watch(time.Second); s.slowest < smooth || w.logged("\n") > 0 {
					t.Errorf("after a pause of %v: %+v\n%s", pause, s, &w.log)
				}
			}
		})
	}
}

// Every append then takes equally long, as it does with a distant Redis.
func TestRedisThatRunsOneSlowCommandAfterAnotherIsAnOverload(t *testing.T) {
	inWorld(t, 4, 4, 0, 0, func(w *world) {
		const command = 100 * ms
		w.locked(func() {
			w.redisFree = func(at time.Time) time.Time { return at.Truncate(command).Add(command) }
		})
		time.Sleep(10 * time.Second)
		if s := w.watch(time.Minute); s.overloaded < 0.8 || w.logged("answers slowly") == 0 || w.logged("short of CPU") > 0 {
			t.Errorf("%+v\n%s", s, &w.log)
		}
	})
}

func TestOnlyMovingCursorsMakeACrowd(t *testing.T) {
	inWorld(t, 1, 200, 0, 0, func(w *world) {
		rest := func(pages []*page, rests bool) {
			w.locked(func() {
				for _, p := range pages {
					p.rests = rests
				}
			})
			time.Sleep(2 * time.Second)
		}
		rest(w.pages[:2], true)
		rest(w.pages[:2], false)
		if s := w.watch(10 * time.Second); s.slowest < 0.9*s.quickest || s.quickest > 1.3/overload.SlowestPresence.Seconds() {
			t.Errorf("two cursors have rested in a crowd: %+v", s)
		}
		rest(w.pages[2:], true)
		if s := w.watch(5 * time.Second); s.slowest < smooth {
			t.Errorf("two presenters: %+v", s)
		}
	})
}
