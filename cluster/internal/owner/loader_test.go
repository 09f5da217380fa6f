package owner

import (
	"cmp"
	"io"
	"testing"

	"github.com/weftsync/weft/cluster/internal/format"
	"github.com/weftsync/weft/cluster/internal/replog"
	"github.com/weftsync/weft/internal/memory/budget"
	"github.com/weftsync/weft/internal/testutil/poll"
)

func testLoader(x *tenure) *loader {
	s := &source{tenure: x, log: newLogState(x, replog.ID{}, format.Newest)}
	f := replog.NewReplica(replog.PartitionCheckpoint{}, s, replog.ReplicaConfig{})
	a := testAdmission(x, f)
	return newLoader(s, f, newEmitter(x, f, newReporter(x, replog.ID{}), replog.ID{}), a.rooms, a, &watchdog{tenure: x}, newLoadQueue(x.env.Load, 1))
}

func TestItemsWaitForTheirRoom(t *testing.T) {
	x, _ := owning(t)
	x.config.Store = fakeStore{load: func(func(int) error) error { return nil }}
	l := testLoader(x)
	await(l.replica, join("r"))
	l.startJobs([]string{"r"})
	a := <-l.arrivals
	if l.stale(&a) || a.rolledBack || a.err != nil || l.replica.Rooms["r"] != nil {
		t.Fatalf("before it is installed: %+v", a)
	}
	if l.install(&a); len(l.replica.Awaited) > 0 || len(l.replica.Rooms["r"].EdgeOf) != 1 || len(l.out.Take()) != 1 {
		t.Error("the join was not applied and answered")
	}
}

func TestFailingLoadHoldsNoMemory(t *testing.T) {
	l := testLoader(offlineTenure(t))
	l.config.Store = fakeStore{load: func(reserve func(int) error) error { return cmp.Or(reserve(2<<20), io.EOF) }}
	l.fetch([]string{"r"})
	poll.Until(t, "the memory to be free between attempts", func() bool {
		return l.redisAttempts.Load() > 1 && l.env.Memory.Used(budget.Opening) == 0
	})
}

// A checkpoint with few pages comes in one reply, without a call of reserve.
func TestLoadOfAnySizeWaitsForMemory(t *testing.T) {
	for name, load := range map[string]func(func(int) error) error{
		"few pages": func(func(int) error) error { return nil },
		"a board":   func(reserve func(int) error) error { return reserve(budget.SmallRoom / 4) },
	} {
		x, _ := owning(t)
		x.config.Store = fakeStore{load: load}
		l := testLoader(x)
		chargeRooms(l.memory, usage{rooms: open(testLimit)})
		l.fetch([]string{"r"})
		poll.Until(t, name+" to wait for memory", func() bool { return len(l.memory.waiting()) == 1 })
		chargeRooms(l.memory, usage{})
		if a := poll.Receive(t, name, l.arrivals); a.err != nil || a.replica == nil || a.memory == nil {
			t.Errorf("%s: %+v", name, a)
		}
	}
}

func TestWaitingItemRaisesLoadPriority(t *testing.T) {
	x, _ := owning(t)
	x.config.Store = fakeStore{load: func(reserve func(int) error) error { return reserve(1) }}
	l := testLoader(x)
	l.queue.free = 0
	l.fetch([]string{"idle", "joined", "edited"})
	l.raisePriority(&replog.Item{Kind: replog.ItemLeave, Room: "idle"})
	l.raisePriority(new(join("joined")))
	l.raisePriority(&replog.Item{Kind: replog.ItemMessage, Room: "edited"})
	l.raisePriority(new(join("edited")))
	for name, want := range map[string]replog.Priority{"idle": replog.NobodyWaits, "joined": replog.JoinWaits, "edited": replog.EditWaits} {
		if got := l.tickets[name].priority(); got != want {
			t.Errorf("%s has the priority %d, want %d", name, got, want)
		}
	}
	poll.Until(t, "all loads to wait for their turn", func() bool {
		l.queue.mu.Lock()
		defer l.queue.mu.Unlock()
		return len(l.queue.waiting) == 3
	})
}
