package owner

import (
	"fmt"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/weftsync/weft/cluster/internal/delivery"
	"github.com/weftsync/weft/cluster/internal/format"
	"github.com/weftsync/weft/cluster/internal/replog"
	"github.com/weftsync/weft/internal/engine/output"
	"github.com/weftsync/weft/internal/engine/request"
	"github.com/weftsync/weft/internal/flow"
	"github.com/weftsync/weft/internal/testutil/poll"
	"github.com/weftsync/weft/internal/wire"
	"github.com/weftsync/weft/room"
)

func TestDiffsThatNobodyAwaitsAreDropped(t *testing.T) {
	o := offline(t)
	outbox, _ := delivery.New(o.env, delivery.Config{Counts: new(delivery.Counts), NoLinks: true})
	o.config.Outbox, o.config.Diffs = outbox, outbox
	giveLease(t, o)
	o.env.CPU = &flow.CPU{Admit: func(flow.Running) bool { return false }} // no build can start
	p := newPartition(o, 0, claimed{})
	defer p.tasks.Wait()
	defer p.cancel()
	p.replica.Rooms["r"] = p.replica.NewRoom("r", nil)

	sender := replog.NewSender("e", room.Limits{}.WithDefaults())
	entry := func(kind replog.ItemKind, session, text string) (replog.ID, *replog.Batch) {
		sender.Add(replog.Item{
			Kind: kind, Room: "r", Session: session, Client: session, Text: []byte(text),
			Grant: room.Grant{Permission: room.ReadWrite},
		})
		b := sender.Take(1<<20, true)
		sender.Appended(b)
		return replog.ID{MS: b.Number}, b
	}
	apply := func(kind replog.ItemKind, session, text string) {
		outputs, _ := p.replica.Apply(entry(kind, session, text))
		for _, out := range outputs {
			if out.Diff != nil {
				p.out.diffs.schedule(&out)
			}
		}
	}
	reconnect := func(session string, n int) {
		apply(replog.ItemMessage, session, fmt.Sprintf(`{"type":"reconnect","protocolVersion":%v,"lastTimestamp":0.%03d}`, wire.Version, n))
	}
	leave := func(session string) {
		id, b := entry(replog.ItemLeave, session, "")
		p.process([]logEntry{{ID: id, Before: p.log.last, Data: replog.EncodeBatch(b, format.Newest)}})
	}
	pending := func(when string, want int) {
		t.Helper()
		if got := p.out.diffs.builder.Len(); got != want {
			t.Fatalf("%s: %d diffs are pending, want %d", when, got, want)
		}
	}

	apply(replog.ItemJoin, "a", "")
	apply(replog.ItemJoin, "b", "")
	apply(replog.ItemMessage, "a", `{"type":"patch","documentPatches":[{"k":{"_exists":true,"x":"`+strings.Repeat("x", 300<<10)+`"}}]}`)
	for n := range 100 {
		reconnect("a", n)
	}
	pending("after a burst", 1)
	reconnect("b", 99)
	pending("after another session asks for the last diff", 1)
	leave("a")
	pending("while one session remains", 1)
	leave("b")
	pending("after both have left", 0)
	p.tasks.Wait()

	whole := output.WholeDiff(p.replica.Rooms["r"].State.Document().Snapshot())
	p.out.diffs.schedule(&replog.Output{Edge: "e", Room: "r", To: replog.DocumentFor(1), Diff: whole})
	leave("b")
	pending("after a request, which has no session", 1)
}

