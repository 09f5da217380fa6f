package cluster

import (
	"strings"
	"sync"
	"testing"

	"github.com/redis/go-redis/v9"

	"github.com/weftsync/weft/cluster/internal/clustertest"
	"github.com/weftsync/weft/cluster/internal/replog"
	"github.com/weftsync/weft/room"
	"github.com/weftsync/weft/room/budget"
	"github.com/weftsync/weft/room/protocol"
)

func withBudget(b *budget.Budget) func(*Config) { return func(c *Config) { c.Budget = b } }

func TestLongMessagesNeedMemoryAtTheOwner(t *testing.T) {
	t.Parallel()
	const limit = 64 << 20
	memory := budget.New(limit)
	owner, edge, _ := pair(t, clustertest.StartRealRedis(t), withBudget(memory), withBudget(budget.New(limit)))
	name := roomOf(owner)
	w := visit(t, edge, name, "w")
	memory.Keep(budget.Documents, limit)
	w.drawn("small")
	w.scrawl("long", 300_000)
	if why := w.end(); why == nil || why.Code != protocol.CodeTryLater {
		t.Fatalf("closed with %v", why)
	}
	memory.Keep(budget.Documents, -limit)
	w = visit(t, edge, name, "w")
	w.scrawl("long", 300_000)
	w.gets(`"ack","messageId":"long"`)
}

// There is memory for only some of the large rooms that are joined at the same moment.
func TestJoinsLoadOnlyTheRoomsThatFit(t *testing.T) {
	t.Parallel()
	const size, limit = 2 << 20, 12 << 20
	addr, names := clustertest.StartRealRedis(t), strings.Fields("a b c d e f g h")
	first := startNode(t, addr, func(*Config) {})
	for _, name := range names {
		w := visit(t, first, name, "w")
		w.scrawl("large", size)
		w.gets(`"ack","messageId":"large"`)
	}
	leave(t, first)
	db := redis.NewClient(&redis.Options{Addr: addr})
	defer db.Close()
	for _, name := range names { // or the next owner would load them as recently used
		db.HDel(t.Context(), first.life.Load().Keys.Own(replog.PartitionOf(name)), "recent")
	}

	n := startNode(t, addr, withBudget(budget.New(limit)))
	joined := make(chan string, len(names))
	var joins sync.WaitGroup
	for _, name := range names {
		joins.Go(func() {
			_, err := n.Connect(t.Context(), name, room.ConnectOptions{Client: "c", Socket: discardSocket{}, Grant: room.Grant{Permission: room.ReadOnly}})
			if err == nil {
				joined <- name
			} else if !strings.Contains(err.Error(), "no memory left") {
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
