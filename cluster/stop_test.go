package cluster

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/weftsync/weft/cluster/internal/clustertest"
	"github.com/weftsync/weft/cluster/internal/replog"
	"github.com/weftsync/weft/cluster/internal/schema"
	"github.com/weftsync/weft/internal/driver"
	"github.com/weftsync/weft/internal/testutil/poll"
)

// awaitStopped waits until a node says that a partition has stopped, and checks that no other has.
func awaitStopped(t *testing.T, n *Node, partition int, why string) {
	t.Helper()
	poll.Until(t, "the partition to stop", func() bool { return len(n.Troubles()) > 0 })
	if got := n.current.Load().ownership.Stopped(); len(got) != 1 || got[0] != partition {
		t.Errorf("stopped partitions = %v, want %d", got, partition)
	}
	if got := n.Troubles(); !strings.Contains(got[0], why) || !strings.Contains(got[0], "version 9") {
		t.Errorf("the node says %q", got)
	}
}

// otherPartition finds a room of another partition.
func otherPartition(roomID string) string {
	for i := 0; ; i++ {
		if name := fmt.Sprint("other", i); replog.PartitionOf(name) != replog.PartitionOf(roomID) {
			return name
		}
	}
}

// An entry with a version that no node supports is not skipped: its partition stops there, and only
// that partition. Once the entry is removed, the backlog is applied.
func TestUnknownEntryVersionStopsOnlyItsPartition(t *testing.T) {
	t.Parallel()
	addr := clustertest.StartRealRedis(t)
	db := clustertest.Dial(t, addr)
	k := schema.Keys{Prefix: "weft:"}
	a := startNode(t, addr, func(c *Config) { c.SaveInterval = 50 * time.Millisecond })
	w, other := visit(t, a, "r", "w"), visit(t, a, otherPartition("r"), "o")
	w.drawn("before")

	partition := replog.PartitionOf("r")
	log := k.Log(partition)
	id, err := db.XAdd(t.Context(), &redis.XAddArgs{Stream: log, Values: []any{"p", "", "b", "\x09 of another version"}}).Result()
	if err != nil {
		t.Fatal(err)
	}
	awaitStopped(t, a, partition, "entry "+id+" of its log")
	w.draw("during")
	other.drawn("during")
	poll.Until(t, "the pending edit to reach the log", func() bool {
		list, err := db.XRange(t.Context(), log, "("+id, "+").Result()
		return err == nil && len(list) > 0
	})
	first := a.current.Load().ownership
	poll.Until(t, "the partition to be retried", func() bool {
		return first.Owns(partition) && slices.Contains(first.Stopped(), partition) && a.stats.owner.Claims.Load() > replog.Partitions
	})
	other.drawn("later")
	if w.has(`"ack","messageId":"during"`) || w.closed != nil {
		t.Errorf("closed %v, frames %q", w.closed, w.frames)
	}
	if list, err := db.XRange(t.Context(), log, id, id).Result(); err != nil || len(list) != 1 {
		t.Errorf("the entry is gone: %v", err)
	}

	if err := db.XDel(t.Context(), log, id).Err(); err != nil {
		t.Fatal(err)
	}
	w.awaitFrame(`"ack","messageId":"during"`)
	poll.Until(t, "the trouble to end", func() bool { return len(a.Troubles()) == 0 })
}

// The same for a checkpoint: the entries that follow it in the log must not be lost.
func TestCheckpointsOfAnUnknownVersionStopTheirPartitions(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		key, field, bad string
		why             string
	}{
		"of a room":      {"r:r", "format", "9", "the checkpoint of a room"},
		"of a partition": {"base", "edges", "\x09", "the start position of its log"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			addr := clustertest.StartRealRedis(t)
			db := clustertest.Dial(t, addr)
			a := startNode(t, addr, func(c *Config) { c.SaveInterval = 50 * time.Millisecond })
			w := visit(t, a, "r", "w")
			w.drawn("saved")
			key := schema.Keys{Prefix: "weft:"}.Partition(replog.PartitionOf("r"), c.key)
			poll.Until(t, "the room to be saved", func() bool { return db.Exists(t.Context(), key).Val() == 1 })
			good, err := db.HGet(t.Context(), key, c.field).Result()
			if err != nil {
				t.Fatal(err)
			}
			leave(t, a)
			if err := db.HSet(t.Context(), key, c.field, c.bad).Err(); err != nil {
				t.Fatal(err)
			}

			b := startNode(t, addr, func(c *Config) { c.SaveInterval = 50 * time.Millisecond })
			visit(t, b, otherPartition("r"), "o").drawn("k")
			if name == "of a room" {
				go func() { _, _ = b.Sessions(t.Context(), "r") }()
			}
			awaitStopped(t, b, replog.PartitionOf("r"), c.why)
			if err := db.HSet(t.Context(), key, c.field, good).Err(); err != nil {
				t.Fatal(err)
			}
			w = visit(t, b, "r", "w")
			w.send(`{"type":"reconnect","protocolVersion":2,"lastTimestamp":0}`)
			w.awaitFrame(`"saved"`)
		})
	}
}

func TestDrainedPeerTakesNoClients(t *testing.T) {
	s := newTestBackends(t)
	a := s.node("a")
	b := s.node("b", joining(a, "b"))
	i := a.current.Load()
	poll.Until(t, "the nodes to meet", func() bool { return !i.nobodyElseTakesClients() })
	for _, state := range []driver.NodeState{driver.NodeDrained, driver.NodeCordoned, driver.NodeDrained, driver.NodeActive} {
		_, err := b.SetNodeState(t.Context(), "b", state)
		check(t, err)
		poll.Until(t, "the peer to count as "+string(state), func() bool { return i.nobodyElseTakesClients() == (state == driver.NodeDrained) })
	}
}
