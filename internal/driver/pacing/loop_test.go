package pacing

import (
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"github.com/weftsync/weft/internal/observe/overload"
	"github.com/weftsync/weft/internal/testutil/race"
)

const µs = time.Microsecond

// The bounds are what docs/operate.md and the benchmarks promise.
const (
	// smoothRate is the minimum rate, in moves per second, of a cursor that is not throttled.
	smoothRate = 30
	// editBound is the 99th percentile of an edit's wait on a node that keeps up.
	editBound = 100 * ms
	// recovery is how soon after a load or a stall a node is back to normal.
	recovery = 10 * time.Second
)

// fullCost is the cost of a move at which 40 pages keep a node busy all the time, unless it slows them.
const fullCost = 775 * µs

func inWorld(t *testing.T, rooms, size int, cost, distance time.Duration, test func(*world)) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t.Context(), rooms, size, cost, distance)
		defer w.close()
		test(w)
	})
}

// A load is a multiple of what the node can do without slowing its pages.
func TestSteadyLoadKeepsEditsQuick(t *testing.T) {
	race.Skip(t)
	for _, load := range []float64{0.7, 1.2, 2, 4} {
		for stall, prepare := range map[time.Duration]func(*world){0: func(*world) {}, maxStall: (*world).stallOften} {
			t.Run(fmt.Sprint(load, " with stalls of ", stall), func(t *testing.T) {
				t.Parallel()
				inWorld(t, 10, 4, time.Duration(load*float64(fullCost)), 0, func(w *world) {
					prepare(w)
					time.Sleep(20 * time.Second)
					period := 30 * time.Second
					if stall > 0 {
						period = 3 * time.Minute // the longest stalls set the p99, so it takes many of them
					}
					s := w.observe(period)
					if s.editP50 > editBound/2 || s.editP99 > editBound+stall || s.refused {
						t.Errorf("edits wait too long, or pages are refused: %+v", s)
					}
					if possible := min(smoothRate, smoothRate/load); s.slowest < possible/2 {
						t.Errorf("a cursor moves %.1f times a second, where the node could pass on %.1f", s.slowest, possible)
					}
					if s.unwarned || w.logged("Redis") > 0 {
						t.Errorf("the log disagrees with the metric: %+v\n%s", s, &w.log)
					}
					w.locked(func() { w.cost = fullCost / 4 })
					time.Sleep(recovery)
					if s := w.observe(5 * time.Second); s.slowest < smoothRate || s.overloaded > 0 || stall == 0 && s.editP99 > 5*ms {
						t.Errorf("after the load: %+v", s)
					}
				})
			})
		}
	}
}

func TestCrowdsAndDistanceAreNoOverload(t *testing.T) {
	for _, c := range []struct {
		name           string
		rooms, size    int
		cost, distance time.Duration
	}{
		{name: "a quiet node", rooms: 4, size: 4, cost: 50 * µs},
		{name: "a crowd on a quiet node", rooms: 1, size: 60, cost: µs},
		{name: "two pages, and Redis in another region", rooms: 1, size: 2, distance: 40 * ms},
		{name: "Redis on another continent", rooms: 4, size: 4, distance: 180 * ms},
	} {
		t.Run(c.name, func(t *testing.T) {
			inWorld(t, c.rooms, c.size, c.cost, c.distance, func(w *world) {
				time.Sleep(5 * time.Second)
				s := w.observe(10 * time.Second)
				if s.editP99 > 5*ms || s.refused {
					t.Errorf("the node holds edits back, or refuses pages: %+v", s)
				}
				if s.slowest < 0.9*s.quickest || c.size < 40 && s.slowest < smoothRate {
					t.Errorf("the cursors move %.1f to %.1f times a second", s.slowest, s.quickest)
				}
				if s.overloaded > 0 || w.logged("answers slowly") > 0 || w.logged("far away") != min(int(c.distance), 1) {
					t.Errorf("the metric says overloaded for %.2f of the time, and the log:\n%s", s.overloaded, &w.log)
				}
			})
		})
	}
}

