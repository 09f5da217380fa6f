package assembly

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/weftsync/weft/internal/driver"
	"github.com/weftsync/weft/internal/observe/journal"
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
	if got := recentIncidents(oneAtATime, false); !slices.EqualFunc(got, want, strings.HasPrefix) {
		t.Errorf("got %q, want %q", got, want)
	}

	for n := range 20 {
		note(time.Second, fmt.Sprint("n", n, ".1"), "died")
	}
	if got := recentIncidents(oneAtATime, false); len(got) != maxIncidents+1 || !strings.Contains(got[maxIncidents], "13 more") {
		t.Errorf("got %q", got)
	}

	down := eventsFunc(func(string) ([]journal.Entry, error) { return nil, errors.New("no Redis") })
	if got := recentIncidents(down, false); len(got) != 1 || !strings.Contains(got[0], "no Redis") {
		t.Errorf("without Redis: %q", got)
	}
}

func TestRecentIncidentsOfRedis(t *testing.T) {
	lost := func(node string) journal.Entry {
		return journal.Entry{Kind: journal.Node, Cause: journal.LostRedis, Node: node, Subject: node + ".1", Time: time.Now()}
	}
	expired := func(node, witness string) journal.Entry {
		return journal.Entry{Kind: journal.Node, Cause: "lease expired", Node: witness, Subject: node + ".1", Time: time.Now()}
	}
	longAgo := lost("a")
	longAgo.Time = time.Now().Add(-time.Hour)
	emptied := journal.Entry{Kind: journal.Ownership, Cause: journal.RedisEmptied, Partitions: []int{1, 2}}
	rolledBack := journal.Entry{Kind: journal.Ownership, Cause: journal.RedisRolledBack, Partitions: []int{2}}
	restored := journal.Entry{Kind: journal.Node, Cause: journal.RoomRestored, Count: 2}
	for name, c := range map[string]struct {
		events     []journal.Entry
		hasArchive bool
		effect     driver.Effect
		cause      string
	}{
		"all nodes":     {[]journal.Entry{lost("b"), lost("a"), expired("b", "a")}, false, driver.Interrupted, "as seen from a, b"},
		"a long outage": {[]journal.Entry{longAgo}, false, driver.Interrupted, "Redis was away"},
		"one node":      {[]journal.Entry{expired("b", "a"), lost("b")}, false, driver.Interrupted, `the node "b" hung or could not reach Redis`},
		"emptied":       {[]journal.Entry{emptied, rolledBack, restored, restored}, false, driver.WorkLost, "in 2 partitions. The nodes restored 4 rooms"},
		"archived":      {[]journal.Entry{emptied}, true, driver.WorkAtRisk, "come back from the archive"},
		"rolled back":   {[]journal.Entry{rolledBack}, false, driver.WorkAtRisk, "lost its latest writes"},
	} {
		unread := c.events
		got := explainAll(recentIncidents(eventsFunc(func(string) (some []journal.Entry, _ error) {
			some, unread = unread, nil
			return some, nil
		}), c.hasArchive))
		if len(got) != 1 || got[0].Effect != c.effect || !strings.Contains(got[0].Cause, c.cause) || len(got[0].Advice) != 1 {
			t.Errorf("%s: %+v", name, got)
		}
	}
}
