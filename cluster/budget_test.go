package cluster

import (
	"strings"
	"testing"
	"time"

	"github.com/weftsync/weft/cluster/internal/clustertest"
	"github.com/weftsync/weft/internal/memory/budget"
	"github.com/weftsync/weft/internal/testutil/poll"
)

func TestClusterRoomsCountAgainstBudget(t *testing.T) {
	t.Parallel()
	b := budget.New(1 << 30)
	n := startNode(t, clustertest.StartRealRedis(t), func(c *Config) {
		withBudget(b)(c)
		c.SaveInterval, c.RoomIdleTimeout = 50*time.Millisecond, 50*time.Millisecond
	})
	v := visit(t, n, "r", "c")
	v.drawn(strings.Repeat("x", 100_000))
	poll.Until(t, "the document to be counted", func() bool { return b.Used(budget.Documents) > 100_000 })
	v.session.Leave()
	poll.Until(t, "the document to leave the budget", func() bool { return b.Used(budget.Documents) == 0 })
}
