package writebehind

import (
	"testing"
	"time"

	"github.com/weftsync/weft/internal/flow"
)

type step int

func (s step) After(other step) bool { return s > other }

// A cluster's room waits for a checkpoint, which the simulation's single node never does.
func TestARoomGoesThroughItsStates(t *testing.T) {
	const delay = 10 * time.Second
	var r Room[step]
	start := time.Unix(1000, 0)
	at := func(seconds time.Duration) time.Time { return start.Add(seconds * time.Second) }
	want := func(s State, since time.Time) {
		t.Helper()
		if oldest, _ := r.Since(); r.State() != s || !oldest.Equal(since) {
			t.Fatalf("state %d since %v, want %d since %v", r.State(), oldest, s, since)
		}
	}
	r.Changed(1, at(0))
	r.Changed(2, at(3))
	if wait := r.Wait(at(4), delay); wait != 6*time.Second {
		t.Errorf("it waits %v", wait)
	}
	want(Waiting, at(0))
	r.Wait(at(10), delay)
	r.Changed(3, at(10))
	if want(Due, at(0)); !r.Awaits(1) || r.Awaits(2) {
		t.Error("it must wait for the changes that were due, and no later ones")
	}
	if !r.Begin() || r.Begin() {
		t.Error("exactly one write must begin")
	}
	retry := r.Fail(at(11), flow.Backoff{First: time.Second, Max: time.Minute})
	r.Wait(at(11), 0)
	want(Failed, at(0))
	r.Wait(at(11).Add(retry), delay)
	r.Begin()
	r.Changed(4, at(13))
	r.Wrote(at(14), 3, 3, true)
	want(Waiting, at(13))
	r.Begin()
	r.Wrote(at(15), 4, 4, true)
	want(Verified, time.Time{})
	r.Changed(5, at(16))
	want(Waiting, at(16))
}
