package main

import "testing"

func TestMemoryIsReleasedOnceAfterABurst(t *testing.T) {
	var b bursts
	for _, step := range []struct {
		name            string
		allocated, live uint64 // MiB
		samples, want   int
	}{
		{"idle, with little to gain", 10, 5, 100, 0},
		{"a burst and a short pause", 100, 50, idleSamples, 0},
		{"a burst and a longer pause", 200, 50, idleSamples + 1, 1},
		{"another soon after", 300, 50, restSamples - 1, 0},
		{"later", 300, 50, 1000, 1},
		{"a burst smaller than the heap", 340, 50, 1000, 0},
	} {
		got := 0
		for range step.samples {
			if b.over(step.allocated<<20, step.live<<20) {
				got++
			}
		}
		if got != step.want {
			t.Errorf("%s: %d releases, want %d", step.name, got, step.want)
		}
	}
}
