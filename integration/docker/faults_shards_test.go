package docker

import (
	"context"
	"fmt"
	"os/exec"
	"slices"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/weftsync/weft/integration/docker/faults"
	"github.com/weftsync/weft/internal/testutil/poll"
)

// Redis Cluster slots migrate between masters one at a time, the way redis-cli moves them.
func faultReshard(t *testing.T, r *report) {
	nodes := startRedisCluster(t, time.Minute)
	c := startFaultClusterOn(t, nodes.url(), nodes.client)
	load, slots := c.usualLoad(t), shortOrLong(t, 1000, 5000)
	load.RoomPrefix = nodes.prefixWithin(t, load.Rooms, slots)
	c.begin(t, load)
	masters := nodes.masters(t)
	from := c.load.Since()
	for i := range shortOrLong(t, 1, 6) { // redis-cli moves a master's lowest slots first
		poll.Until(t, "the Redis nodes to agree on their slots", func() bool {
			return exec.CommandContext(t.Context(), "redis-cli", "--cluster", "check", masters[0].addr).Run() == nil
		})
		redisCLI(t, "--cluster", "reshard", masters[0].addr, "--cluster-yes", "--cluster-slots", fmt.Sprint(slots),
			"--cluster-from", masters[i%3].id, "--cluster-to", masters[(i+1)%3].id)
	}
	r.note(t, "slots moved for", c.load.Since()-from)
	c.finishShards(t, r, from, 300*time.Millisecond)
}

// prefixWithin finds a room name prefix that puts a quarter of the rooms, more than chance would,
// in the first slots.
func (c *redisNodes) prefixWithin(t *testing.T, rooms, slots int) string {
	t.Helper()
	return prefixWith(rooms, rooms/4+1, func(partition string) bool {
		slot, err := c.client.ClusterKeySlot(t.Context(), partition).Result()
		if err != nil {
			t.Fatal(err)
		}
		return int(slot) < slots
	})
}

// prefixWith finds a room name prefix that puts enough rooms in partitions matching kind. kind
// receives the partition's hash tag, such as {p0}.
func prefixWith(rooms, enough int, kind func(partition string) bool) string {
	var is [faults.Partitions]bool
	for i := range is {
		is[i] = kind(fmt.Sprintf("{p%d}", i))
	}
	for n := 0; ; n++ {
		prefix, count := fmt.Sprintf("%d-", n), 0
		for i := range rooms {
			if is[faults.PartitionOf(faults.RoomName(prefix, i))] {
				count++
			}
		}
		if count >= enough {
			return prefix
		}
	}
}

// A master freezes but is not yet considered failed. Rooms on the other masters are unaffected,
// even while a client tries to join a room on the frozen one.
func faultMasterStalls(t *testing.T, r *report) {
	nodes := startRedisCluster(t, time.Minute)
	c := startFaultClusterOn(t, nodes.url(), nodes.client)
	masters, leases := nodes.masters(t), nodes.masterOf(t, "weft:leases")
	stands := masters[0].redisProcess
	if stands == leases {
		stands = masters[1].redisProcess
	}
	load := c.usualLoad(t)
	load.Rooms = 8
	load.RoomPrefix = prefixWith(load.Rooms, load.Rooms, func(partition string) bool { return nodes.masterOf(t, partition) != stands })
	there := faults.RoomName(prefixWith(1, 1, func(partition string) bool { return nodes.masterOf(t, partition) == stands }), 0)
	// A new owner's first output waits for the edge's stream, which may be on the frozen master.
	c.awaitStable(t)
	c.begin(t, load)
	from := c.load.Since()
	for range shortOrLong(t, 1, 3) {
		signal(t, stands.process, syscall.SIGSTOP)
		var waiting sync.WaitGroup
		for _, n := range c.nodes {
			waiting.Go(func() {
				if _, err := faults.ReadFinal(t.Context(), n.Target, there); err != nil {
					t.Errorf("a room that waited for the master: %v", err)
				}
			})
		}
		c.pass(t, shortOrLong(t, 2*time.Second, 5*time.Second))
		ctx, cancel := context.WithTimeout(t.Context(), settling)
		err := c.load.AwaitAcked(ctx)
		cancel()
		signal(t, stands.process, syscall.SIGCONT)
		if err != nil {
			t.Errorf("while one master was stalled: %v", err)
		}
		waiting.Wait()
		c.pass(t, time.Second)
	}
	c.finishShards(t, r, from, 500*time.Millisecond)
}

// All of a master's slots are marked as migrating, stay so for a while, and then move, as with
// other tools.
func faultSlotsOpen(t *testing.T, r *report) {
	nodes := startRedisCluster(t, time.Minute)
	c := startFaultClusterOn(t, nodes.url(), nodes.client)
	c.begin(t, c.usualLoad(t))
	for range shortOrLong(t, 1, 3) {
		source := nodes.masterOf(t, "weft:leases")
		masters := nodes.masters(t)
		at := slices.IndexFunc(masters, func(m redisMaster) bool { return m.redisProcess == source })
		from := c.load.Since()
		move := openSlots(t, nodes, masters[at], masters[(at+1)%len(masters)])
		r.note(t, "slots opened", len(move.slots))
		for i := range c.nodes {
			began := c.load.Since()
			ctx, cancel := context.WithTimeout(t.Context(), waitTimeout)
			_, err := faults.ReadFinal(ctx, c.nodes[i].Target, fmt.Sprintf("new-%v-%d", from, i))
			cancel()
			if err != nil {
				t.Errorf("a new room while slots move: %v", err)
			}
			r.within(t, "until somebody was in a new room", c.load.Since()-began, 300*time.Millisecond)
		}
		c.pass(t, shortOrLong(t, 3*time.Second, 10*time.Second))
		move.finish(t)
		r.note(t, "slots moved for", c.load.Since()-from)
	}
	c.finishShards(t, r, 0, 300*time.Millisecond)
}

