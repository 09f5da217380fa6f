package main

import (
	"testing"
	"time"
)

func TestInterpolatedMedian(t *testing.T) {
	for _, tc := range []struct {
		in   []float64
		want float64
	}{{[]float64{3}, 3}, {[]float64{4, 1}, 2.5}, {[]float64{9, 1, 5}, 5}, {[]float64{100, 1, 2, 3, 4}, 3}} {
		if got := interpolatedMedian(tc.in); got != tc.want {
			t.Errorf("interpolatedMedian(%v) = %v, want %v", tc.in, got, tc.want)
		}
	}
}

func TestLatencies(t *testing.T) {
	const ms = time.Millisecond
	var s latencies
	if s.percentile(50) != 0 {
		t.Error("empty latencies have a median")
	}
	s.add(nil) // an empty round does not count
	s.add([]time.Duration{3 * ms, 1 * ms, 2 * ms})
	s.add([]time.Duration{9 * ms})
	s.add([]time.Duration{5 * ms, 4 * ms, 6 * ms})
	for p, want := range map[int]time.Duration{0: 4 * ms, 50: 5 * ms, 99: 6 * ms} {
		if got := s.percentile(p); got != want {
			t.Errorf("the rounds' median of p%v is %v, want %v", p, got, want)
		}
	}
}
