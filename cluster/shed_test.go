package cluster

import (
	"errors"
	"testing"

	"github.com/weftsync/weft/cluster/internal/clustertest"
	"github.com/weftsync/weft/cluster/internal/replog"
	"github.com/weftsync/weft/internal/poll"
	"github.com/weftsync/weft/room"
	"github.com/weftsync/weft/room/budget"
	"github.com/weftsync/weft/room/protocol"
)

// A node inherits two large rooms in one partition, and has memory for one. The waiting load must
// block neither the victim's save nor the partition's small rooms.
func TestInheritedRoomEvictsAnotherInItsPartition(t *testing.T) {
	t.Parallel()
	const size, limit = 2 << 20, 3 << 20
	memory := budget.New(limit)
	owner, heir, first := pair(t, clustertest.StartRealRedis(t), nil, withBudget(memory))
	small := "small"
	for replog.PartitionOf(small) != replog.PartitionOf(first) {
		small += "l"
	}
	bystander, writers := visit(t, heir, small, "b"), map[string]*witness{}
	for _, name := range []string{first, besides(first)} {
		w := visit(t, heir, name, "w")
		w.scrawl("large", size)
		w.gets(`"ack","messageId":"large"`)
		writers[name] = w
		poll.Until(t, "a checkpoint", func() bool {
			infos, _, _ := owner.life.Load().store.Infos(t.Context(), map[string]int{name: replog.PartitionOf(name)})
			return infos[name].Bytes > size
		})
	}
	leave(t, owner)
	for _, w := range writers {
		w.scrawl("after", 1)
	}
	var victim string
	poll.Until(t, "a room to be closed", func() bool {
		for name, w := range writers {
			if why := w.end(); why != nil && *why == protocol.CloseNoMemory {
				victim = name
			}
		}
		return victim != ""
	})
	bystander.drawn("meanwhile")
	delete(writers, victim) // it may have been closed before its last edit
	for _, w := range writers {
		w.gets(`"ack","messageId":"after"`)
	}
	if used := memory.Used(budget.Documents); used > limit {
		t.Errorf("documents take %d bytes", used)
	}
	_, err := heir.Document(t.Context(), victim)
	if !errors.Is(err, room.ErrNoMemory) || !errors.As(err, new(*room.NotAsked)) {
		t.Errorf("a request for the evicted room: %v", err)
	}
	memory.Keep(budget.Documents, -size)
	visit(t, heir, victim, "w").gets(`"large"`)
}
