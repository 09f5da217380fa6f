// Package queuetest is the conformance suite for [webhook.Queue] implementations.
package queuetest

import (
	"fmt"
	"maps"
	"slices"
	"testing"
	"time"

	"github.com/weftsync/weft/internal/engine/meta"
	"github.com/weftsync/weft/room"
	"github.com/weftsync/weft/room/webhook"
)

// Queue is a queue with a way to put an event into it.
type Queue struct {
	webhook.Queue
	Append func(t *testing.T, e webhook.Event)
}

// Run runs the suite. open must return an empty queue each time.
func Run(t *testing.T, open func(t *testing.T) Queue) {
	for name, test := range map[string]func(*testing.T, Queue){
		"Order": testOrder, "Endpoints": testEndpoints, "Parked": testParked, "Off": testOff,
	} {
		t.Run(name, func(t *testing.T) { test(t, open(t)) })
	}
}

// event returns the nth event of a room.
func event(id string, n int) webhook.Event {
	at := meta.Clock(time.Now())
	return webhook.Event{Room: id, Notice: room.Notice{Kind: room.DocumentChanged, Sequence: at + int64(n), At: at, From: int64(n), To: int64(n + 1)}}
}

func (q Queue) fill(t *testing.T, from, to int) {
	t.Helper()
	for n := from; n < to; n++ {
		q.Append(t, event(fmt.Sprint("room ", n%3), n))
	}
}

func (q Queue) serve(t *testing.T, endpoints ...string) map[string]webhook.Cursor {
	t.Helper()
	places, err := q.Serve(t.Context(), endpoints)
	if err != nil || len(places) != len(endpoints) {
		t.Fatalf("%v: %v", places, err)
	}
	return places
}

// readAll reads all events after a cursor, in batches, and returns their numbers.
func (q Queue) readAll(t *testing.T, after webhook.Cursor) (numbers []int, places []webhook.Cursor) {
	t.Helper()
	for {
		events, more, err := q.Read(t.Context(), after, 4)
		if err != nil {
			t.Fatal(err)
		}
		if len(events) == 0 {
			if more != 0 {
				t.Errorf("%d more events, and none is there", more)
			}
			return numbers, places
		}
		for _, e := range events {
			after = e.Cursor
			numbers, places = append(numbers, int(e.From)), append(places, after)
		}
	}
}

func numbers(from, to int) (list []int) {
	for n := from; n < to; n++ {
		list = append(list, n)
	}
	return list
}

func testOrder(t *testing.T, q Queue) {
	after := q.serve(t, "a")["a"]
	q.fill(t, 0, 10)
	got, places := q.readAll(t, after)
	if !slices.Equal(got, numbers(0, 10)) {
		t.Fatalf("the events are %v", got)
	}
	q.fill(t, 10, 12)
	for n, place := range places {
		if got, _ := q.readAll(t, place); !slices.Equal(got, numbers(n+1, 12)) {
			t.Errorf("after event %d: %v", n, got)
		}
	}
	if events, more, err := q.Read(t.Context(), after, 2); err != nil || more < 1 || len(events) != 2 || events[1].Room != "room 1" {
		t.Errorf("%v and %d more: %v", events, more, err)
	}
}

func testEndpoints(t *testing.T, q Queue) {
	q.serve(t, "a", "b")
	q.fill(t, 0, 10)
	_, places := q.readAll(t, "")
	for endpoint, n := range map[string]int{"a": 7, "b": 4} {
		if err := q.Advance(t.Context(), endpoint, places[n]); err != nil {
			t.Fatal(err)
		}
	}
	next := q.serve(t, "a", "b", "new")
	for endpoint, n := range map[string]int{"a": 7, "b": 4, "new": 4} {
		if got, _ := q.readAll(t, next[endpoint]); !slices.Equal(got, numbers(n+1, 10)) {
			t.Errorf("%s goes on with %v", endpoint, got)
		}
	}
	if err := q.Park(t.Context(), "b", webhook.Parked{Event: event("r", 1), State: webhook.Waiting}); err != nil {
		t.Fatal(err)
	}
	q.serve(t, "a")
	if got, _ := q.readAll(t, q.serve(t, "a", "b")["b"]); !slices.Equal(got, numbers(8, 10)) {
		t.Errorf("an endpoint that comes back goes on with %v", got)
	}
	if _, all, err := q.Parked(t.Context(), "b", webhook.Waiting, 10); all != 0 || err != nil {
		t.Errorf("an endpoint that comes back has %d parked events: %v", all, err)
	}
}

func testParked(t *testing.T, q Queue) {
	q.serve(t, "a", "b")
	now := time.Now().Truncate(time.Millisecond)
	park := func(n int, s webhook.State, in time.Duration) {
		t.Helper()
		e := event("r", n)
		e.Sequence = int64(n + 1)
		p := webhook.Parked{Event: e, State: s, Tries: n, Next: now.Add(in), Error: "no"}
		if err := q.Park(t.Context(), "a", p); err != nil {
			t.Fatal(err)
		}
	}
	expect := func(s webhook.State, want ...int) {
		t.Helper()
		list, all, err := q.Parked(t.Context(), "a", s, 3)
		var got []int
		for _, p := range list {
			if got = append(got, p.Tries); p.State != s || p.Error != "no" || p.Event.Room != "r" || p.Next.Before(now) {
				t.Errorf("%+v", p)
			}
		}
		if err != nil || all != len(want) || !slices.Equal(got, want[:min(3, len(want))]) {
			t.Errorf("%s are %v of %d, not %v: %v", s, got, all, want, err)
		}
	}
	for n := range 5 {
		park(n, webhook.Waiting, time.Duration(10-n)*time.Minute)
	}
	expect(webhook.Waiting, 4, 3, 2, 1, 0)
	park(3, webhook.Failed, time.Hour)
	park(4, webhook.Waiting, time.Hour)
	expect(webhook.Waiting, 2, 1, 0, 4)
	expect(webhook.Failed, 3)
	park(3, webhook.Settled, 0)
	park(2, webhook.Settled, 0)
	expect(webhook.Waiting, 1, 0, 4)
	expect(webhook.Failed)
	if _, all, err := q.Parked(t.Context(), "b", webhook.Waiting, 3); all != 0 || err != nil {
		t.Errorf("another endpoint has %d: %v", all, err)
	}
}

func testOff(t *testing.T, q Queue) {
	q.serve(t, "a", "b")
	for _, step := range []struct {
		endpoint, settings string
		want               map[string]string
	}{{"a", "x", map[string]string{"a": "x"}}, {"b", "x", map[string]string{"a": "x", "b": "x"}}, {"a", "", map[string]string{"b": "x"}}, {"b", "y", map[string]string{"b": "y"}}} {
		if err := q.SwitchOff(t.Context(), step.endpoint, step.settings); err != nil {
			t.Fatal(err)
		}
		if off, err := q.Off(t.Context()); err != nil || !maps.Equal(off, step.want) {
			t.Errorf("after %q of %s, off are %v: %v", step.settings, step.endpoint, off, err)
		}
	}
	if err := q.Wake(t.Context()); err != nil {
		t.Error(err)
	}
}