// A node refuses pages only if its slowest pace is not enough, or it is over a second behind.
func TestSurgeRefusesPagesOnlyUntilTheNodeHasCaughtUp(t *testing.T) {
	for _, load := range []time.Duration{2, 4} {
		inWorld(t, 10, 4, fullCost/2, 0, func(w *world) {
			time.Sleep(5 * time.Second)
			w.locked(func() { w.cost = load * fullCost })
			var worst time.Duration
			for range 150 {
				time.Sleep(100 * ms)
				worst = max(worst, w.backlog())
				if w.load.Refuses() && worst < time.Second {
					t.Fatalf("at a load of %d, a node refuses that was at most %v behind", load, worst)
				}
			}
			if s := w.observe(10 * time.Second); s.refused {
				t.Errorf("at a load of %d, the node goes on refusing: %+v", load, s)
			}
		})
	}
}

// The load steps from two thirds of what the node can do unpaced to a little more than all of that.
func TestMildOverloadIsNotReported(t *testing.T) {
	for _, cost := range []time.Duration{800 * µs, 900 * µs, ms} {
		inWorld(t, 10, 4, 500*µs, 0, func(w *world) {
			time.Sleep(5 * time.Second)
			w.locked(func() { w.cost = cost })
			if s := w.observe(20 * time.Second); s.slowest < 10 || s.overloaded > 0 || w.warns() {
				t.Errorf("at %v a move: %+v\n%s", cost, s, &w.log)
			}
		})
	}
}

func TestNodeRecoversWhenMostPagesAreIdle(t *testing.T) {
	inWorld(t, 10, 4, 6*fullCost, 0, func(w *world) {
		time.Sleep(20 * time.Second)
		w.locked(func() {
			for _, p := range w.pages[2:] {
				p.rests = true
			}
		})
		time.Sleep(recovery)
		if s := w.observe(5 * time.Second); s.slowest < smoothRate || s.overloaded > 0 {
			t.Errorf("%+v", s)
		}
	})
}

// A node with full boards stalls whenever it loads or saves some, or collects their garbage.
func TestShortStallsAreNoOverload(t *testing.T) {
	for _, apart := range []time.Duration{1500 * ms, 2 * time.Second, 4 * time.Second} {
		inWorld(t, 4, 4, 600*µs, 0, func(w *world) {
			for range 10 {
				time.Sleep(apart)
				w.stall(300 * ms)
			}
			time.Sleep(recovery)
			if s := w.observe(5 * time.Second); s.slowest < smoothRate || s.editP99 > 5*ms || w.logged("\n") > 0 {
				t.Errorf("after stalls %v apart: %+v\n%s", apart, s, &w.log)
			}
		})
	}
}

func TestStallsUnderOverloadRefuseNobodyAndAreLoggedCorrectly(t *testing.T) {
	inWorld(t, 10, 4, 6*fullCost, 0, func(w *world) {
		time.Sleep(30 * time.Second)
		for _, apart := range []time.Duration{6 * time.Second, 2 * time.Second, 9 * time.Second, 3 * time.Second, 6 * time.Second} {
			w.stall(300 * ms)
			if s := w.observe(apart); s.refused || s.slowest < 2 || s.unwarned {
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
				if s := w.observe(time.Second); s.slowest < smoothRate || w.logged("\n") > 0 {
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
		if s := w.observe(time.Minute); s.overloaded < 0.8 || w.logged("answers slowly") == 0 || w.logged("short of CPU") > 0 {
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
		if s := w.observe(10 * time.Second); s.slowest < 0.9*s.quickest || s.quickest > 1.3/overload.SlowestPresence.Seconds() {
			t.Errorf("two cursors have rested in a crowd: %+v", s)
		}
		rest(w.pages[2:], true)
		if s := w.observe(5 * time.Second); s.slowest < smoothRate {
			t.Errorf("two presenters: %+v", s)
		}
	})
}
