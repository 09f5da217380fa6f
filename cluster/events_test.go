package cluster

import (
	"slices"
	"testing"

	"github.com/weftsync/weft/cluster/internal/replog"
	"github.com/weftsync/weft/internal/observe/journal"
	"github.com/weftsync/weft/internal/testutil/poll"
	"github.com/weftsync/weft/room/protocol"
)

// Any node reports the events of all nodes, including those that are gone.
func TestEveryNodeReportsEvents(t *testing.T) {
	t.Parallel()
	a, b := twoNodes(t)
	// Node a may find b's release in Redis before b's message arrives. That claim must not be merged with a's first claims.
	poll.Until(t, "a to report its first claims", func() bool {
		events, err := a.Events(t.Context(), "")
		return err == nil && has(events, "a", journal.Ownership, "claimed while unowned", "")
	})
	left := b.current.Load().ID
	b.config.env.Journal.Note(journal.Entry{Kind: journal.Refused, Cause: "banned", Count: 3})
	if err := b.Leave(t.Context(), protocol.CloseRestart); err != nil {
		t.Fatal(err)
	}
	var all []journal.Entry
	poll.Until(t, "a to report b's events", func() bool {
		var err error
		if all, err = a.Events(t.Context(), ""); err != nil {
			t.Fatal(err)
		}
		moved := 0
		for _, e := range all {
			if e.Node == "a" && e.Cause == "received from another node" {
				moved += len(e.Partitions)
			}
		}
		return moved > 0 && has(all, "b", journal.Node, "left", left) && has(all, "b", journal.Refused, "banned", "") &&
			has(all, "a", journal.Node, "joined", a.current.Load().ID) && has(all, "b", journal.Ownership, "handed over", "")
	})
	first := slices.IndexFunc(all, func(e journal.Entry) bool { return e.Node == "a" && e.Cause == "claimed while unowned" })
	if first < 0 || len(all[first].Partitions) == 0 || all[first].Count > replog.Partitions {
		t.Errorf("a began with %+v", all[max(0, first)])
	}
	rest, err := a.Events(t.Context(), all[first].ID)
	if err != nil || len(rest) < len(all)-first-1 || rest[0].ID != all[first+1].ID {
		t.Errorf("%d events after number %d of %d, %v", len(rest), first, len(all), err)
	}
}

func has(events []journal.Entry, node string, kind journal.Kind, cause, subject string) bool {
	return slices.ContainsFunc(events, func(e journal.Entry) bool {
		return e.Node == node && e.Kind == kind && e.Cause == cause && (subject == "" || e.Subject == subject)
	})
}

func TestRefusalsDoNotDisplaceEventsOfNodes(t *testing.T) {
	t.Parallel()
	a, _ := twoNodes(t)
	death := []journal.Entry{{Kind: journal.Node, Cause: "died", Subject: "c.1", Node: "a"}}
	refusals := slices.Repeat([]journal.Entry{{Kind: journal.Refused, Cause: "banned"}}, 3*journal.Most)
	for _, events := range [][]journal.Entry{death, refusals} {
		for len(events) > 0 {
			events = a.writeEvents(t.Context(), events)
		}
	}
	oldest, err := a.Events(t.Context(), "")
	if err != nil || !has(oldest, "a", journal.Node, "died", "c.1") {
		t.Errorf("the death is not among the oldest %d events: %v", len(oldest), err)
	}
	poll.Until(t, "the stream to be trimmed", func() bool {
		a.writeEvents(t.Context(), []journal.Entry{{Kind: journal.Refused, Cause: "banned"}})
		return a.clients.Control.XLen(t.Context(), a.current.Load().Keys.Events()).Val() <= journal.Most
	})
}
