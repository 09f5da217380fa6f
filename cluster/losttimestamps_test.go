package cluster

import (
	"fmt"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/weftsync/weft/cluster/internal/clustertest"
	"github.com/weftsync/weft/cluster/internal/replog"
	"github.com/weftsync/weft/internal/testutil/poll"
	"github.com/weftsync/weft/room"
	"github.com/weftsync/weft/room/protocol"
)

// Checkpoints record which timestamps are forgotten.
func TestForgottenRangesArePersisted(t *testing.T) {
	t.Parallel()
	options := &redis.UniversalOptions{Addrs: []string{clustertest.StartRealRedis(t)}}
	live := func(last, wait string) {
		n, err := Join(t.Context(), Config{Redis: options, NodeName: "a", GossipListen: "127.0.0.1:0", PeerListen: "127.0.0.1:0", SaveInterval: 50 * time.Millisecond})
		if err != nil {
			t.Fatal(err)
		}
		w := connectAs(t, n, "r", "alice", room.ReadWrite)
		w.session.Receive([]byte(`{"type":"reconnect","protocolVersion":2,"lastTimestamp":` + last + `}`))
		w.awaitFrame(`"synced"`)
		w.awaitFrame(wait)
		w.session.Receive([]byte(`{"type":"patch","messageId":"m","documentPatches":[{"k":{"_exists":true}}]}`))
		w.awaitFrame(`"messageId":"m"`)
		poll.Until(t, "the edit and the range to be saved", func() bool {
			c, _, err := n.current.Load().store.Load(t.Context(), replog.PartitionOf("r"), "r")
			return err == nil && c != nil && c.Snapshot.Len() == 1 && len(c.Snapshot.Forgotten()) == 1
		})
		if err := n.Leave(t.Context(), protocol.CloseRestart); err != nil {
			t.Error(err)
		}
	}
	live("5", `{"type":"resync","since":0}`)
	live("4", `{"type":"resync","since":0}`)
}

// reconnectAt reconnects a client with a timestamp and records what it receives until it is synced.
func reconnectAt(t *testing.T, n *Node, roomID string, last int) *recordingClient {
	t.Helper()
	w := connectAs(t, n, roomID, fmt.Sprint("with ", last), room.ReadWrite)
	w.send(`{"type":"reconnect","protocolVersion":2,"lastTimestamp":%d}`, last)
	w.awaitFrame(`"type":"synced"`)
	return w
}

// The owner dies while Redis loses a room's latest changes, or the whole room. New clients write as
// many changes as were lost before any client that saw them reconnects.
func TestLostTimestampsAreNotReused(t *testing.T) {
	t.Parallel()
	for name, kept := range map[string]int{"a part": 3, "the whole room": 0} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			r := clustertest.StartRollbackRedis(t)
			first := startNode(t, r.Addr, nil)
			visit(t, first, roomInSamePartition("r"), "neighbour").drawn("n") // so that the partition is older than the loss
			var moment int64
			var lastKept int
			if kept == 0 {
				moment = r.Moment()
			}
			w := visit(t, first, "r", "old")
			for i := 1; i <= 5; i++ {
				w.drawn(fmt.Sprint("old", i))
				if i == kept {
					moment, lastKept = r.Moment(), w.ackOf(fmt.Sprint("old", i))
				}
			}
			crash(first)
			r.RollBack(moment)

			second := startNode(t, r.Addr, func(c *Config) { c.NodeName = "b" })
			newcomer := visit(t, second, "r", "new")
			for i := 1; i <= 4; i++ {
				newcomer.drawn(fmt.Sprint("new", i))
			}
			back := reconnectAt(t, second, "r", w.ackOf("old5"))
			if want := fmt.Sprintf(`{"type":"resync","since":%d}`, lastKept); !back.has(want) {
				t.Errorf("a client that saw lost edits got no resync: %q", back.frames)
			}
			for i := 1; i <= 4; i++ {
				if key := fmt.Sprintf(`"new%d"`, i); !back.has(key) {
					t.Errorf("did not receive %s: %q", key, back.frames)
				}
			}
			same := reconnectAt(t, second, "r", lastKept)
			if same.has(`"resync"`) {
				t.Errorf("a client that saw no lost edits got a resync: %q", same.frames)
			}
		})
	}
}

// If Redis loses nothing, a node's death does not affect timestamps.
func TestTimestampsContinueWhenOnlyOwnerDies(t *testing.T) {
	t.Parallel()
	addr := clustertest.StartRealRedis(t)
	first := startNode(t, addr, nil)
	w := visit(t, first, "r", "old")
	w.drawn("k1")
	w.drawn("k2")
	crash(first)
	second := startNode(t, addr, func(c *Config) { c.NodeName = "b" })
	back := reconnectAt(t, second, "r", w.ackOf("k2"))
	if back.has(`"resync"`) || back.has(`"documentPatches"`) {
		t.Errorf("%q", back.frames)
	}
	back.draw("k3")
	back.awaitFrame(fmt.Sprintf(`"ack","messageId":"k3","timestamp":%d}`, w.ackOf("k2")+1))
}

// idleAuthor makes two edits, then goes idle. It returns the moment between the edits.
func idleAuthor(t *testing.T, r *clustertest.RollbackRedis, n *Node, roomID string) (author *recordingClient, moment int64) {
	t.Helper()
	author = visit(t, n, roomID, "author")
	author.drawn("kept")
	moment = r.Moment()
	author.drawn("lost")
	return author, moment
}

// awaitResyncRequest waits until an idle client is asked to reconnect and resend what it has.
func (w *recordingClient) awaitResyncRequest() {
	w.t.Helper()
	poll.Until(w.t, "the idle client's socket to close", func() bool {
		w.mu.Lock()
		defer w.mu.Unlock()
		return w.closed != nil
	})
}

// The owner and Redis both lose an acknowledged edit. Its author is connected to another node and
// stays idle.
func TestIdleAuthorResyncsLostEdits(t *testing.T) {
	t.Parallel()
	r := clustertest.StartRollbackRedis(t)
	a, b, name := pair(t, r.Addr, nil, nil)
	author, moment := idleAuthor(t, r, b, name)
	crash(a)
	r.RollBack(moment)
	author.awaitResyncRequest()
}

// After a handover, Redis loses the last save while the new owner is still reading it. The author
// stays idle.
func TestIdleAuthorResyncsEditsNextOwnerMissed(t *testing.T) {
	t.Parallel()
	r := clustertest.StartRollbackRedis(t)
	a, b, name := pair(t, r.Addr, retainRooms, nil)
	author, moment := idleAuthor(t, r, b, name)
	awaitTrimmed(t, r, name)
	h := blockLoads(b, name)
	leave(t, a)
	poll.Until(t, "the room to be read", h.held(1))
	r.RollBack(moment)
	close(h.free)
	author.awaitResyncRequest()
}
