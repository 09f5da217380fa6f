package edge

import (
	"testing"
	"testing/synctest"

	"github.com/weftsync/weft/cluster/internal/replog"
)

// Right after a presence append, further presence waits to be batched. Any other item flushes it at
// once.
func TestPresenceAppendsAreThrottled(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		e, _ := offline(t, nil)
		p := &e.partitions[3]
		kicked := func() (n int) {
			for _, x := range e.appender.take(t.Context()) {
				x.p.sender.Appended(x.b)
				x.p.dirty = false
				n += len(x.b.Items)
			}
			return n
		}
		cursor := replog.Item{Kind: replog.ItemMessage, Room: "r", Session: "s", Soft: true}
		e.Send(3, cursor)
		if n := kicked(); n != 1 {
			t.Fatalf("%d items at first", n)
		}
		for range 5 {
			e.Send(3, cursor)
		}
		if n := kicked(); n != 0 || !p.later {
			t.Fatalf("%d cursors did not wait", n)
		}
		tick := func() int {
			<-e.appender.laterTimer.C
			e.appender.kickThose()
			return kicked()
		}
		if got := [...]int{tick(), tick(), tick(), tick()}; got != [...]int{0, 0, 0, 5} {
			t.Fatalf("many cursors were appended as %v, want all after the longest pace", got)
		}
		e.Send(3, cursor)
		if got := [...]int{kicked(), tick()}; got != [...]int{0, 1} {
			t.Fatalf("a single cursor was appended as %v, want it after the shortest pace", got)
		}
		e.Send(3, cursor)
		e.Send(3, replog.Item{Kind: replog.ItemMessage, Room: "r", Session: "s"})
		if n := kicked(); n != 2 {
			t.Fatalf("%d items with an edit", n)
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
