package main

import (
	"fmt"
	"io"
	"maps"
	"math"
	"os"
	"slices"
	"strings"
)

// series is the results of one setup, one for each round.
type series[R any] struct {
	setup  setup
	rounds []R
}

func (s series[R]) values(value func(R) float64) []float64 { return collect(s.rounds, value) }

func (s series[R]) spread(value func(R) float64) spread { return spreadOf(s.values(value)) }

// spread is the median and the range of a figure over the rounds.
type spread struct{ median, low, high float64 }

func spreadOf(values []float64) spread {
	return spread{interpolatedMedian(values), slices.Min(values), slices.Max(values)}
}

// text leaves out a range whose ends look the same. It is empty for a figure that was not measured.
func (s spread) text(format string) string {
	if math.IsNaN(s.median) {
		return ""
	}
	median, low, high := fmt.Sprintf(format, s.median), fmt.Sprintf(format, s.low), fmt.Sprintf(format, s.high)
	if low == high {
		return median
	}
	return fmt.Sprintf("%s (%s–%s)", median, low, high)
}

// column is a figure of each round.
type column[R any] struct {
	title, format string
	value         func(R) float64
}

var (
	activeUsers   = column[step]{"users", "%.0f", func(s step) float64 { return float64(s.users) }}
	editP50       = column[step]{"edit p50, ms", "%.1f", func(s step) float64 { return s.edits.p50 }}
	editP99       = column[step]{"edit p99, ms", "%.0f", func(s step) float64 { return s.edits.p99 }}
	joinP99       = column[step]{"join p99, ms", "%.0f", func(s step) float64 { return s.joins.p99 }}
	cursorRate    = column[step]{"cursor moves a second", "%.1f", func(s step) float64 { return s.cursorRate }}
	cursorGap     = column[step]{"between two moves, p99, ms", "%.0f", func(s step) float64 { return s.gaps.p99 }}
	nodesPerFrame = column[step]{"nodes' CPU for a frame, µs", "%.0f", func(s step) float64 { return s.perFrame(s.nodeCores) }}
	redisPerFrame = column[step]{"Redis's, µs", "%.0f", func(s step) float64 { return s.perFrame(s.redisCores) }}
	machineUse    = column[step]{"the machine's busy cores", "%.1f", func(s step) float64 { return s.busyCores }}
)

// columnsOf returns the columns of a step, for results that contain one.
func columnsOf[R any](pick func(R) step, columns ...column[step]) []column[R] {
	return collect(columns, func(c column[step]) column[R] {
		return column[R]{c.title, c.format, func(r R) float64 { return c.value(pick(r)) }}
	})
}

func printTable[R any](title string, all []series[R], interference func(R) string, columns ...column[R]) {
	fmt.Printf("\n%s\n\n", title)
	writeTable(os.Stdout, all, interference, columns)
	fmt.Println()
}

// writeTable writes a row for each setup. Unless interference is nil, the last column says what held its rounds back.
func writeTable[R any](w io.Writer, all []series[R], interference func(R) string, columns []column[R]) {
	head := append([]string{"setup", "build"}, collect(columns, func(c column[R]) string { return c.title })...)
	rule := append([]string{"---", "---"}, slices.Repeat([]string{"--:"}, len(columns))...)
	if interference != nil {
		head, rule = append(head, "held back by"), append(rule, "---")
	}
	writeRow(w, head...)
	writeRow(w, rule...)
	for _, s := range all {
		cells := []string{s.setup.name(), s.setup.build.name}
		for _, c := range columns {
			cells = append(cells, s.spread(c.value).text(c.format))
		}
		if interference != nil {
			cells = append(cells, verdictOf(collect(s.rounds, interference)))
		}
		writeRow(w, cells...)
	}
}

// verdictOf counts the rounds' interferences.
func verdictOf(rounds []string) string {
	counts := map[string]int{}
	for _, cause := range rounds {
		if cause != "" {
			counts[cause]++
		}
	}
	if len(counts) == 0 {
		return "nothing else"
	}
	return strings.Join(collect(slices.Sorted(maps.Keys(counts)), func(cause string) string {
		return fmt.Sprintf("**%s** in %d of %s", cause, counts[cause], plural(len(rounds), "round"))
	}), ", ")
}

// ratioText returns the ratio of two figures' medians, with the range of their ratios within a round.
func ratioText(figure, base []float64) string {
	if slices.Min(base) <= 0 {
		return "unknown, since a round has nothing to compare with"
	}
	var ratios []float64
	for n := range min(len(figure), len(base)) {
		ratios = append(ratios, figure[n]/base[n])
	}
	s := spreadOf(ratios)
	s.median = interpolatedMedian(figure) / interpolatedMedian(base)
	return s.text("%.2f")
}

func printRatio(name string, figure, base []float64) {
	fmt.Printf("- %s: %s\n", name, ratioText(figure, base))
}

// printBuildRatios compares the setups that differ only in their build. This build comes first.
func printBuildRatios[R any](name string, all []series[R], value func(R) float64) {
	for n, own := range all {
		for _, other := range all[n+1:] {
			if other.setup.name() == own.setup.name() {
				printRatio(fmt.Sprintf("%s, to that of %s, %s", name, other.setup.build.name, own.setup.name()), own.values(value), other.values(value))
			}
		}
	}
}
