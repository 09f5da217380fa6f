package cluster

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/weftsync/weft/cluster/internal/clustertest"
	"github.com/weftsync/weft/cluster/internal/replog"
	"github.com/weftsync/weft/cluster/internal/schema"
	"github.com/weftsync/weft/internal/testutil/poll"
	"github.com/weftsync/weft/room"
	"github.com/weftsync/weft/room/protocol"
)

// When Redis is full of rooms, deleting some is the only way to free space, so deleting must not
// need any.
func TestOperatorCanFreeSpaceInFullRedis(t *testing.T) {
	t.Parallel()
	addr := clustertest.StartRealRedis(t)
	db := clustertest.Dial(t, addr)
	gossip := clustertest.FreeAddr(t)
	a := startNode(t, addr, func(c *Config) { c.GossipListen = gossip })
	b := startNode(t, addr, func(c *Config) { c.NodeName, c.Join = "b", []string{gossip} })
	const name = "large"
	w := visit(t, a, name, "w")
	w.session.Receive([]byte(`{"type":"patch","messageId":"much","documentPatches":[{"k":{"_exists":true,"v":"` + strings.Repeat("x", 1<<20) + `"}}]}`))
	w.awaitFrame(`"ack","messageId":"much"`)
	v := visit(t, b, name, "v")
	v.drawn("before")

	stored := func() (size int64) {
		keys, err := db.Keys(t.Context(), schema.Keys{Prefix: "weft:"}.Partition(replog.PartitionOf(name), "*")).Result()
		if err != nil {
			t.Fatal(err)
		}
		for _, key := range keys {
			size += db.MemoryUsage(t.Context(), key).Val()
		}
		return size
	}
	poll.Until(t, "the room's document to be saved, or in the log", func() bool { return stored() > 1<<20 })

	setMaxMemory(t, db, 1)
	poll.Until(t, "the nodes to notice", func() bool { return len(a.Troubles()) > 0 && len(b.Troubles()) > 0 })
	w.draw("waits") // queued ahead of everything below, on the same edge
	v.draw("waits, too")
	for _, n := range []*Node{a, b} {
		ctx, cancel := context.WithTimeout(t.Context(), poll.Timeout)
		defer cancel()
		did := func(what string, err error) {
			t.Helper()
			if err != nil {
				t.Errorf("%s at %s: %v", what, n.config.NodeName, err)
			}
		}
		_, err := n.Info(ctx, name)
		did("ask", err)
		sessions, err := n.Sessions(ctx, name)
		did("list the sessions", err)
		if len(sessions) > 0 {
			did("change a session", n.SetPermission(ctx, name, sessions[0].ID, room.ReadOnly))
			did("close a session", n.Disconnect(ctx, name, sessions[0].ID, protocol.CloseRestart))
		}
		did("set a memo", n.SetMemo(ctx, "name", "text"))
	}
	if err := a.Delete(t.Context(), name, time.Minute); err != nil {
		t.Error("delete the room:", err)
	}
	poll.Until(t, "the room's document to be gone", func() bool { return stored() < 100_000 })
}

// A backend that keeps creating large rooms fills most of Redis but leaves space for edits.
func TestRoomsDoNotFillRedis(t *testing.T) {
	t.Parallel()
	addr := clustertest.StartRealRedis(t)
	db := clustertest.Dial(t, addr)
	n := startNode(t, addr, nil)
	w := visit(t, n, "small", "w")
	w.drawn("before")
	setMaxMemory(t, db, 64<<20)
	poll.Until(t, "the node to learn Redis's memory use", func() bool { return n.current.Load().Headroom.Of(t.Context(), 0).MaxMemory() > 0 })
	document, err := room.ParseSnapshot([]byte(`{"timestamp":1,"state":{"k":{"_exists":true,"v":"` + strings.Repeat("x", 2<<20) + `"}}}`))
	if err != nil {
		t.Fatal(err)
	}
	ctx, cancel := context.WithTimeout(t.Context(), poll.Timeout)
	defer cancel()
	made := 0
	for ; err == nil && made < 64; made++ {
		_, err = n.Create(ctx, fmt.Sprint("copy", made), document)
	}
	if !errors.Is(err, room.ErrNoSpace) || made < 5 {
		t.Errorf("after %d rooms: %v", made, err)
	}
	checkReportsShortage(t, n)
	w.drawn("after")
	err, made = nil, 0
	for ; err == nil && made < 64; made++ { // a few may pass, since the logs of the rooms have been trimmed
		_, err = n.Write(ctx, "small", room.Write{Patches: fmt.Appendf(nil, `[{"k%d":{"_exists":true,"v":"%s"}}]`, made, strings.Repeat("x", 2<<20))})
	}
	if !errors.Is(err, room.ErrNoSpace) {
		t.Errorf("after %d large changes: %v", made, err)
	}
	if list := n.Troubles(); len(list) > 0 {
		t.Errorf("unexpected problem: %v", list)
	}
	if _, err := n.Create(ctx, "empty", nil); err != nil {
		t.Errorf("an empty room finds no space: %v", err)
	}
}
