package cluster

import (
	"fmt"
	"sync"
	"testing"

	"github.com/weftsync/weft/cluster/internal/clustertest"
	"github.com/weftsync/weft/internal/engine"
	"github.com/weftsync/weft/internal/memory/budget"
	"github.com/weftsync/weft/internal/testutil/poll"
)

// Large messages stay in Redis while those fetched before them have used up their share of memory.
func TestLargeMessagesAreFetchedWithinTheBudget(t *testing.T) {
	t.Parallel()
	const size, share = 2 << 20, 5 << 20
	b, end := budget.New(4*share), make(chan struct{})
	release := sync.OnceFunc(func() { close(end) })
	n := startNode(t, clustertest.StartRollbackRedis(t).Addr, func(c *Config) {
		withBudget(b)(c)
		c.beforeApply = func(e engine.Event) {
			if isBomb(e) {
				<-end
			}
		}
	})
	var sent sync.WaitGroup
	defer sent.Wait()
	defer release()
	var clients []*recordingClient
	for i := range 4 {
		w := visit(t, n, fmt.Sprint("large", i), "w")
		clients = append(clients, w)
		sent.Go(func() { w.sendLargeEdit("bomb", size) })
	}
	poll.Until(t, "a fetch to wait", func() bool { return b.Wanted(budget.Loading) > 0 })
	if used := b.Used(budget.Loading); used > share {
		t.Errorf("%d bytes are held", used)
	}
	visit(t, n, roomInSamePartition("large3"), "v").drawn("small")
	release()
	for _, w := range clients {
		w.awaitFrame(`"ack","messageId":"bomb"`)
	}
	if used := b.Used(budget.Loading); used != 0 {
		t.Errorf("%d bytes are still held", used)
	}
}
