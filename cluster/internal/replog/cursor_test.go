package replog

import (
	"slices"
	"testing"
	"time"
)

func TestEarlyEntriesAreBounded(t *testing.T) {
	c := NewCursor(ID{MS: 1}, nil, time.Time{})
	for n := range uint64(2 * maxEarly) {
		c.Forwarded(NewEntry(ID{MS: 101 + n}, ID{MS: 100 + n}.String(), nil), time.Time{})
	}
	if len(c.early) != maxEarly {
		t.Errorf("%d entries are kept", len(c.early))
	}
}

func TestOnlyIdleLogsAndGapsArePolled(t *testing.T) {
	now := time.Unix(1, 0)
	c := NewCursor(ID{MS: 1}, func([]Entry) bool { return true }, now)
	c.Forwarded(NewEntry(ID{MS: 2}, "1-0", nil), now)
	if c.PollDue(true, now) {
		t.Error("a log is polled right after an entry")
	}
	if later := now.Add(pollAfter); !c.PollDue(true, later) || c.PollDue(false, later) {
		t.Error("an idle log is not polled periodically, and only then")
	}
	now = now.Add(pollAfter)
	c.Polled([]Entry{NewEntry(ID{MS: 3}, "2-0", nil)}, false, now)
	if !c.PollDue(true, now) {
		t.Error("a backlog is not polled further")
	}
	c.Forwarded(NewEntry(ID{MS: 5}, "4-0", nil), now)
	if !c.PollDue(false, now) {
		t.Error("a gap is not polled at once")
	}
}

func TestFilledGapReleasesTheEntriesBehindIt(t *testing.T) {
	now := time.Unix(1, 0)
	entry := func(n uint64) Entry { return NewEntry(ID{MS: n}, ID{MS: n - 1}.String(), nil) }
	var passed []uint64
	c := NewCursor(ID{MS: 1}, func(entries []Entry) bool {
		for _, e := range entries {
			passed = append(passed, e.ID.MS)
		}
		return true
	}, now)
	for _, n := range []uint64{2, 4, 5, 6, 8} {
		c.Forwarded(entry(n), now)
	}
	c.Polled([]Entry{entry(3), entry(4)}, false, now)
	if !slices.Equal(passed, []uint64{2, 3, 4, 5, 6}) {
		t.Fatalf("after the poll: %v", passed)
	}
	c.Forwarded(entry(7), now)
	if !slices.Equal(passed, []uint64{2, 3, 4, 5, 6, 7, 8}) || c.PollDue(true, now) {
		t.Errorf("the log still needs polls after %v", passed)
	}
}
