package cluster

import (
	"context"
	"errors"
	"net"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/weftsync/weft/cluster/internal/clustertest"
	"github.com/weftsync/weft/cluster/internal/format"
	"github.com/weftsync/weft/cluster/internal/gossip"
	"github.com/weftsync/weft/cluster/internal/liveness"
	"github.com/weftsync/weft/cluster/internal/replog"
	"github.com/weftsync/weft/cluster/internal/schema"
	"github.com/weftsync/weft/internal/driver"
	"github.com/weftsync/weft/internal/testutil/poll"
	"github.com/weftsync/weft/room/protocol"
)

// Anyone who can reach an unencrypted gossip can announce newer incarnations of real nodes, and
// nodes that do not exist.
func TestForgedGossipMovesNothing(t *testing.T) {
	t.Parallel()
	a, b, _ := pair(t, clustertest.StartRealRedis(t), nil, nil)
	trap, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer trap.Close()
	called := make(chan struct{})
	go func() {
		if c, err := trap.Accept(); err == nil {
			c.Close()
			close(called)
		}
	}()
	port := uint16(trap.Addr().(*net.TCPAddr).Port)
	for _, name := range []string{"a", "b", "stranger"} {
		m := startGossipMember(t, gossip.Config{Incarnation: name + ".zzzzzzzzzzzzzzzzz", PeerPort: port, Join: []string{a.current.Load().gossip.Address().String()}})
		if err := m.AnnounceState(driver.NodeActive); err != nil {
			t.Fatal(err)
		}
	}
	for _, n := range []*Node{a, b} {
		i := n.current.Load()
		poll.Until(t, "the forged members to appear in the gossip", func() bool {
			forged := 0
			for _, m := range i.gossip.Members() {
				if strings.HasSuffix(m.Incarnation, ".zzzzzzzzzzzzzzzzz") && m.State == gossip.Ready {
					forged++
				}
			}
			return forged == 3
		})
		members := i.members()
		slices.SortFunc(members, func(a, b gossip.Member) int { return strings.Compare(a.Name, b.Name) })
		if len(members) != 2 || members[0].Incarnation != a.current.Load().ID || members[1].Incarnation != b.current.Load().ID {
			t.Errorf("%s gives rooms to %v", i.ID, members)
		}
		if common, _ := i.versions.commonVersion(); common != format.Newest { // the forged members claim to support no version
			t.Errorf("%s would write version %d", i.ID, common)
		}
	}
	select {
	case <-called:
		t.Error("a node connected to a forged address")
	default:
	}
}

// Redis keeps only a few tombstones. If an attacker could fill them with nodes that never existed,
// a node declared dead earlier would consider itself alive again.
func TestForgedGossipLeavesNoTombstones(t *testing.T) {
	t.Parallel()
	addr := clustertest.StartRealRedis(t)
	a := startNode(t, addr, func(c *Config) { c.LeaseTTL = 300 * time.Millisecond })
	i := a.current.Load()
	startGossipMember(t, gossip.Config{Incarnation: "stranger.1", Join: []string{i.gossip.Address().String()}})
	poll.Until(t, "the unknown node to appear in the gossip", func() bool { return len(i.gossip.Members()) == 2 })
	i.ownership.Alone() // ensures that the node has read the gossip

	r := clustertest.Dial(t, addr)
	leases := schema.Keys{Prefix: "weft:"}.Leases()
	if err := r.ZAdd(t.Context(), leases, redis.Z{Score: 1, Member: "dead.1"}).Err(); err != nil {
		t.Fatal(err)
	}
	poll.Until(t, "a node with an expired lease to be declared dead", func() bool {
		return r.ZScore(t.Context(), leases, liveness.TombstonePrefix+"dead.1").Err() == nil
	})
	if err := r.ZScore(t.Context(), leases, liveness.TombstonePrefix+"stranger.1").Err(); !errors.Is(err, redis.Nil) {
		t.Errorf("the unknown node has a tombstone: %v", err)
	}
}

// startGossipMember starts a local gossip member that has no lease.
func startGossipMember(t *testing.T, c gossip.Config) *gossip.Membership {
	t.Helper()
	c.Listen, c.Name = "127.0.0.1:0", gossip.NameOf(c.Incarnation)
	m, err := gossip.Join(t.Context(), c)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if err := m.Close(); err != nil {
			t.Error(err)
		}
	})
	return m
}

// Another application given the same Redis gets no rooms and does not disturb their owners.
func TestSecondClusterCannotJoin(t *testing.T) {
	t.Parallel()
	addr := clustertest.StartRealRedis(t)
	a := startNode(t, addr, func(c *Config) { c.ClusterID = "" })
	visit(t, a, "r", "w").drawn("k")
	for _, name := range []string{"a", "b"} { // the first name collides with the running node's
		ctx, cancel := context.WithCancel(t.Context())
		c := joinConfig(addr)
		c.NodeName, c.OnWait = name, func(err error) {
			if !strings.Contains(err.Error(), "set another --redis-prefix") || !strings.Contains(err.Error(), a.current.Load().ID) {
				t.Errorf("waiting because: %v", err)
			}
			cancel()
		}
		if _, err := Join(ctx, c); !errors.Is(err, context.Canceled) || !strings.Contains(err.Error(), "set another --redis-prefix") {
			t.Errorf("%s: %v", name, err)
		}
	}
	if living := a.current.Load().Lease.Others.Living(); len(living) != 0 || len(a.Troubles()) != 0 {
		t.Errorf("the first cluster has seen %q, %q", living, a.Troubles())
	}
}

