package cluster

import (
	"fmt"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/weftsync/weft/cluster/internal/clustertest"
	"github.com/weftsync/weft/cluster/internal/replog"
)

// An owner that receives appended batches from the edges does not wait for Redis.
func TestEdgesForwardAppendsToOwners(t *testing.T) {
	t.Parallel()
	r := clustertest.StartForgetfulRedis(t)
	owner, edge, name := pair(t, r.Addr, nil, nil)
	w := visit(t, edge, name, "w")
	w.drawn("first")
	clustertest.Eventually(t, "the link", func() bool { return linked(edge) })
	w.drawn("told") // from here on the owner need not read the log
	reads := holdCommands(func(cmd redis.Cmder) bool { return cmd.Name() == "xread" })
	owner.life.Load().Reading.AddHook(reads)
	defer reads.release()
	<-reads.reached
	for n := range 20 {
		w.drawn(fmt.Sprint("k", n))
	}
}

// An edge learns of an owner from its outputs. Its first batch for a partition, and its first after
// a handover, must not have to wait until the owner polls.
func TestEdgesForwardAppendsToOwnersTheyHaveNotHeardFrom(t *testing.T) {
	t.Parallel()
	r := clustertest.StartForgetfulRedis(t)
	owner, edge, first := pair(t, r.Addr, nil, nil)
	w := visit(t, edge, first, "w")
	w.drawn("first")
	clustertest.Eventually(t, "the link", func() bool { return linked(edge) })
	name := roomOf(owner, first)
	local := visit(t, owner, name, "local")
	local.drawn("first")
	reads := holdCommands(func(cmd redis.Cmder) bool { return cmd.Name() == "xread" })
	owner.life.Load().Reading.AddHook(reads)
	defer reads.release()
	<-reads.reached
	local.drawn("second") // a read that was already blocking ends with this
	visit(t, edge, name, "newcomer").drawn("third")
}

// An edge adds short batches to a log's size in steps, and must not fall further behind than one.
func TestLogSizeCountsShortBatches(t *testing.T) {
	t.Parallel()
	r := clustertest.StartForgetfulRedis(t)
	n := startNode(t, r.Addr, func(c *Config) { c.SaveInterval = time.Hour })
	w := visit(t, n, "r", "w")
	meta := n.life.Load().Keys.Meta(replog.PartitionOf("r"))
	const step = 4 << 10
	for k := range 200 {
		w.drawn(fmt.Sprint("k", k))
		counted, err := r.HGet(t.Context(), meta, "size").Int()
		if actual := untrimmed(t, n, "r"); err != nil || counted > actual || counted <= actual-step {
			t.Fatalf("a log of %d bytes is counted as %d: %v", actual, counted, err)
		}
	}
}