// finishShards is like finish, and also reports how long clients waited after from.
func (c *faultCluster) finishShards(t *testing.T, r *report, from, limit time.Duration) {
	t.Helper()
	to := c.load.Since()
	run := c.finish(t, r)
	waits := faults.LongestWaits(run.Recordings, []faults.Window{{From: from, To: to, Node: "nobody"}})
	r.note(t, "longest wait of each socket, p50", waits.Percentile(50))
	r.within(t, "longest wait of each socket, max", waits.Max(), limit)
	r.note(t, "sockets closed", faults.Closes(run.Recordings, nil))
	r.note(t, "leases that lapsed", c.metric(t, "weft_cluster_lease_lapses_total"))
}

// slotMove is a slot migration in progress.
type slotMove struct {
	nodes          *redisNodes
	from, to       redisMaster
	source, target *redis.Client
	slots          []int
}

// openSlots starts migrating all non-empty slots from one master to another.
func openSlots(t *testing.T, nodes *redisNodes, from, to redisMaster) *slotMove {
	t.Helper()
	m := &slotMove{nodes: nodes, from: from, to: to, source: from.client(t), target: to.client(t)}
	counts, err := m.source.Pipelined(t.Context(), func(p redis.Pipeliner) error {
		for slot := range 16384 {
			p.ClusterCountKeysInSlot(t.Context(), slot)
		}
		return nil
	})
	if err != nil {
		t.Fatal(err)
	}
	for slot, n := range counts {
		if n.(*redis.IntCmd).Val() > 0 {
			m.slots = append(m.slots, slot)
		}
	}
	for _, slot := range m.slots {
		m.do(t, m.target, "cluster", "setslot", slot, "importing", from.id)
		m.do(t, m.source, "cluster", "setslot", slot, "migrating", to.id)
	}
	return m
}

func (m *slotMove) do(t *testing.T, c *redis.Client, args ...any) {
	t.Helper()
	if err := c.Do(t.Context(), args...).Err(); err != nil {
		t.Fatalf("%v: %v", args, err)
	}
}

// finish moves the keys one at a time and reassigns the slots.
func (m *slotMove) finish(t *testing.T) {
	t.Helper()
	for _, slot := range m.slots {
		for {
			keys, err := m.source.ClusterGetKeysInSlot(t.Context(), slot, 10).Result()
			if err != nil {
				t.Fatal(err)
			}
			if len(keys) == 0 {
				break
			}
			for _, key := range keys {
				m.do(t, m.source, "migrate", loopback, m.to.addr[len(loopback)+1:], key, 0, 5000)
			}
		}
		m.do(t, m.target, "cluster", "setslot", slot, "node", m.to.id)
		m.do(t, m.source, "cluster", "setslot", slot, "node", m.to.id)
	}
}

// The master of the shard that holds the leases dies, and its replica takes over.
func faultShard(t *testing.T, r *report) {
	nodes := startRedisCluster(t, redisDeadAfter)
	c := startFaultClusterOn(t, nodes.url(), nodes.client)
	c.begin(t, c.usualLoad(t))
	from := c.load.Since()
	for range shortOrLong(t, 1, 4) {
		master := nodes.masterOf(t, "weft:leases")
		c.failover(t, r, master, func() bool {
			now, err := nodes.client.MasterForKey(t.Context(), "weft:leases")
			return err == nil && now.Options().Addr != master.addr && now.Ping(t.Context()).Err() == nil
		})
	}
	c.finishShards(t, r, from, redisDeadAfter+4*time.Second)
}

// The master dies, and the Sentinels promote its replica.
func faultSentinel(t *testing.T, r *report) {
	url, master, client := startSentinels(t)
	c := startFaultClusterOn(t, url, client)
	c.begin(t, c.usualLoad(t))
	from := c.load.Since()
	c.failover(t, r, master, func() bool { return client.Set(t.Context(), "written", 1, 0).Err() == nil })
	c.finishShards(t, r, from, redisDeadAfter+4*time.Second)
}

// failover kills a master. Once a new master is writable, it measures the time until all frames
// sent so far are acked. A further node then starts while the old master is still dead.
func (c *faultCluster) failover(t *testing.T, r *report, master *redisProcess, over func() bool) {
	t.Helper()
	from := c.load.Since()
	master.kill()
	poll.Until(t, "another master", over)
	back := c.load.Since()
	r.note(t, "until there was another master", back-from)
	ctx, cancel := context.WithTimeout(t.Context(), settling)
	defer cancel()
	if err := c.load.AwaitAcked(ctx); err != nil {
		t.Errorf("after the failover: %v", err)
	}
	r.within(t, "until all was acked that had waited for it", c.load.Since()-back, time.Second)
	// Unreplicated writes may leave a gap that an edge cannot fill.
	c.mayClose = append(c.mayClose, faults.Window{From: from, To: time.Hour})
	late := c.add(t, fmt.Sprint("n", len(c.nodes)+1))
	c.start(t, late)
	c.awaitReady(t, late)
	master.start(t)
	c.pass(t, shortOrLong(t, 2*time.Second, 10*time.Second))
}