// The seed node crashes and restarts without any join addresses.
func TestFirstNodeIsFoundAgain(t *testing.T) {
	t.Parallel()
	addr, at := clustertest.StartRealRedis(t), clustertest.FreeAddr(t)
	first := func(c *Config) { c.ClusterID, c.GossipListen = "", at }
	a := startNode(t, addr, first)
	b := startNode(t, addr, func(c *Config) { c.ClusterID, c.NodeName, c.Join = "", "b", []string{at} })
	crash(a)
	poll.Until(t, "the crash to be noticed", func() bool { return len(b.current.Load().gossip.Members()) == 1 })
	a = startNode(t, addr, first)
	poll.Until(t, "both nodes to own partitions", func() bool { return shared(a, b) })
}

// Two clusters that start simultaneously, or share an id, detect each other through their leases.
func TestNodesMissingFromGossipAreReported(t *testing.T) {
	t.Parallel()
	addr := clustertest.StartRealRedis(t)
	var log clustertest.Log
	a := startNode(t, addr, func(c *Config) { c.Logger = log.Logger() })
	startNode(t, addr, func(c *Config) { c.NodeName = "b" })
	poll.Until(t, "the unknown node to be reported", func() bool {
		return log.Count("is live in this Redis") == 1 && len(a.Troubles()) == 1
	})
}

func TestClustersHaveIDs(t *testing.T) {
	t.Parallel()
	addr := clustertest.StartRealRedis(t)
	startNode(t, addr, func(c *Config) { c.ClusterID = "" }) // like a node that predates cluster ids
	startNode(t, addr, func(c *Config) { c.NodeName, c.ClusterID = "b", "maps" })
	startNode(t, addr, func(c *Config) { c.NodeName, c.ClusterID = "c", "maps" })
	for id, want := range map[string]string{"": "has no cluster id", "notes": `"notes"`} {
		c := joinConfig(addr)
		c.ClusterID = id
		if _, err := Join(t.Context(), c); !errors.Is(err, ErrUnfit) || !strings.Contains(err.Error(), `"maps"`) || !strings.Contains(err.Error(), want) {
			t.Errorf("with the id %q: %v", id, err)
		}
	}
	startNode(t, addr, func(c *Config) { c.ClusterID, c.Prefix = "notes", "notes:" })
}

func TestUnencryptedGossipLogsWarning(t *testing.T) {
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	for name, c := range map[string]struct {
		change func(*Config)
		warns  int
	}{
		"everywhere":          {func(c *Config) { c.GossipListen = ":0" }, 1},
		"by default":          {func(c *Config) { c.GossipListen = "" }, 1},
		"on loopback":         {func(*Config) {}, 0},
		"with a key":          {func(c *Config) { c.GossipListen, c.GossipKeys = ":0", []string{clustertest.GossipKey(1)} }, 0},
		"explicitly insecure": {func(c *Config) { c.GossipListen, c.GossipInsecure = ":0", true }, 0},
		"one address":         {func(c *Config) { c.GossipListen = "10.0.0.1:7946" }, 1},
		"IPv6 loopback":       {func(c *Config) { c.GossipListen = "[::1]:7946" }, 0},
	} {
		var log clustertest.Log
		config := joinConfig("127.0.0.1:1")
		config.Logger = log.Logger()
		c.change(&config)
		if _, err := Join(ctx, config); err == nil {
			t.Fatal("the node joined")
		}
		if got := log.Count("HAS NO KEY"); got != c.warns {
			t.Errorf("%s: %d warnings, want %d", name, got, c.warns)
		}
	}
}

// A leaving node waits out a Redis pause longer than the lease.
func TestLeavingWaitsForTheLease(t *testing.T) {
	t.Parallel()
	addr := clustertest.StartRealRedis(t)
	n := startNode(t, addr, func(c *Config) { c.LeaseTTL = 300 * time.Millisecond })
	poll.Until(t, "the node to own all partitions", func() bool { return n.Stats().OwnedPartitions == replog.Partitions })
	r := clustertest.Dial(t, addr)
	if err := r.Do(t.Context(), "CLIENT", "PAUSE", 1000, "ALL").Err(); err != nil {
		t.Fatal(err)
	}
	poll.Until(t, "the lease to lapse", func() bool { return !n.Ready() })
	ctx, cancel := context.WithTimeout(t.Context(), poll.Timeout)
	defer cancel()
	if err := n.Leave(ctx, protocol.CloseRestart); err != nil {
		t.Error(err)
	}
}
