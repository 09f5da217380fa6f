package main

import (
	"errors"
	"flag"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"time"

	"github.com/weftsync/weft/integration/replay"
)

func capacityFlags(flags *flag.FlagSet, o *options) func() error {
	o.clusterProcessFlags(flags)
	o.onlyFlag(flags, []string{"sizes", "half", "overload", "faults", "crowd"})
	flags.StringVar(&o.against, "against", "", "another weft program, whose limit on three nodes sets the loads of the other parts")
	flags.IntVar(&o.users, "limit", 0, "take so many users for that limit, and do not measure it")
	flags.IntVar(&o.rounds, "rounds", 3, "how often each limit and cost is measured")
	flags.DurationVar(&o.duration, "duration", 6*time.Second, "the length of one measurement")
	flags.DurationVar(&o.overloadFor, "overload-for", time.Minute, "the length of an overload")
	flags.StringVar(&o.chart, "chart", "", "an SVG `file` for latency against users")
	flags.BoolVar(&o.compression, "compression", false, "users compress every message, as browsers do; they then need a second core")
	return func() error {
		return errors.Join(inRange("rounds", o.rounds, 1, 15), checkLimit(o), checkPaths(o), inRange("duration", o.duration, time.Second, time.Minute),
			inRange("overload-for", o.overloadFor, 3*time.Second, 10*time.Minute))
	}
}

func checkLimit(o *options) error {
	switch {
	case o.chart != "" && !o.findsLimits():
		return errors.New("--chart draws the search for the limits, which --limit and --only crowd leave out")
	case o.users == 0:
		return nil
	case slices.Contains(o.only, "sizes"):
		return errors.New("--only sizes measures the limits, so it takes no --limit")
	}
	return inRange("limit", o.users, 2*replay.RoomSize, 5000)
}

func (o *options) findsLimits() bool { return o.users == 0 && !slices.Equal(o.only, []string{"crowd"}) }

// checkPaths finds the mistakes that would otherwise show only after minutes of measuring.
func checkPaths(o *options) error {
	const hint = "under make, a relative path starts in the folder integration"
	if _, err := exec.LookPath(o.against); o.against != "" && err != nil {
		return fmt.Errorf("--against: %w; %s", err, hint)
	}
	if _, err := os.Stat(filepath.Dir(o.chart)); err != nil {
		return fmt.Errorf("--chart: %w; %s", err, hint)
	}
	return nil
}

// runCapacity raises the users until the servers no longer hold them, and then plays loads that are relative to that limit.
func runCapacity(t *trial) {
	fmt.Printf("%s. All nodes and Redis (AOF, everysec) share one core. Load of the machine before: %s.\n", describeMachine(), loadAverage())
	leaveFirstCore(t)
	limit := t.users
	if t.findsLimits() {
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

// measureHalfLoad compares what the same users cost with each build, on three nodes and on nine.
func measureHalfLoad(t *trial, users int) {
	var setups []setup
	for _, weft := range t.builds() {
		setups = append(setups, setup{weft, 3, false}, setup{weft, 9, false})
	}
	points := make([][]point, len(setups))
	for round := range t.rounds {
		for n, s := range inTurns(round, setups) {
			t.onStage(s, replay.Manner{}, func(st *stage) {
				points[n] = append(points[n], st.measureAt(users))
			})
		}
	}
	printHead(fmt.Sprintf("%d users, the median of %d rounds:", points[0][0].users, t.rounds),
		"servers", "build", "edits p50 / p99, ms", "cursor moves a second", "CPU for a frame, µs (Redis's part)")
	for n, s := range setups {
		p := medianRound(points[n], func(p point) time.Duration { return p.serverCPU })
		printRow(s.servers(), t.buildName(s), p.editTimes(), whole(p.cursorRate()), p.cost())
	}
}

func measureCrowdedRoom(t *trial) {
	const cursors = 200
	printHead(fmt.Sprintf("One room of %d moving cursors, on three nodes:", cursors), "build", "client", "kB a second to each page", "cursor moves a second", "cursors p99, ms")
	for _, s := range t.setupsOf(3) {
		t.onStage(s, replay.Manner{RoomSize: cursors, OnlyCursor: true}, func(st *stage) {
			p := st.measureAt(cursors)
			printRow(t.buildName(s), s.client(), whole(float64(p.Bytes)/1000/cursors/p.Duration.Seconds()),
				fmt.Sprintf("%.1f", p.cursorRate()), whole(millis(percentile(p.Cursors, 99))))
		})
	}
}

// setupsOf returns this build with both clients, and the other build with the published client.
func (t *trial) setupsOf(nodes int) []setup {
	setups := []setup{{t.weft, nodes, false}, {t.weft, nodes, true}}
	if t.against != "" {
		setups = append(setups, setup{t.against, nodes, false})
	}
	return setups
}
