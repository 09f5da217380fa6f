package cluster

import (
	"context"
	"fmt"
	"net"
	"strconv"
	"strings"
	"testing"

	"github.com/redis/go-redis/v9"

	"github.com/weftsync/weft/cluster/internal/clustertest"
	"github.com/weftsync/weft/cluster/internal/redisx"
	"github.com/weftsync/weft/cluster/internal/replog"
	"github.com/weftsync/weft/cluster/internal/schema"
	"github.com/weftsync/weft/internal/testutil/poll"
	"github.com/weftsync/weft/internal/testutil/redistest"
	"github.com/weftsync/weft/room/protocol"
)

func rentedRedis(t *testing.T, args ...string) (addr string, db *redis.Client) {
	t.Helper()
	redistest.Need(t)
	t.Parallel()
	addr = clustertest.StartRealRedis(t, args...)
	db = redis.NewClient(&redis.Options{Addr: addr, PoolSize: 1})
	t.Cleanup(func() { _ = db.Close() })
	return addr, db
}

func infoNumber(t *testing.T, db *redis.Client, name string) int {
	t.Helper()
	n, err := strconv.Atoi(redisx.ParseInfo(db.Info(t.Context()).Val())[name])
	if err != nil {
		t.Fatal(name, err)
	}
	return n
}

func joining(first *Node, name string) func(*Config) {
	return func(c *Config) { c.NodeName, c.Join = name, []string{first.current.Load().gossip.Address().String()} }
}

// unlinkedNodes starts two nodes that share the partitions, and must read each other's edits from
// Redis.
func unlinkedNodes(t *testing.T, addr string) (a, b *Node) {
	t.Helper()
	a = startNode(t, addr, func(c *Config) { c.noLinks = true })
	b = startNode(t, addr, func(c *Config) { joining(a, "b")(c); c.noLinks = true })
	poll.Until(t, "both nodes to own partitions", func() bool { return a.Stats().OwnedPartitions > 0 && b.Stats().OwnedPartitions > 0 })
	return a, b
}

// drawIn makes one acknowledged edit in each room.
func drawIn(t *testing.T, n *Node, key string, rooms ...string) {
	t.Helper()
	for _, id := range rooms {
		visit(t, n, id, "client of "+key).drawn(key)
	}
}

func TestThreeNodesFitInThirtyConnections(t *testing.T) {
	addr, db := rentedRedis(t, "--maxclients", "30")
	a := startNode(t, addr, nil)
	for i, n := range []*Node{a, startNode(t, addr, joining(a, "b")), startNode(t, addr, joining(a, "c"))} {
		drawIn(t, n, fmt.Sprintf("k%d/N", i), "one", "two", "three", "four")
	}
	if refused := infoNumber(t, db, "rejected_connections"); refused > 0 {
		t.Errorf("Redis turned away %d connections", refused)
	}
}

func TestTheLimitOnConnectionsIsNamed(t *testing.T) {
	addr, db := rentedRedis(t, "--maxclients", "6")
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	c := joinConfig(addr)
	c.OnWait = func(error) { cancel() }
	if _, err := Join(ctx, c); err == nil || !strings.Contains(err.Error(), "has reached its limit on connections (maxclients)") {
		t.Errorf("Join: %v", err)
	}

	db.ConfigSet(t.Context(), "maxclients", "1000")
	n := startNode(t, addr, nil)
	db.ConfigSet(t.Context(), "maxclients", "1")
	if _, err := Examine(t.Context(), c.Redis); err == nil || !strings.Contains(err.Error(), "maxclients") {
		t.Errorf("Examine: %v", err)
	}
	db.ClientKillByFilter(t.Context(), "type", "normal")
	poll.Until(t, "the node to name the limit", func() bool { return strings.Contains(strings.Join(n.Troubles(), " "), "maxclients") })
	db.ConfigSet(t.Context(), "maxclients", "1000")
	poll.Until(t, "the node to recover", n.Ready)
}

// bracedRooms includes an id that looks like another one escaped.
var bracedRooms = []string{"plain", "a{b}", "a%7Bb%7D", "a}b", "{", "{}", "{p7}:own"}