func TestWithdrawnSearchIsDropped(t *testing.T) {
	for _, loading := range []bool{false, true} {
		o := offline(t)
		outbox, _ := delivery.New(o.env, delivery.Config{Counts: new(delivery.Counts), NoLinks: true})
		o.config.Outbox, o.config.Diffs = outbox, outbox
		giveLease(t, o)
		o.env.CPU = &flow.CPU{Admit: func(flow.Running) bool { return false }} // no search can finish
		p := newPartition(o, 0, claimed{})
		t.Cleanup(p.tasks.Wait)
		t.Cleanup(p.cancel)
		stored, err := room.ParseSnapshot([]byte(`{"timestamp":1,"state":{"e/c":{"_exists":true}},"timestamps":{"e/c":{"_exists":1}}}`))
		if err != nil {
			t.Fatal(err)
		}
		arrive := func() {
			p.replica.Arrived("r", p.replica.NewRoom("r", &replog.RoomCheckpoint{Snapshot: stored}), nil)
			outputs, _ := p.replica.Proceed("r")
			p.out.Add(outputs)
			p.out.emit()
		}
		send := func(edge string, it replog.Item) {
			b := &replog.Batch{Edge: edge, Number: p.replica.Edges[edge].Number + 1, Items: []replog.Item{it}}
			id := replog.ID{MS: p.replica.Position.MS + 1}
			p.process([]logEntry{{ID: id, Before: p.log.last, Data: replog.EncodeBatch(b, format.Newest)}})
		}
		read := request.Request{Kind: request.AskRead, Text: []byte("{}")}
		search := replog.Item{Kind: replog.ItemRequest, Room: "r", QueryID: 7, Text: read.Encode()}

		send("a", replog.Withdrawal(&search))
		if len(p.replica.Fetch([]string{"r"})) != 1 {
			t.Fatal("a withdrawal has loaded its room")
		}
		if !loading {
			arrive()
		}
		send("a", search)
		send("b", search) // each edge numbers its own queries
		send("a", replog.Withdrawal(&search))
		if loading {
			arrive()
		}
		if n := p.out.diffs.builder.Len(); n != 1 {
			t.Fatalf("loading is %v: %d searches are pending, want that of the other edge", loading, n)
		}
		// A long message makes the room wait for the CPU, which the search may hold.
		send("a", replog.Item{Kind: replog.ItemMessage, Room: "r", Session: "s", Text: make([]byte, 100<<10)})
		if p.replica.Awaited["r"] == nil {
			t.Fatal("the room does not wait")
		}
		send("b", replog.Withdrawal(&search))
		if n := p.out.diffs.builder.Len(); n != 0 {
			t.Errorf("loading is %v: %d searches are pending after both were withdrawn", loading, n)
		}
	}
}

// watchedDiffs reports each build just before it starts, and sends nothing.
type watchedDiffs struct {
	*delivery.Outbox
	builds func(edge string)
}

func (watchedDiffs) PutDiff(string, delivery.Owner, string, []string, wire.Frame) {}

func (w watchedDiffs) DiffsBehind(edge string) bool {
	w.builds(edge)
	return false
}

func TestRoomsTakeTurnsToBuildDiffs(t *testing.T) {
	const crowd = 200
	o := offline(t)
	outbox, _ := delivery.New(o.env, delivery.Config{Counts: new(delivery.Counts), NoLinks: true})
	var ahead atomic.Int64
	var served atomic.Bool
	o.config.Outbox, o.config.Diffs = outbox, watchedDiffs{outbox, func(edge string) {
		if edge == "other" {
			served.Store(true)
		} else if !served.Load() {
			ahead.Add(1)
		}
	}}
	giveLease(t, o)
	cpu := &flow.CPU{Admit: func(r flow.Running) bool { return r.All == 0 }}
	o.env.CPU = cpu
	_ = cpu.Acquire(t.Context(), flow.Job{})
	requests := 0
	ask := func(number int, edge string, diffs uint64) *partition {
		p := newPartition(o, number, claimed{})
		t.Cleanup(p.cancel)
		for n := range diffs {
			whole := output.WholeDiff(p.replica.NewRoom("r", nil).State.Document().Snapshot())
			p.out.diffs.schedule(&replog.Output{Edge: edge, Room: edge, To: replog.DocumentFor(n + 1), Diff: whole})
		}
		requests += int(diffs)
		poll.Until(t, "the diffs to queue", func() bool {
			_, waiting := cpu.Jobs()
			return waiting == requests
		})
		return p
	}
	crowded, other := ask(0, "crowded", crowd), ask(1, "other", 1)
	cpu.Release(flow.Job{})
	crowded.tasks.Wait()
	other.tasks.Wait()
	if n := ahead.Load(); n > crowd/2 {
		t.Errorf("%d diffs of one room were built before the other's", n)
	}
}
