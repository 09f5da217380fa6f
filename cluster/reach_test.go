package cluster

import (
	"net"
	"strconv"
	"testing"

	"github.com/redis/go-redis/v9"

	"github.com/weftsync/weft/cluster/internal/clustertest"
)

func TestReach(t *testing.T) {
	t.Parallel()
	const key, other = "MDEyMzQ1Njc4OWFiY2RlZjAxMjM0NTY3ODlhYmNkZWY=", "ZmVkY2JhOTg3NjU0MzIxMGZlZGNiYTk4NzY1NDMyMTA="
	n := startNode(t, clustertest.StartRealRedis(t), func(c *Config) { c.GossipKeys = []string{key} })
	i := n.current.Load()
	gossip, peer := i.gossip.Address().String(), net.JoinHostPort("127.0.0.1", strconv.Itoa(int(i.deathWatch.Port())))
	r, err := Reach(t.Context(), gossip, peer, []string{key})
	if err != nil || r != (Reached{}) {
		t.Errorf("%+v, %v", r, err)
	}
	if r, err = Reach(t.Context(), gossip, gossip, []string{other}); err != nil || r.GossipUDP == nil || r.GossipTCP != nil || r.Peer == nil {
		t.Errorf("with another key, and the gossip's port for the peer's: %+v, %v", r, err)
	}
	if r, err = Reach(t.Context(), clustertest.FreeAddr(t), clustertest.FreeAddr(t), nil); err != nil || r.GossipUDP == nil || r.GossipTCP == nil || r.Peer == nil {
		t.Errorf("unreachable address: %+v, %v", r, err)
	}
}

func TestReachOverIPv6(t *testing.T) {
	t.Parallel()
	probe, err := net.ListenPacket("udp", "[::1]:0")
	if err != nil {
		t.Skip("this machine has no IPv6:", err)
	}
	probe.Close()
	n := startNode(t, clustertest.StartRealRedis(t), func(c *Config) { c.GossipListen, c.PeerListen = "[::1]:0", "[::1]:0" })
	i := n.current.Load()
	peer := net.JoinHostPort("::1", strconv.Itoa(int(i.deathWatch.Port())))
	if r, err := Reach(t.Context(), i.gossip.Address().String(), peer, nil); err != nil || r != (Reached{}) {
		t.Errorf("%+v, %v", r, err)
	}
}

func TestExamine(t *testing.T) {
	t.Parallel()
	options := &redis.UniversalOptions{Addrs: []string{clustertest.StartRealRedis(t, "--appendonly", "no")}}
	list, err := Examine(t.Context(), options)
	if err != nil || len(list) != 1 {
		t.Fatal(list, err)
	}
	e := list[0]
	if e.Address != options.Addrs[0] || e.Info["redis_version"] == "" || e.Latency <= 0 || len(e.Remarks) != 1 || e.Remarks[0].About != "persistence" || e.Remarks[0].Unfit {
		t.Errorf("%+v", e)
	}
	if _, err := Examine(t.Context(), &redis.UniversalOptions{Addrs: []string{clustertest.FreeAddr(t)}}); err == nil {
		t.Error("no error for an unreachable Redis")
	}
}
