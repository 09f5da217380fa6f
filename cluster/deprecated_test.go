package cluster

import (
	"slices"
	"strings"
	"testing"

	"github.com/weftsync/weft/cluster/internal/clustertest"
	"github.com/weftsync/weft/room/protocol"
)

func TestDeprecatedGossipKey(t *testing.T) {
	t.Parallel()
	one, two := clustertest.GossipKey(1), clustertest.GossipKey(2)
	c := joinConfig("127.0.0.1:1")
	c.GossipKey, c.GossipKeys = one, []string{two, one}
	if got := c.gossipKeys(); !slices.Equal(got, []string{one, two}) {
		t.Errorf("keys %q", got)
	}
	c.GossipKey = "short"
	if err := c.Validate(); err == nil || !strings.Contains(err.Error(), "GossipKey") {
		t.Errorf("an invalid key: %v", err)
	}

	c = joinConfig(clustertest.StartRealRedis(t))
	c.GossipKey = one
	n, err := Join(t.Context(), c)
	if err != nil {
		t.Fatal(err)
	}
	defer n.Leave(t.Context(), protocol.Close{Code: 1001})
	if err := n.SetGossipKeys(nil); err == nil {
		t.Error("the gossip is not encrypted")
	}
}
