package main

import (
	"fmt"
	"io"
	"slices"
	"strings"
	"time"
)

// table holds the results of the cluster suite.
type table struct {
	rows         []row
	notes        []string
	redisVersion string
}

// row is one figure.
type row struct {
	figure     string
	values     [3]string // p50, p99 and max, or a single value
	target     target
	conditions string
}

// target is a goal and whether it is met. Both are empty for a figure without a goal.
type target struct{ goal, verdict string }

var noTarget target

func newTarget(goal string, met bool) target {
	if met {
		return target{goal, "yes"}
	}
	return target{goal, "**no**"}
}

func atMostMicros(micros, limit float64) target {
	return newTarget(fmt.Sprintf("≤ %g µs", limit), micros <= limit)
}

func formatMillis(d time.Duration) string { return fmt.Sprintf("%.2f ms", millis(d)) }

// times adds the medians of the rounds' p50 and p99, and the overall maximum. A target of 0 is no target.
func (t *table) times(figure string, l latencies, p50Target, p99Target time.Duration, conditions string) {
	all, p50, p99 := slices.Concat(l...), l.percentile(50), l.percentile(99)
	r := row{figure: figure, values: [3]string{"–", "–", "–"}, conditions: fmt.Sprintf("%s; %d values", conditions, len(all))}
	if len(all) > 0 {
		r.values = [3]string{formatMillis(p50), formatMillis(p99), formatMillis(slices.Max(all))}
	}
	var goals []string
	met := len(all) > 0
	if p50Target > 0 {
		goals, met = append(goals, fmt.Sprint("p50 ≤ ", p50Target)), met && p50 <= p50Target
	}
	if p99Target > 0 {
		goals, met = append(goals, fmt.Sprint("p99 ≤ ", p99Target)), met && p99 <= p99Target
	}
	if len(goals) > 0 {
		r.target = newTarget(strings.Join(goals, ", "), met)
	}
	t.rows = append(t.rows, r)
}

// value adds a figure that is one number.
func (t *table) value(figure, measured string, goal target, conditions string) {
	t.rows = append(t.rows, row{figure, [3]string{measured}, goal, conditions})
}

func (t *table) note(format string, args ...any) {
	t.notes = append(t.notes, fmt.Sprintf(format, args...))
}

// noteNoise adds a warning if unrelated programs were busy enough to skew a part's figures.
func (t *table) noteNoise(part string, otherCores float64) {
	if otherCores > noisy {
		t.note("%s: other programs used %.2f cores: doubtful numbers", part, otherCores)
	}
}

// compare puts each figure of another build below the same figure of t.
func (t *table) compare(other table) {
	for _, r := range other.rows {
		if n := slices.IndexFunc(t.rows, func(x row) bool { return x.figure == r.figure }); n >= 0 {
			t.rows = slices.Insert(t.rows, n+1, row{figure: "↳ the other build", values: r.values})
		}
	}
	for _, n := range other.notes {
		t.note("the other build: %s", n)
	}
}

func (t *table) write(w io.Writer) {
	fmt.Fprintln(w, "| figure | p50 | p99 | max | target | met | measured on |\n|---|--:|--:|--:|---|---|---|")
	for _, r := range t.rows {
		writeRow(w, r.figure, r.values[0], r.values[1], r.values[2], r.target.goal, r.target.verdict, r.conditions)
	}
	writeNotes(w, t.notes)
}
