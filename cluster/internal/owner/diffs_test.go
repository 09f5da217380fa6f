package owner

import (
	"fmt"
	"strings"
	"testing"

	"github.com/weftsync/weft/cluster/internal/delivery"
	"github.com/weftsync/weft/cluster/internal/format"
	"github.com/weftsync/weft/cluster/internal/replog"
	"github.com/weftsync/weft/room"
	"github.com/weftsync/weft/room/protocol"
)

func TestDiffsThatNobodyAwaitsAreDropped(t *testing.T) {
	o := offline(t)
	outbox, _ := delivery.New(o.life, delivery.Config{Counts: new(delivery.Counts), NoLinks: true})
	o.config.Outbox, o.config.Diffs = outbox, outbox
	giveLease(t, o)
	o.builders = nil // no build can start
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
				p.want(&out)
			}
		}
	}
	reconnect := func(session string, n int) {
		apply(replog.ItemMessage, session, fmt.Sprintf(`{"type":"reconnect","protocolVersion":%v,"lastTimestamp":0.%03d}`, protocol.Version, n))
	}
	leave := func(session string) {
		id, b := entry(replog.ItemLeave, session, "")
		p.process([]logEntry{{ID: id, Before: p.log.last, Data: replog.EncodeBatch(b, format.Newest)}})
	}
	pending := func(when string, want int) {
		t.Helper()
		if got := len(p.diffs.wanted); got != want {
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
	p.diffs.building.Wait()

	whole := room.WholeDiff(p.replica.Rooms["r"].State.Document().Snapshot())
	p.want(&replog.Output{Edge: "e", Room: "r", To: replog.DocumentFor(1), Diff: whole})
	leave("b")
	pending("after a request, which has no session", 1)
}
