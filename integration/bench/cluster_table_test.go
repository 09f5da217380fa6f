package main

import (
	"strings"
	"testing"
	"time"
)

func TestTableShowsMissedTargets(t *testing.T) {
	const ms = time.Millisecond
	var table table
	var s latencies
	s.add([]time.Duration{1 * ms, 1 * ms, 20 * ms})
	table.times("both met", s, 2*ms, 30*ms, "here")
	table.times("p99 missed", s, 2*ms, 3*ms, "here")
	table.times("p50 missed", s, ms/2, 30*ms, "here")
	table.times("nothing measured", nil, 2*ms, 0, "here")
	table.value("a number", "7 µs", atMostMicros(7, 9), "there")
	table.note("and so on")
	var b strings.Builder
	table.write(&b)
	for _, want := range []string{
		"| both met | 1.00 ms | 20.00 ms | 20.00 ms | p50 ≤ 2ms, p99 ≤ 30ms | yes | here; 3 values |",
		"| p99 missed | 1.00 ms | 20.00 ms | 20.00 ms | p50 ≤ 2ms, p99 ≤ 3ms | **no** |",
		"| p50 missed | 1.00 ms | 20.00 ms | 20.00 ms | p50 ≤ 500µs, p99 ≤ 30ms | **no** |",
		"| nothing measured | – | – | – | p50 ≤ 2ms | **no** |",
		"| a number | 7 µs |  |  | ≤ 9 µs | yes | there |",
		"\n- and so on",
	} {
		if !strings.Contains(b.String(), want) {
			t.Errorf("the table lacks %q:\n%s", want, &b)
		}
	}
}

func TestCommandsPerFrame(t *testing.T) {
	before := map[string]string{"cmdstat_xread": "calls=10,usec=100,usec_per_call=10.00"}
	after := map[string]string{
		"cmdstat_xread": "calls=30,usec=300,usec_per_call=10.00",
		"cmdstat_xadd":  "calls=5,usec=35,usec_per_call=7.00",
		"cmdstat_ping":  "calls=1,usec=0,usec_per_call=0.00",
	}
	if got, want := (usage{commandsBefore: before, commandsAfter: after}).commandsPer(10), "xadd 0.50 × in 3.5 µs, xread 2.00 × in 20.0 µs"; got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestTableListsOtherBuildUnderSameFigure(t *testing.T) {
	var ours, other table
	ours.value("CPU", "1", noTarget, "")
	ours.value("bytes", "2", noTarget, "")
	ours.value("memory", "3", noTarget, "")
	other.value("memory", "30", noTarget, "")
	other.value("CPU", "10", noTarget, "")
	ours.compare(other)
	var got []string
	for _, r := range ours.rows {
		got = append(got, r.values[0])
	}
	if got, want := strings.Join(got, " "), "1 10 2 3 30"; got != want {
		t.Errorf("got %s, want %s", got, want)
	}
}
