package replog

import (
	"testing"
	"time"
)

func TestSaveQuota(t *testing.T) {
	const bound = 32 << 20
	for name, c := range map[string]struct {
		cost, log int
		age       time.Duration
		want      bool
	}{
		"a small room, edited much":       {cost: 4000, log: 1000, want: true},
		"a large one, edited everywhere":  {cost: 40 << 20, log: 170 << 10, age: 15 * time.Second},
		"the same, when the log is long":  {cost: 400 << 20, log: 8 << 20, want: true},
		"an edit of a small room":         {cost: 1000, log: 150},
		"the same some seconds later":     {cost: 1000, log: 150, age: 15 * time.Second, want: true},
		"a page of a large value":         {cost: 120 << 20, log: 150, age: time.Hour / 2},
		"the same an hour later":          {cost: 120 << 20, log: 150, age: time.Hour, want: true},
		"nothing but entries without use": {cost: 0, log: 150, want: true},
	} {
		if got := c.cost <= saveQuota(c.log, c.age, bound); got != c.want {
			t.Errorf("%s: %v", name, got)
		}
	}
}

func TestBusyLogIsSavedLessOften(t *testing.T) {
	const interval = 2 * time.Second
	now := time.Now()
	for name, c := range map[string]struct {
		change func(*SaveRequest)
		due    bool
	}{
		"edited all the time":     {func(*SaveRequest) {}, false},
		"for two intervals":       {func(r *SaveRequest) { r.Log.since = now.Add(-2 * interval) }, false},
		"for almost three":        {func(r *SaveRequest) { r.Log.since = now.Add(-3*interval + time.Millisecond) }, true},
		"the edits have stopped":  {func(r *SaveRequest) { r.Log.until = now.Add(-interval / 2) }, true},
		"a few edits, just now":   {func(r *SaveRequest) { r.Log.entries = make([]entrySize, 3) }, true},
		"long edits":              {func(r *SaveRequest) { r.Log.bytes = busyLog }, true},
		"a log with a low limit":  {func(r *SaveRequest) { r.Log.limit = 16 << 10 }, true},
		"a save that cannot wait": {func(r *SaveRequest) { r.Immediate = true }, true},
		"a rewrite":               {func(r *SaveRequest) { r.Rewrite = true }, true},
	} {
		r := SaveRequest{Log: &Backlog{bytes: 12 << 10, entries: make([]entrySize, 60), since: now.Add(-interval), until: now, limit: 32 << 20}}
		c.change(&r)
		s := SaveSchedule{Interval: interval}
		if due := s.Plan(NewReplica(PartitionCheckpoint{Position: ID{MS: 1}}, nil, ReplicaConfig{}), r, now).Due; due != c.due {
			t.Errorf("%s: due is %v", name, due)
		}
	}
}

func TestSaveBackoff(t *testing.T) {
	for _, interval := range []time.Duration{50 * time.Millisecond, 2 * time.Second, time.Hour} {
		before := time.Duration(0)
		for failures := 1; failures < 100; failures++ {
			got := saveBackoff(interval, failures)
			if got < before || got > maxSaveBackoff || failures == 1 && got > time.Second {
				t.Errorf("%v after %d failures, with %v between saves and %v before", got, failures, interval, before)
			}
			before = got
		}
		if before != maxSaveBackoff {
			t.Errorf("%v after many failures", before)
		}
	}
}
