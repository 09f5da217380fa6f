package cluster

import (
	"maps"
	"testing"

	"github.com/weftsync/weft/cluster/internal/clustertest"
)

func TestMemosAreKnownToAllNodes(t *testing.T) {
	t.Parallel()
	redis := clustertest.StartRealRedis(t)
	a, b := startNode(t, redis, nil), startNode(t, redis, func(c *Config) { c.NodeName = "b" })
	all, first, err := b.Memos(t.Context(), "")
	if err != nil || all == nil || len(all) != 0 {
		t.Fatal(all, err)
	}
	for _, memo := range [][2]string{{"x", "1"}, {"y", "2"}, {"x", ""}} {
		if err := a.SetMemo(t.Context(), memo[0], memo[1]); err != nil {
			t.Fatal(err)
		}
	}
	all, version, err := b.Memos(t.Context(), first)
	if err != nil || !maps.Equal(all, map[string]string{"y": "2"}) {
		t.Errorf("%v, %v", all, err)
	}
	if again, same, err := b.Memos(t.Context(), version); again != nil || same != version || err != nil {
		t.Errorf("nothing is new: %v, %v", again, err)
	}
}
