package replog

import (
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
