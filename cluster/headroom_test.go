package cluster

import (
	"bytes"
	"context"
	"fmt"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/weftsync/weft/cluster/internal/clustertest"
	"github.com/weftsync/weft/cluster/internal/redisx"
	"github.com/weftsync/weft/cluster/internal/replog"
	"github.com/weftsync/weft/cluster/internal/schema"
	"github.com/weftsync/weft/internal/testutil/poll"
	"github.com/weftsync/weft/room"
	"github.com/weftsync/weft/room/protocol"
)

func setMaxMemory(t *testing.T, db *redis.Client, bytes int64) {
	t.Helper()
	if err := db.ConfigSet(t.Context(), "maxmemory", strconv.FormatInt(bytes, 10)).Err(); err != nil {
		t.Fatal(err)
	}
}

// While Redis is full, leases, checkpoints, trims, claims, releases and messages between nodes keep
// working. Client messages wait.
func TestFullRedisRejectsOnlyAppends(t *testing.T) {
	t.Parallel()
	addr := clustertest.StartRealRedis(t)
	db := clustertest.Dial(t, addr)
	k := schema.Keys{Prefix: "weft:"}
	gossip := clustertest.FreeAddr(t)
	a := startNode(t, addr, func(c *Config) { c.GossipListen, c.SaveInterval = gossip, time.Hour })
	const name = "r"
	w := visit(t, a, name, "w")
	w.drawn("before")

	setMaxMemory(t, db, 1)
	if err := db.Set(t.Context(), "another", "x", 0).Err(); !redisx.IsFull(err) {
		t.Fatalf("Redis is not full: %v", err)
	}
	poll.Until(t, "the node to notice", func() bool { return len(a.Troubles()) > 0 })
	if got := a.Troubles(); len(got) != 1 || !strings.HasPrefix(got[0], "Redis is full, ") || !strings.Contains(got[0], "raise its maxmemory") {
		t.Errorf("got %q", got)
	}
	w.draw("during")
	log := k.Log(replog.PartitionOf(name))
	poll.Until(t, "the log to be trimmed", func() bool {
		n, err := db.XLen(t.Context(), log).Result()
		return err == nil && n == 0
	})
	if n, err := db.HGet(t.Context(), k.Partition(replog.PartitionOf(name), "r:"+name), "timestamp").Int(); err != nil || n != w.ackOf("before") {
		t.Errorf("the room is not saved: %d %v", n, err)
	}

	// A second node joins, takes its share and leaves.
	config := joinConfig(addr)
	config.NodeName, config.ClusterID, config.Join = "b", a.config.ClusterID, []string{gossip}
	joining, joined := context.WithTimeout(t.Context(), poll.Timeout)
	defer joined()
	b, err := Join(joining, config)
	if err != nil {
		t.Fatal(err)
	}
	share := func() bool {
		mine, theirs := a.Stats().OwnedPartitions, b.Stats().OwnedPartitions
		return mine > 0 && theirs > 0 && mine+theirs == replog.Partitions
	}
	poll.Until(t, "the nodes to share the partitions", share)
	until := leaseEnds(t, db, a) + 4*time.Second
	poll.Until(t, "the lease to be renewed again and again", func() bool { return leaseEnds(t, db, a) > until })
	ctx, cancel := context.WithTimeout(t.Context(), poll.Timeout)
	defer cancel()
	if err := b.Leave(ctx, protocol.CloseRestart); err != nil {
		t.Error(err)
	}
	if gone, err := db.HGet(t.Context(), k.OutMeta(b.Stats().Node), "gone").Result(); err != nil || gone != "1" {
		t.Errorf("the node did not record its departure: %v", err)
	}
	poll.Until(t, "the partitions to come back", func() bool { return a.Stats().OwnedPartitions == replog.Partitions })

	poll.Until(t, "the node to be ready", a.Ready)
	if w.has(`"ack","messageId":"during"`) || w.closed != nil {
		t.Errorf("closed %v, frames %q", w.closed, w.frames)
	}
	setMaxMemory(t, db, 0)
	w.awaitFrame(`"ack","messageId":"during"`)
	poll.Until(t, "the node to notice", func() bool { return len(a.Troubles()) == 0 })
}