func TestShardedRedisBehindOneAddress(t *testing.T) {
	addr, db := rentedRedis(t)
	proxy := clustertest.StartShardedProxy(t, addr)
	leave := func(nodes ...*Node) {
		t.Helper()
		for _, n := range nodes {
			if err := n.Leave(t.Context(), protocol.CloseRestart); err != nil {
				t.Fatal(err)
			}
		}
	}
	proxy.Unsharded.Store(true)
	n := startNode(t, proxy.Addr, nil)
	drawIn(t, n, "before/N", bracedRooms...)
	leave(n)
	if key := (schema.Keys{Prefix: "weft:"}).Partition(replog.PartitionOf("a{b}"), "r:a{b}"); db.Exists(t.Context(), key).Val() != 1 {
		t.Errorf("an unsharded Redis lacks %s, which releases look for", key)
	}

	proxy.Unsharded.Store(false)
	a, b := unlinkedNodes(t, proxy.Addr)
	latencySamples := proxy.Refused.Load()
	drawIn(t, a, "a/N", bracedRooms...)
	drawIn(t, b, "b/N", bracedRooms...)
	leave(a, b)
	if refused := proxy.Refused.Load() - latencySamples; refused > 0 {
		t.Errorf("%d commands spanned slots", refused)
	}
	for _, id := range bracedRooms {
		if s, err := Saved(t.Context(), db, "", id); err != nil || s == nil || s.Len() != 3 {
			t.Errorf("room %q: %v, %v, want three records", id, s, err)
		}
	}
}

func TestRedisBecomesSharded(t *testing.T) {
	addr, _ := rentedRedis(t)
	proxy := clustertest.StartShardedProxy(t, addr)
	proxy.Unsharded.Store(true)
	a, b := unlinkedNodes(t, proxy.Addr)
	proxy.Unsharded.Store(false)
	drawIn(t, a, "a/N", "one", "two", "three")
	drawIn(t, b, "b/N", "one", "two", "three")
}

func TestMigrationBehindAShardedProxy(t *testing.T) {
	addr, db := rentedRedis(t)
	k := schema.Keys{Prefix: "weft:"}
	db.HSet(t.Context(), k.Cfg(), "schema", 1)
	for _, id := range bracedRooms {
		n := replog.PartitionOf(id)
		db.HSet(t.Context(), k.Partition(n, "r:"+id), "format", 1, "id", "v", "applied", "1-0", "timestamp", 4, "pages", 1, "p0", "v")
		db.HSet(t.Context(), k.Partition(n, "d:"+id), "0@v", `{"state":{"old/N":{"_exists":true}},"timestamps":{"old/N":{"_exists":4}}}`)
	}
	n := startNode(t, clustertest.StartShardedProxy(t, addr).Addr, nil)
	for _, id := range bracedRooms {
		visit(t, n, id, "client").awaitFrame(`"old/N"`)
	}
}

func TestRedisClusterWithUnknownEndpoints(t *testing.T) {
	_, bus, _ := net.SplitHostPort(clustertest.FreeAddr(t))
	addr, db := rentedRedis(t, "--cluster-enabled", "yes", "--cluster-port", bus, "--cluster-preferred-endpoint-type", "unknown-endpoint")
	db.Do(t.Context(), "cluster", "addslotsrange", 0, 16383)
	n := startNode(t, addr, func(c *Config) { c.Redis.IsClusterMode = true })
	drawIn(t, n, "a/N", bracedRooms...)
	if open := infoNumber(t, db, "connected_clients") - 1; open > redisx.DefaultConns {
		t.Errorf("the node has %d connections", open)
	}
}

// After a failover, a Redis Cluster lists its dead master as one without slots.
func TestRedisClusterWithADeadMasterWithoutSlots(t *testing.T) {
	ctx := t.Context()
	_, bus, _ := net.SplitHostPort(clustertest.FreeAddr(t))
	addr, db := rentedRedis(t, "--cluster-enabled", "yes", "--cluster-port", bus)
	check(t, db.Do(ctx, "cluster", "addslotsrange", 0, 16383).Err())
	_, deadBus, _ := net.SplitHostPort(clustertest.FreeAddr(t))
	dead := clustertest.StartRealRedis(t, "--cluster-enabled", "yes", "--cluster-port", deadBus)
	host, port, _ := net.SplitHostPort(dead)
	check(t, db.Do(ctx, "cluster", "meet", host, port, deadBus).Err())
	poll.Until(t, "the masters to meet", func() bool {
		return strings.Count(db.ClusterNodes(ctx).Val(), "master") == 2 && strings.Contains(db.ClusterInfo(ctx).Val(), "cluster_state:ok")
	})
	clustertest.Dial(t, dead).ShutdownNoSave(ctx)

	examined, err := Examine(ctx, &redis.UniversalOptions{Addrs: []string{addr}, IsClusterMode: true})
	if err != nil || len(examined) != 1 {
		t.Fatalf("%d masters were examined: %v", len(examined), err)
	}
	n := startNode(t, addr, func(c *Config) { c.Redis.IsClusterMode = true })
	drawIn(t, n, "a/N", "r")
}
