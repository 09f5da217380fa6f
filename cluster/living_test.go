package cluster

import (
	"slices"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/weftsync/weft/cluster/internal/clustertest"
	"github.com/weftsync/weft/room/protocol"
)

func TestLiving(t *testing.T) {
	t.Parallel()
	addr := clustertest.StartRealRedis(t)
	want := func(names ...string) {
		t.Helper()
		got, err := Living(t.Context(), &redis.UniversalOptions{Addrs: []string{addr}}, "")
		if err != nil || !slices.Equal(got, names) {
			t.Errorf("got %q, %v; want %q", got, err, names)
		}
	}
	want()
	n := startNode(t, addr, func(c *Config) { c.NodeName = "a.b" })
	want("a.b")
	// A killed node leaves a lease that is never renewed.
	c := clustertest.Dial(t, addr)
	if err := c.ZAdd(t.Context(), "weft:leases", redis.Z{Member: "killed.1", Score: float64(time.Now().Add(300 * time.Millisecond).UnixMilli())}).Err(); err != nil {
		t.Fatal(err)
	}
	want("a.b")
	if err := n.Leave(t.Context(), protocol.CloseRestart); err != nil {
		t.Error(err)
	}
	want()
}
