package edge

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/weftsync/weft/cluster/internal/replog"
	"github.com/weftsync/weft/internal/observe/overload"
)

// nextRound does what the appender's loop does, without Redis. It returns how many items the round
// has, and how long it waited on the bubble's clock.
func nextRound(t *testing.T, a *appender) (items int, waited time.Duration) {
	began := time.Now()
	for items == 0 {
		<-a.kicked
		a.awaitTick(t.Context())
		for _, x := range a.take(t.Context()) {
			x.p.sender.Appended(x.b)
			x.p.dirty = false
			items += len(x.b.Items)
		}
	}
	return items, time.Since(began)
}

func TestPresenceWaitsForTheTickAndEditsDoNot(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		e, _ := offline(t, nil)
		cursors := func(partitions ...int) {
			for _, n := range partitions {
				e.Send(n, replog.Item{Kind: replog.ItemMessage, Room: "r", Session: "s", PresenceOnly: true})
			}
		}
		edit := func(n int) { e.Send(n, replog.Item{Kind: replog.ItemMessage, Room: "r", Session: "s"}) }
		want := func(what string, items int, after time.Duration) {
			t.Helper()
			if n, waited := nextRound(t, e.appender); n != items || waited != after {
				t.Fatalf("%s: %d items after %v, want %d after %v", what, n, waited, items, after)
			}
		}
		tick := e.env.Load.Level().BatchPresence
		cursors(1)
		want("a cursor on a quiet node", 1, 0)
		cursors(2, 3)
		want("cursors right after a round", 2, tick)
		cursors(4, 5)
		edit(6)
		want("an edit, with the cursors that wait", 3, 0)

		cursors(7)
		time.AfterFunc(tick/4, func() { edit(8) })
		want("an edit that comes while a cursor waits", 2, tick/4)

		for range 100 {
			e.env.Load.Sample(overload.Wait{ForCPU: time.Second}, time.Second)
		}
		edit(1)
		if _, waited := nextRound(t, e.appender); waited == 0 || waited > e.env.Load.Level().Batch {
			t.Errorf("on an overloaded node, an edit waited %v", waited)
		}
	})
}

// Small edits do not wait behind messages that barely fit in the log, and those still get through.
func TestSmallBatchesGoFirst(t *testing.T) {
	e, _ := offline(t, nil)
	const long = 12
	for n := range long {
		e.Send(n, replog.Item{Kind: replog.ItemMessage, Room: "r", Session: "s", Text: make([]byte, largeMessage-1000)})
	}
	gone := map[int]bool{}
	for round := range long {
		brief := 100 + round
		e.Send(brief, replog.Item{Kind: replog.ItemMessage, Room: "r", Session: "s", Text: make([]byte, 100)})
		size := 0
		for _, x := range e.appender.take(t.Context()) {
			size += len(x.data)
			gone[x.p.number] = true
		}
		if !gone[brief] || size > 2*maxRound {
			t.Errorf("round %d has %d bytes, and the small edit: %v", round, size, gone[brief])
		}
	}
	if len(gone) != 2*long {
		t.Errorf("after %d rounds %d batches have gone", long, len(gone))
	}
}
