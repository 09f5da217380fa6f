package main

import (
	"errors"
	"flag"
	"fmt"
	"os"
	"slices"
	"time"

	"github.com/weftsync/weft/integration/replay"
)

const (
	// A load is held if an edit's p99 and the cursors' moves a second are within these.
	slowEdit     = 100 * time.Millisecond
	smoothCursor = 10
)

func capacityFlags(flags *flag.FlagSet, o *options) func() error {
	o.clusterProcessFlags(flags)
	o.onlyFlag(flags, []string{"sizes", "half", "overload", "faults", "crowd"})
	flags.StringVar(&o.against, "against", "", "another weft program, whose limit on three nodes sets the loads of the other parts")
	flags.IntVar(&o.users, "limit", 0, "take so many users for that limit, and do not measure it")
	flags.DurationVar(&o.duration, "duration", 6*time.Second, "the length of one measurement")
	flags.DurationVar(&o.overloadFor, "overload-for", time.Minute, "the length of an overload")
	flags.StringVar(&o.chart, "chart", "", "an SVG `file` for latency against users")
	flags.BoolVar(&o.compression, "compression", false, "users compress every message, as browsers do; they then need a second core")
	return func() error {
		return errors.Join(inRange("limit", o.users, 0, 5000), inRange("duration", o.duration, time.Second, time.Minute),
			inRange("overload-for", o.overloadFor, 3*time.Second, 10*time.Minute))
	}
}

// runCapacity raises the users until the servers no longer hold them, and then plays loads that are relative to that limit.
func runCapacity(t *trial) {
	fmt.Printf("%s. All nodes and Redis (AOF, everysec) share one core. Load of the machine before: %s.\n", describeMachine(), loadAverage())
	leaveFirstCore(t)
	limit := t.users
	if limit == 0 {
		limit = measureLimits(t)
	}
	if t.selects("half") {
		measureHalfLoad(t, limit/2)
	}
	if t.selects("overload") {
		measureOverload(t, limit)
	}
	if t.selects("faults") {
		measureFaults(t, limit)
	}
	if t.selects("crowd") {
		measureCrowdedRoom(t)
	}
}

func printHead(title string, columns ...string) {
	fmt.Printf("\n%s\n\n", title)
	printRow(columns...)
	printRow(slices.Repeat([]string{"---"}, len(columns))...)
}

func whole(x float64) string { return fmt.Sprintf("%.0f", x) }

// curve is the measurements of one setup, by rising users.
type curve struct {
	setup  setup
	points []point
}

func (p point) isHeld() bool {
	return p.p99() <= slowEdit && p.cursorRate() >= smoothCursor && p.Delivered > 0.99 && p.Closed == 0
}

// limit returns the highest load that was held.
func (c curve) limit() (highest point) {
	for _, p := range c.points {
		if p.isHeld() {
			highest = p
		}
	}
	return highest
}

// measureLimits returns the limit that the goals refer to: that of the other build on three nodes, or else half of this build's.
func measureLimits(t *trial) (users int) {
	sizes := []int{3}
	if t.selects("sizes") {
		sizes = []int{0, 1, 3, 9}
	}
	printHead("The most active users with an edit's p99 within 100 ms, and cursors ten times a second:",
		"servers", "build", "client", "users", "edits p50 / p99, ms", "cursor moves a second", "CPU for a frame, µs (Redis's part)", "the users' cores")
	var curves []curve
	for _, nodes := range sizes {
		setups := []setup{{t.weft, nodes, false}, {t.weft, nodes, true}}
		if t.against != "" {
			setups = slices.Insert(setups, 1, setup{t.against, nodes, false})
		}
		for _, s := range setups {
			c := ramp(t, s)
			curves = append(curves, c)
			p := c.limit()
			printRow(s.servers(), t.buildName(s), s.client(), fmt.Sprint(p.users), p.editTimes(), whole(p.cursorRate()), p.cost(), fmt.Sprintf("%.2f", p.cores(p.ownCPU)))
			if nodes == 3 && !s.module {
				if users = p.users; s.weft == t.weft {
					users /= 2
				}
			}
		}
	}
	if t.chart != "" {
		t.check(os.WriteFile(t.chart, drawCurves(curves, t.buildName), 0o600))
	}
	if users == 0 {
		t.failf("three nodes held none of the loads; is the machine busy?")
	}
	return users
}

// ramp ends after two loads in a row that are not held, since noise alone can spoil one. Its steps are small near the limit.
func ramp(t *trial, s setup) curve {
	const mostUsers = 8000
	c := curve{setup: s}
	t.onStage(s, replay.Manner{}, func(st *stage) {
		for users, missed := 480/(1+s.nodes), 0; missed < 2 && users < mostUsers; {
			st.resize(users)
			p := st.measureFor(t.duration)
			c.points = append(c.points, p)
			if missed++; p.isHeld() {
				missed = 0
			}
			if p.p99() < slowEdit/3 {
				users += users / 2
			} else {
				users += max(users/8, replay.RoomSize)
			}
		}
	})
	return c
}

// measureHalfLoad compares the builds' cost in turns.
func measureHalfLoad(t *trial, users int) {
	const rounds = 3
	points := make([][]point, len(t.builds()))
	for round := range rounds {
		for n, weft := range inTurns(round, t.builds()) {
			t.onStage(setup{weft, 3, false}, replay.Manner{}, func(s *stage) {
				s.resize(users)
				points[n] = append(points[n], s.measureFor(t.duration))
			})
		}
	}
	printHead(fmt.Sprintf("Three nodes with %d users, the median of %d rounds:", points[0][0].users, rounds),
		"build", "edits p50 / p99, ms", "cursor moves a second", "CPU for a frame, µs (Redis's part)")
	for n, weft := range t.builds() {
		slices.SortFunc(points[n], func(a, b point) int { return int(a.serverCPU - b.serverCPU) })
		p := points[n][rounds/2]
		printRow(t.buildName(setup{weft: weft}), p.editTimes(), whole(p.cursorRate()), p.cost())
	}
}

func measureCrowdedRoom(t *trial) {
	const cursors = 200
	printHead(fmt.Sprintf("One room of %d moving cursors, on three nodes:", cursors), "build", "client", "kB a second to each page", "cursor moves a second", "cursors p99, ms")
	for _, s := range t.onThreeNodes() {
		t.onStage(s, replay.Manner{RoomSize: cursors, OnlyCursor: true}, func(st *stage) {
			st.resize(cursors)
			p := st.measureFor(t.duration)
			printRow(t.buildName(s), s.client(), whole(float64(p.Bytes)/1000/cursors/p.Duration.Seconds()),
				fmt.Sprintf("%.1f", p.cursorRate()), whole(millis(percentile(p.Cursors, 99))))
		})
	}
}

// onThreeNodes returns this build with both clients, and the other build with the published client.
func (t *trial) onThreeNodes() []setup {
	setups := []setup{{t.weft, 3, false}, {t.weft, 3, true}}
	if t.against != "" {
		setups = append(setups, setup{t.against, 3, false})
	}
	return setups
}
