package owner

import (
	"runtime"
	"slices"
	"testing"

	"github.com/weftsync/weft/cluster/internal/replog"
	"github.com/weftsync/weft/room/budget"
)

// await queues an item for a room that is not in memory.
func await(p *partition, it replog.Item) {
	b := &replog.Batch{Edge: "e", Number: p.replica.Edges["e"].Number + 1, Items: []replog.Item{it}}
	p.replica.Await(b)
	p.replica.Apply(p.replica.Position.Next(), b)
}

func TestVictimsAreEmptyRoomsAndThenTheLargest(t *testing.T) {
	budgeted(t, func(t *testing.T, p *partition) {
		p.config.Budget.Keep(budget.Documents, testLimit/100*85) // exactly full
		expect := func(what string, bytes int, want ...string) {
			p.listLarge()
			p.largeRooms.Store(&[]largeRoom{{p, "medium", 20, 1}, {p, "largest", 30, 5}, {p, "empty", 10, 0}, {p, "tiny", 1, 0}})
			p.all.makeSpace(bytes)
			if !slices.EqualFunc(p.victims(), want, func(v largeRoom, name string) bool { return v.name == name }) {
				t.Errorf("%s: %v, want %q", what, p.victims(), want)
			}
		}
		p.all.enqueueLoad(&waitingLoad{partition: p})
		expect("a small load", 10, "empty")
		expect("a large load", 40, "empty", "tiny", "largest")
		p.all.enqueueLoad(&waitingLoad{partition: p, room: "next", stored: 20})
		p.replica.Fetch([]string{"next"})
		expect("a background load follows", 10, "empty", "tiny")
		await(p, replog.Item{Kind: replog.ItemMessage, Room: "next"})
		expect("a client waits for that load", 10, "empty", "tiny", "largest")
		if got := p.admit("empty", 1); got != replog.MemoryFull {
			t.Errorf("a join to a victim got %q", got)
		}
	})
}

func TestRoomInWorkStaysACandidate(t *testing.T) {
	budgeted(t, func(t *testing.T, p *partition) {
		p.largeRooms.Store(&[]largeRoom{{p, "busy", 20, 1}, {p, "evicted", 30, 0}})
		await(p, replog.Item{Kind: replog.ItemMessage, Room: "busy", Text: make([]byte, 1<<20)})
		p.replica.Arrived("busy", p.replica.NewRoom("busy", nil), nil)
		if _, step := p.replica.Proceed("busy"); step == nil || step.Work == nil {
			t.Fatal("the message is not work")
		}
		p.listLarge()
		if got := p.all.candidates(); len(got) != 1 || got[0].name != "busy" {
			t.Errorf("the candidates are %v", got)
		}
	})
}

func TestEvictionJustAfterACollectionClosesNoOtherRoom(t *testing.T) {
	budgeted(t, func(t *testing.T, p *partition) {
		b, document := p.config.Budget, make([]byte, testLimit)
		b.Keep(budget.Documents, testLimit)
		runtime.GC()
		runtime.KeepAlive(document)
		b.Keep(budget.Documents, -testLimit)
		b.Look()
		p.largeRooms.Store(&[]largeRoom{{p, "live", 20, 1}})
		p.all.enqueueLoad(&waitingLoad{partition: p})
		if p.all.makeSpace(1); p.victims() != nil {
			t.Errorf("%v would be closed", p.victims())
		}
	})
}

func TestRoomChosenAsEmptyKeepsItsNewSessions(t *testing.T) {
	budgeted(t, func(t *testing.T, p *partition) {
		fill(p)
		p.all.enqueueLoad(&waitingLoad{partition: p})
		if p.all.makeSpace(1); p.victim("stuck") == nil {
			t.Fatal("the room is not a victim")
		}
		p.replica.Rooms["stuck"] = &replog.RoomReplica{EdgeOf: map[string]string{"session": "e"}}
		if p.closeVictims(); !p.shedAt.IsZero() {
			t.Error("its sessions were closed")
		}
	})
}