// leaseEnds returns the expiry of a node's lease according to Redis.
func leaseEnds(t *testing.T, db *redis.Client, n *Node) time.Duration {
	t.Helper()
	ms, err := db.ZScore(t.Context(), schema.Keys{Prefix: "weft:"}.Leases(), n.Stats().Node).Result()
	if err != nil {
		t.Fatal(err)
	}
	return time.Duration(ms) * time.Millisecond
}

// bulkSender is a client that sends a lot of data.
type bulkSender struct {
	session room.Session
	acked   atomic.Int64
	closed  atomic.Bool
}

func (p *bulkSender) Close(protocol.Close) { p.closed.Store(true) }
func (p *bulkSender) Send(f protocol.Frame) {
	p.acked.Add(int64(bytes.Count(f.Text(), []byte(`"type":"ack"`))))
}

// Clients send far more than Redis can hold. If they overwrite their own data, the cluster recovers
// by itself. If the rooms themselves do not fit, it recovers once memory is available. No socket
// closes.
func TestSpikeThatFillsRedis(t *testing.T) {
	t.Parallel()
	const clients, messages, size = 8, 60, 100_000
	for name, fits := range map[string]bool{"updates": true, "new components": false} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			addr := clustertest.StartRealRedis(t)
			db := clustertest.Dial(t, addr)
			gossip := clustertest.FreeAddr(t)
			a := startNode(t, addr, func(c *Config) { c.GossipListen = gossip })
			b := startNode(t, addr, func(c *Config) { c.NodeName, c.Join = "b", []string{gossip} })
			nodes := []*Node{a, b}
			var list []*bulkSender
			for n := range clients {
				p := &bulkSender{}
				var err error
				p.session, err = nodes[n%2].Connect(t.Context(), fmt.Sprint("room", n/4), room.ConnectOptions{Client: fmt.Sprint("c", n), Socket: p, Grant: room.Grant{Permission: room.ReadWrite}})
				if err != nil {
					t.Fatal(err)
				}
				list = append(list, p)
			}
			poll.Until(t, "the nodes to share the partitions", func() bool {
				return a.Stats().OwnedPartitions+b.Stats().OwnedPartitions == replog.Partitions && b.Stats().OwnedPartitions > 0
			})
			info, err := db.Info(t.Context(), "memory").Result()
			if err != nil {
				t.Fatal(err)
			}
			used, _ := redisx.Memory(redisx.ParseInfo(info))
			setMaxMemory(t, db, max(3*used, 10<<20)) // the rooms fit, however little an empty server uses
			var sending sync.WaitGroup
			for n, p := range list {
				sending.Go(func() {
					for m := range messages {
						key := fmt.Sprintf("k%d", n)
						if !fits {
							key = fmt.Sprintf("k%d.%d", n, m)
						}
						p.session.Receive(fmt.Appendf(nil, `{"type":"patch","messageId":"%d.%d","documentPatches":[{%q:{"_exists":true,"v":"%d %s"}}]}`,
							n, m, key, m, strings.Repeat("x", size)))
					}
				})
			}
			acked := func() (sum int64) {
				for _, p := range list {
					sum += p.acked.Load()
				}
				return sum
			}
			isFull := func() bool { return len(a.Troubles())+len(b.Troubles()) > 0 }
			poll.Until(t, "Redis to be full", func() bool { return isFull() || acked() == clients*messages })
			if !fits {
				poll.Until(t, "progress to stop", func() bool {
					had, until := acked(), leaseEnds(t, db, a)+2*time.Second
					poll.Until(t, "leases", func() bool { return leaseEnds(t, db, a) > until })
					return acked() == had
				})
				if acked() == clients*messages {
					t.Error("every message was accepted, so the test proves nothing")
				}
				setMaxMemory(t, db, 0)
			}
			began, had := time.Now(), acked()
			poll.Until(t, "progress to resume", func() bool { return acked() > had || had == clients*messages })
			t.Log("the next acknowledged after", time.Since(began))
			for had = acked(); had != clients*messages; had = acked() {
				poll.Until(t, "the next edit to be acknowledged", func() bool { return acked() > had })
			}
			t.Log("all acknowledged after", time.Since(began))
			sending.Wait()
			for n, p := range list {
				if p.closed.Load() {
					t.Errorf("socket %d was closed", n)
				}
			}
			t.Log("leases lapsed:", a.stats.leases.Lapsed.Load(), b.stats.leases.Lapsed.Load())
		})
	}
}
