package main

import "testing"

func TestMemoryIsReleasedOnceAfterABurst(t *testing.T) {
	var b bursts
	for _, step := range []struct {
		name            string
		allocated, live uint64 // MiB
		want            bool
	}{
		{"start", 10, 5, false},
		{"idle, with little to gain", 10, 5, false},
		{"burst", 200, 50, false},
		{"still busy", 202, 50, false},
		{"idle", 202, 50, true},
		{"still idle", 202, 50, false},
		{"a burst smaller than the heap", 242, 50, false},
		{"idle after that", 242, 50, false},
	} {
		if got := b.over(step.allocated<<20, step.live<<20); got != step.want {
			t.Errorf("%s: release is %v", step.name, got)
		}
	}
}
