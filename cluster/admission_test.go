package cluster

import (
	"errors"
	"fmt"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/weftsync/weft/cluster/internal/clustertest"
	"github.com/weftsync/weft/cluster/internal/replog"
	"github.com/weftsync/weft/internal/driver"
	"github.com/weftsync/weft/internal/memory/budget"
	"github.com/weftsync/weft/internal/testutil/poll"
	"github.com/weftsync/weft/internal/wire"
	"github.com/weftsync/weft/room"
)

func withBudget(b *budget.Budget) func(*Config) {
	return func(c *Config) { *c = driver.Within(driver.NewEnv(c.NodeName, b), *c) }
}

// remoteRoom starts two nodes with a memory limit each. It returns one of them, a room that the other
// owns, and the owner's budget.
func remoteRoom(t *testing.T, limit int64) (edge *Node, name string, memory *budget.Budget) {
	t.Helper()
	memory = budget.New(limit)
	_, edge, name = pair(t, clustertest.StartRealRedis(t), withBudget(memory), withBudget(budget.New(limit)))
	return edge, name, memory
}

func TestLongMessagesNeedMemoryAtTheOwner(t *testing.T) {
	t.Parallel()
	const limit = 64 << 20
	edge, name, memory := remoteRoom(t, limit)
	w := visit(t, edge, name, "w")
	memory.Keep(budget.Documents, limit)
	w.drawn("small")
	w.sendLargeEdit("long", 300_000)
	if why := w.closeReason(); why == nil || why.Code != wire.CodeTryLater {
		t.Fatalf("closed with %v", why)
	}
	memory.Keep(budget.Documents, -limit)
	w = visit(t, edge, name, "w")
	w.sendLargeEdit("long", 300_000)
	w.awaitFrame(`"ack","messageId":"long"`)
}

func TestShortMessagesCannotExhaustOwnerMemory(t *testing.T) {
	t.Parallel()
	const limit = 64 << 20
	edge, name, memory := remoteRoom(t, limit)
	grower, editor := visit(t, edge, name, "grower"), visit(t, edge, name, "editor")
	memory.Keep(budget.Documents, limit)
	for i := range 500 {
		grower.draw(fmt.Sprint(strings.Repeat("x", 300), i))
	}
	poll.Until(t, "the session to be closed", func() bool { return grower.closeReason() != nil })
	if why := grower.closeReason(); *why != wire.CloseNoMemory {
		t.Fatalf("closed with %v", why)
	}
	editor.drawn("small")
}

// storeLargeRooms leaves rooms in Redis that the next node does not load by itself.
func storeLargeRooms(t *testing.T, addr string, size int, names ...string) {
	t.Helper()
	first := startNode(t, addr, func(*Config) {})
	for _, name := range names {
		w := visit(t, first, name, "w")
		w.sendLargeEdit("large", size)
		w.awaitFrame(`"ack","messageId":"large"`)
	}
	leaveUnused(t, addr, first, names...)
}

func leaveUnused(t *testing.T, addr string, n *Node, names ...string) {
	t.Helper()
	leave(t, n)
	db := clustertest.Dial(t, addr)
	for _, name := range names { // or the next owner would load them as recently used
		db.HDel(t.Context(), n.current.Load().Keys.Own(replog.PartitionOf(name)), "recent")
	}
}

func startFullNode(t *testing.T, addr string) *Node {
	t.Helper()
	memory := budget.New(64 << 20)
	memory.Keep(budget.Documents, 64<<20)
	return startNode(t, addr, withBudget(memory))
}

func TestModerationNeedsNoFreeMemory(t *testing.T) {
	t.Parallel()
	addr, ctx := clustertest.StartRealRedis(t), t.Context()
	storeLargeRooms(t, addr, 2<<20, "a", "b", "c", "d")
	n := startFullNode(t, addr)
	var all sync.WaitGroup
	for what, do := range map[string]func() error{
		"delete":  func() error { return n.Delete(ctx, "a", 0) },
		"ban":     func() error { return n.Ban(ctx, "b", "w", time.Hour, "") },
		"kick":    func() error { return n.Disconnect(ctx, "c", "s", wire.CloseRestart) },
		"regrant": func() error { return n.SetPermission(ctx, "d", "s", room.ReadOnly) },
	} {
		all.Go(func() {
			if err := do(); err != nil && !errors.Is(err, room.ErrNoSession) {
				t.Errorf("%s: %v", what, err)
			}
		})
	}
	all.Wait()
}

// Its tombstones make it a large load, which would evict other rooms.
func TestDeletedLargeRoomNeedsAdmission(t *testing.T) {
	t.Parallel()
	addr := clustertest.StartRealRedis(t)
	first := startNode(t, addr, func(*Config) {})
	w := visit(t, first, "r", "w")
	for i := range 30 {
		w.sendLargeEdit(fmt.Sprint(i, strings.Repeat("k", 100_000)), 1)
	}
	w.drawn("last")
	if err := first.Delete(t.Context(), "r", 0); err != nil {
		t.Fatal(err)
	}
	leaveUnused(t, addr, first, "r")
	if _, err := startFullNode(t, addr).Document(t.Context(), "r"); !errors.Is(err, room.ErrNoMemory) {
		t.Errorf("reading it: %v", err)
	}
}

// There is memory for only some of the large rooms that are joined at the same moment.
func TestJoinsLoadOnlyTheRoomsThatFit(t *testing.T) {
	t.Parallel()
	const size, limit = 2 << 20, 12 << 20
	addr, names := clustertest.StartRealRedis(t), strings.Fields("a b c d e f g h")
	storeLargeRooms(t, addr, size, names...)

	n := startNode(t, addr, withBudget(budget.New(limit)))
	joined := make(chan string, len(names))
	var joins sync.WaitGroup
	for _, name := range names {
		joins.Go(func() {
			_, err := n.Connect(t.Context(), name, room.ConnectOptions{Client: "c", Socket: discardSocket{}, Grant: room.Grant{Permission: room.ReadOnly}})
			if err == nil {
				joined <- name
			} else if !errors.Is(err, room.ErrNoMemory) {
				t.Error(err)
			}
		})
	}
	joins.Wait()
	if len(joined) < 2 || len(joined)*size > limit {
		t.Fatalf("%d rooms were joined", len(joined))
	}
	visit(t, n, <-joined, "second").drawn("more")
	visit(t, n, "small", "v").drawn("small")
}
