package assembly

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/weftsync/weft/internal/journal"
)

// eventsFunc is an eventSource.
type eventsFunc func(after string) ([]journal.Entry, error)

func (f eventsFunc) Events(_ context.Context, after string) ([]journal.Entry, error) { return f(after) }

func TestRecentIncidents(t *testing.T) {
	var events []journal.Entry
	note := func(ago time.Duration, id, cause string) {
		events = append(events, journal.Entry{ID: fmt.Sprint("e", len(events)), Time: time.Now().Add(-ago), Kind: journal.Node, Subject: id, Cause: cause})
	}
	note(incidentWindow+time.Second, "long-ago.1", "died")
	note(time.Minute, "stopped.1", "left")
	note(time.Minute, "stopped.1", "died")
	note(time.Minute, "a.example.1", "died")
	note(time.Minute, "a.example.1", "died")
	note(time.Minute, "a.example.2", "joined")
	note(time.Minute, "paused.1", "lease expired")
	note(time.Minute, "frozen.1", "lease expired")
	note(time.Minute, "frozen.1", "died")
	note(time.Second, "frozen.1", "lease lapsed")
	oneAtATime := eventsFunc(func(after string) ([]journal.Entry, error) {
		next := slices.IndexFunc(events, func(e journal.Entry) bool { return e.ID == after }) + 1
		return slices.Clone(events[next:min(next+1, len(events))]), nil
	})
	want := []string{`nodes: "frozen" died`, `nodes: "paused" hung`, `nodes: "a.example" died`}
	if got := recentIncidents(oneAtATime); !slices.EqualFunc(got, want, strings.HasPrefix) {
		t.Errorf("got %q, want %q", got, want)
	}

	for n := range 20 {
		note(time.Second, fmt.Sprint("n", n, ".1"), "died")
	}
	if got := recentIncidents(oneAtATime); len(got) != maxIncidents+1 || !strings.Contains(got[maxIncidents], "13 more") {
		t.Errorf("got %q", got)
	}

	down := eventsFunc(func(string) ([]journal.Entry, error) { return nil, errors.New("no Redis") })
	if got := recentIncidents(down); len(got) != 1 || !strings.Contains(got[0], "no Redis") {
		t.Errorf("without Redis: %q", got)
	}
}
