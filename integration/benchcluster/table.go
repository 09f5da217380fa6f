package main

import (
	"cmp"
	"fmt"
	"io"
	"os"
	"runtime"
	"slices"
	"strings"
	"time"

	"github.com/weftsync/weft/integration/local"
)

// table holds the results.
type table struct {
	rows  []row
	notes []string
	redis string // the version of Redis
}

// row is one figure.
type row struct {
	figure             string
	p50, p99, max, one string // one replaces the others for a single value
	target             string
	met                verdict
	on                 string
}

// verdict is whether a target is met.
type verdict int

const (
	noTarget verdict = iota
	met
	missed
)

func (v verdict) String() string { return [...]string{"", "yes", "**no**"}[v] }

func within(v, target float64) verdict {
	if v <= target {
		return met
	}
	return missed
}

// spread holds one distribution per round.
type spread [][]time.Duration

// add takes a round's values, in any order.
func (s *spread) add(values []time.Duration) {
	if len(values) > 0 {
		*s = append(*s, slices.Sorted(slices.Values(values)))
	}
}

// pool merges all rounds into one, for when each has only a few values.
func (s *spread) pool() {
	all := slices.Concat(*s...)
	*s = nil
	s.add(all)
}

// percentile returns the median of the rounds' pth percentiles, or 0 if there are no values.
func (s spread) percentile(p float64) time.Duration {
	var each []time.Duration
	for _, round := range s {
		each = append(each, round[min(len(round)-1, int(p/100*float64(len(round))))])
	}
	return median(each)
}

func (s spread) max() (longest time.Duration) {
	for _, round := range s {
		longest = max(longest, round[len(round)-1])
	}
	return longest
}

func (s spread) count() (n int) {
	for _, round := range s {
		n += len(round)
	}
	return n
}

// median returns the middle value (the higher of two), or the zero value for an empty slice.
func median[T cmp.Ordered](values []T) (m T) {
	if len(values) == 0 {
		return m
	}
	return slices.Sorted(slices.Values(values))[len(values)/2]
}

func millis(d time.Duration) string { return fmt.Sprintf("%.2f ms", float64(d)/1e6) }

// times adds a distribution; onP50 and onP99 are targets, 0 for none.
func (t *table) times(figure string, s spread, onP50, onP99 time.Duration, on string) {
	r := row{figure: figure, p50: "–", p99: "–", max: "–", on: fmt.Sprintf("%s; %d values", on, s.count())}
	if s.count() > 0 {
		r.p50, r.p99, r.max = millis(s.percentile(50)), millis(s.percentile(99)), millis(s.max())
	}
	var targets []string
	check := func(name string, target, measured time.Duration) {
		if target == 0 {
			return
		}
		targets = append(targets, fmt.Sprintf("%s ≤ %v", name, target))
		if v := within(float64(measured), float64(target)); r.met != missed {
			r.met = v
		}
	}
	check("p50", onP50, s.percentile(50))
	check("p99", onP99, s.percentile(99))
	if s.count() == 0 && len(targets) > 0 {
		r.met = missed
	}
	r.target = strings.Join(targets, ", ")
	t.rows = append(t.rows, r)
}

// value adds a figure that is one number.
func (t *table) value(figure, measured, target string, v verdict, on string) {
	t.rows = append(t.rows, row{figure: figure, one: measured, target: target, met: v, on: on})
}

func (t *table) note(format string, args ...any) {
	t.notes = append(t.notes, fmt.Sprintf(format, args...))
}

// add appends the results of another part.
func (t *table) add(part table) {
	t.rows, t.notes, t.redis = append(t.rows, part.rows...), append(t.notes, part.notes...), part.redis
}

// compare puts each figure of another build below the same figure of t.
func (t *table) compare(other table) {
	for _, r := range other.rows {
		if n := slices.IndexFunc(t.rows, func(x row) bool { return x.figure == r.figure }); n >= 0 {
			t.rows = slices.Insert(t.rows, n+1, row{figure: "↳ the other build", p50: r.p50, p99: r.p99, max: r.max, one: r.one})
		}
	}
	for _, n := range other.notes {
		t.note("the other build: %s", n)
	}
}

func (t *table) write(w io.Writer, o options, load string) {
	fmt.Fprintf(w, "%d cores (%s), %s. Three nodes, Redis %s (AOF, everysec) and the clients share the machine, over loopback. Rounds: %d. Load of the machine before: %s.\n\n",
		runtime.NumCPU(), local.CPUModel(), runtime.Version(), t.redis, o.rounds, load)
	fmt.Fprintln(w, "| figure | p50 | p99 | max | target | met | measured on |")
	fmt.Fprintln(w, "|---|--:|--:|--:|---|---|---|")
	for _, r := range t.rows {
		values := r.p50 + " | " + r.p99 + " | " + r.max
		if r.one != "" {
			values = r.one + " | | "
		}
		fmt.Fprintf(w, "| %s | %s | %s | %v | %s |\n", r.figure, values, r.target, r.met, r.on)
	}
	for _, n := range t.notes {
		fmt.Fprintf(w, "\n- %s", n)
	}
	fmt.Fprintln(w)
}

// machineLoad returns the one-minute load average as text.
func machineLoad() string {
	b, err := os.ReadFile("/proc/loadavg")
	if err != nil {
		return "unknown"
	}
	load, _, _ := strings.Cut(string(b), " ")
	return load
}
