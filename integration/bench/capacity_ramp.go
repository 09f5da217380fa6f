package main

import (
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

	smallestStep = 4 * replay.RoomSize
)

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

// measureLimits returns the limit that the goals refer to: that of the first other build on three nodes, or else half of this build's.
func measureLimits(t *trial) (users int) {
	sizes := []int{3}
	if t.selects("sizes") {
		sizes = []int{0, 1, 3, 9}
	}
	printHead(fmt.Sprintf("The most active users with an edit's p99 within 100 ms, and cursors ten times a second, in the median of %d rounds:", t.rounds),
		"servers", "rooms", "build", "client", "users", "in each round", "edits p50 / p99, ms", "cursor moves a second", "CPU for a frame, µs (Redis's part)", "the users' cores")
	var curves []curve
	usersOf := func(c curve) int { return c.limit().users }
	for _, nodes := range sizes {
		setups := t.setupsOf(nodes)
		if nodes == 3 && !t.empty { // for the cost of the settings
			setups = append(setups, setup{weft: t.weft, nodes: nodes, empty: true})
		}
		for _, rounds := range rampInTurns(t, setups) {
			c := medianRound(rounds, usersOf)
			if c.setup.empty == t.empty {
				curves = append(curves, c)
			}
			s, p := c.setup, c.limit()
			limits := collect(rounds, usersOf)
			printRow(s.servers(), s.rooms(), t.buildName(s), s.client(), fmt.Sprint(p.users), fmt.Sprint(limits), p.editTimes(), whole(p.cursorRate()),
				p.cost(), fmt.Sprintf("%.2f", p.cores(p.ownCPU)))
			switch {
			case s == t.setup(t.weft, 3):
				users = p.users / 2
			case len(t.others) > 0 && s == t.setup(t.others[0], 3): // it comes later
				users = p.users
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

// rampInTurns returns each setup's curve of every round. The setups take turns, because a machine's speed drifts.
func rampInTurns(t *trial, setups []setup) [][]curve {
	rounds := make([][]curve, len(setups))
	for round := range t.rounds {
		for n, s := range inTurns(round, setups) {
			start := curve{setup: s}
			if round > 0 {
				start = rounds[n][round-1].lightLoads()
			}
			t.onStage(s, replay.Manner{}, func(st *stage) {
				rounds[n] = append(rounds[n], start.ramp(st.measureStep))
			})
		}
	}
	return rounds
}

// measureStep measures a load a second time if it is not held, since its first seconds include the first saves of its new boards.
func (s *stage) measureStep(users int) point {
	if p := s.measureAt(users); p.isHeld() {
		return p
	}
	return s.measureFor(s.duration)
}

// lightLoads returns the part of a curve that is so far from the limit that a further round need not repeat it.
func (c curve) lightLoads() curve { return c.upTo(c.limit().users * 3 / 4) }

func (c curve) upTo(users int) curve {
	c.points = slices.DeleteFunc(slices.Clone(c.points), func(p point) bool { return p.users > users })
	return c
}

// ramp continues a curve until two loads in a row are not held, since noise alone can spoil one.
// If it has held none by then, it steps down until it does. So the limit is never one of the points that it was given.
func (c curve) ramp(measure func(users int) point) curve {
	const mostUsers = 8000
	var own curve
	for missed := 0; missed < 2 && own.limit().users < mostUsers; {
		p := measure(c.nextLoad())
		c.points, own.points = append(c.points, p), append(own.points, p)
		if missed++; p.isHeld() {
			missed = 0
		}
	}
	for own.limit().users == 0 && own.points[0].users >= 2*smallestStep {
		lowest := own.points[0].users
		own.points = slices.Insert(own.points, 0, measure(lowest-max(lowest/9, smallestStep)))
	}
	c.points = slices.Concat(c.upTo(own.points[0].users-1).points, own.points)
	return c
}

// nextLoad begins below the limit of a slow core with full boards. It takes small steps once the servers' core is mostly busy.
func (c curve) nextLoad() (users int) {
	if len(c.points) == 0 {
		return 300 / (1 + c.setup.nodes)
	}
	last := c.points[len(c.points)-1]
	if last.isHeld() && last.cores(last.serverCPU) < 0.65 {
		return last.users * 4 / 3
	}
	return last.users + max(last.users/8, smallestStep)
}
