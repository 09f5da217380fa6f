package cluster

import (
	"errors"
	"testing"
	"time"

	"github.com/weftsync/weft/cluster/internal/clustertest"
	"github.com/weftsync/weft/cluster/internal/replog"
	"github.com/weftsync/weft/internal/memory/budget"
	"github.com/weftsync/weft/internal/testutil/poll"
	"github.com/weftsync/weft/internal/wire"
	"github.com/weftsync/weft/room"
)

// A node inherits two large rooms in one partition, and has memory for one. The waiting load must
// block neither the victim's save nor the partition's small rooms.
func TestInheritedRoomEvictsAnotherInItsPartition(t *testing.T) {
	t.Parallel()
	const size, limit = 2 << 20, 3 << 20
	memory := budget.New(limit)
	owner, successor, first := pair(t, clustertest.StartRealRedis(t), nil, withBudget(memory))
	small := "small"
	for replog.PartitionOf(small) != replog.PartitionOf(first) {
		small += "l"
	}
	bystander, writers := visit(t, successor, small, "b"), map[string]*recordingClient{}
	for _, name := range []string{first, roomInSamePartition(first)} {
		w := visit(t, successor, name, "w")
		w.sendLargeEdit("large", size)
		w.awaitFrame(`"ack","messageId":"large"`)
		writers[name] = w
		poll.Until(t, "a checkpoint", func() bool {
			infos, _, _ := owner.current.Load().store.Infos(t.Context(), map[string]int{name: replog.PartitionOf(name)})
			return infos[name].Bytes > size
		})
	}
	leave(t, owner)
	for _, w := range writers {
		w.sendLargeEdit("after", 1)
	}
	var victim string
	poll.Until(t, "a room to be closed", func() bool {
		for name, w := range writers {
			if why := w.closeReason(); why != nil && *why == wire.CloseNoMemory {
				victim = name
			}
		}
		return victim != ""
	})
	bystander.drawn("meanwhile")
	delete(writers, victim) // it may have been closed before its last edit
	for _, w := range writers {
		w.awaitFrame(`"ack","messageId":"after"`)
	}
	if used := memory.Used(budget.Documents); used > limit {
		t.Errorf("documents take %d bytes", used)
	}
	_, err := successor.Document(t.Context(), victim)
	if !errors.Is(err, room.ErrNoMemory) || !errors.As(err, new(*room.NotAsked)) {
		t.Errorf("a request for the evicted room: %v", err)
	}
	memory.Keep(budget.Documents, -size)
	visit(t, successor, victim, "w").awaitFrame(`"large"`)
}

// A full node inherits an ordinary room with an acknowledged edit that is only in the log. The room waits, its partition
// goes on, and the next node with memory has the edit.
func TestInheritedRoomWaitsForANodeWithMemory(t *testing.T) {
	t.Parallel()
	const limit = 64 << 20
	addr, memory := clustertest.StartRealRedis(t), budget.New(limit)
	owner, successor, name := pair(t, addr, func(c *Config) { c.SaveInterval = time.Hour }, withBudget(memory))
	writer := visit(t, successor, name, "w")
	writer.drawn("acknowledged")
	memory.Keep(budget.Documents, limit)
	crash(owner)
	poll.Until(t, "the page to be closed", func() bool { return writer.closeReason() != nil })
	if why := *writer.closeReason(); why != wire.CloseNoMemory {
		t.Fatalf("closed with %v", why)
	}
	_, err := successor.Connect(t.Context(), name, room.ConnectOptions{Client: "w", Socket: discardSocket{}})
	if !errors.Is(err, room.ErrNoMemory) {
		t.Errorf("a join: %v", err)
	}
	if _, _, err := successor.List(t.Context(), room.ListOptions{}); err != nil {
		t.Errorf("a listing: %v", err)
	}
	if rooms := successor.Stats().Rooms; rooms != 0 {
		t.Errorf("%d rooms were loaded beyond the limit", rooms)
	}
	next := startNode(t, addr, joining(successor, "c"))
	poll.Until(t, "partitions to be balanced", func() bool { return shared(successor, next) })
	leave(t, successor)
	visit(t, next, name, "w").awaitFrame(`"acknowledged"`)
}

// A node that is nearly full applies the edits of the rooms that it has no memory for, and evicts them again.
func TestInheritedRoomsDoNotDisplaceOpenOnes(t *testing.T) {
	t.Parallel()
	const limit = 64 << 20
	addr, memory := clustertest.StartRealRedis(t), budget.New(limit)
	owner, successor, name := pair(t, addr, func(c *Config) { c.SaveInterval = time.Hour }, withBudget(memory))
	open, writer := visit(t, successor, roomOf(successor), "o"), visit(t, successor, name, "w")
	writer.drawn("acknowledged")
	memory.Keep(budget.Documents, limit/100*81)
	crash(owner)
	log := successor.current.Load().Keys.Log(replog.PartitionOf(name))
	db := clustertest.Dial(t, addr)
	poll.Until(t, "the room to be saved and evicted", func() bool {
		return writer.closeReason() != nil && db.XLen(t.Context(), log).Val() == 0 && successor.Stats().Rooms == 1
	})
	if why := *writer.closeReason(); why != wire.CloseNoMemory {
		t.Errorf("closed with %v", why)
	}
	open.drawn("meanwhile")
	memory.Keep(budget.Documents, -limit/2)
	visit(t, successor, name, "w").awaitFrame(`"acknowledged"`)
}

// An edge requests admission only after the room's owner has gossiped that its memory is scarce.
func TestJoinNeedsAdmissionOnlyIfOwnerMemoryIsScarce(t *testing.T) {
	t.Parallel()
	const limit = 64 << 20
	memory := budget.New(limit)
	owner, edge, name := pair(t, clustertest.StartRealRedis(t), withBudget(memory), withBudget(budget.New(limit)))
	applied := &owner.stats.owner.Applied
	before := applied.Load()
	connectAs(t, edge, name, "first", room.ReadOnly)
	if entries := applied.Load() - before; entries != 1 {
		t.Errorf("a join took %d entries", entries)
	}
	memory.Keep(budget.Documents, limit)
	join := func(name string) {
		t.Helper()
		_, err := edge.Connect(t.Context(), name, room.ConnectOptions{Client: "c", Socket: discardSocket{}})
		if !errors.Is(err, room.ErrNoMemory) {
			t.Errorf("a join to a full owner: %v", err)
		}
	}
	early := roomOf(owner, name)
	join(early) // usually before the gossip has told the edge
	late := roomOf(owner, name, early)
	poll.Until(t, "the edge to know", func() bool { return owners{edge.current.Load()}.Scarce(replog.PartitionOf(late)) })
	join(late)
	if _, err := edge.Document(t.Context(), late); !errors.Is(err, room.ErrNoMemory) {
		t.Errorf("a request to a full owner: %v", err)
	}
}
