package docker

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/weftsync/weft/integration/docker/faults"
	"github.com/weftsync/weft/internal/wire/canvas"
)

// A power failure costs Redis the last seconds of its file, which hold more checkpoints and trims
// of quiet rooms than edits. All nodes survive.
func faultAOFTruncated(t *testing.T, r *report) {
	redis := newRedisProcess(t, freePort(t), append([]string{"--auto-aof-rewrite-percentage", "0"}, persistenceArgs...)...)
	c := startFaultClusterOn(t, "redis://"+redis.addr, redis.client(t))
	load := c.usualLoad(t)
	load.PatchesPerSecond = load.Rooms * load.ClientsPerRoom / 10 // each client once in ten seconds
	c.begin(t, load)
	// An edge closes sockets on a gap that it cannot fill, as after a failover.
	c.mayClose = append(c.mayClose, faults.Window{To: time.Hour})
	for range shortOrLong(t, 2, 10) {
		file := redis.appendOnlyFile(t)
		then, err := os.Stat(file)
		if err != nil {
			t.Fatal(err)
		}
		c.pass(t, 4*time.Second)
		redis.kill()
		if err := os.Truncate(file, then.Size()); err != nil {
			t.Fatal(err)
		}
		redis.start(t)
		c.pass(t, 4*time.Second)
	}
	restored := c.metric(t, "weft_cluster_restores_total")
	c.finish(t, r)
	r.note(t, "partitions whose owners wrote again what they knew", restored)
	if restored == 0 {
		t.Error("no owner has noticed anything, so the test proves nothing")
	}
}

// An owner and Redis lose the latest edits at the same moment, so no server has them. The published
// clients still do, and are asked to resend them.
func faultLostTogether(t *testing.T, r *report) {
	redis := newRedisProcess(t, freePort(t), append([]string{"--auto-aof-rewrite-percentage", "0"}, persistenceArgs...)...)
	c := startFaultClusterOn(t, "redis://"+redis.addr, redis.client(t))
	var urls []string
	for _, n := range c.nodes {
		urls = append(urls, "ws://"+n.Addr+"/")
	}
	people := startClients(t, 10*time.Minute, "clients/crowd.mjs", "WEFT_URL="+strings.Join(urls, ","), "CROWD_CLIENTS=60", "CROWD_ROOMS=10")
	for range shortOrLong(t, 2, 10) {
		people.say(t, "mark")
		file := redis.appendOnlyFile(t)
		then, err := os.Stat(file)
		if err != nil {
			t.Fatal(err)
		}
		c.pass(t, time.Second) // as much as Redis may lose
		n := c.nodes[c.random.IntN(clusterSize)]
		redis.kill()
		n.Kill()
		if err := os.Truncate(file, then.Size()); err != nil {
			t.Fatal(err)
		}
		redis.start(t)
		c.start(t, n)
		c.awaitReady(t, n)
	}
	people.say(t, "mark")
	var s crowdStats
	people.stats(t, &s)
	r.note(t, "edits acknowledged", s.Acks)
	r.note(t, "times that clients were asked for what they had", s.Resyncs)
	if s.Resyncs == 0 {
		t.Error("no client got a resync, so the test proves nothing")
	}
	people.say(t, "end") // check that all converged and no edit is missing
	people.end(t)
}

// appendOnlyFile returns the path of the append-only file being written.
func (p *redisProcess) appendOnlyFile(t *testing.T) string {
	t.Helper()
	list, err := filepath.Glob(filepath.Join(p.dir, "appendonlydir", "*.incr.aof"))
	if err != nil || len(list) != 1 {
		t.Fatalf("files of redis at %s: %v, %v", p.addr, list, err)
	}
	return list[0]
}

// beginLarge starts a few more clients that send large messages in separate rooms.
func (c *faultCluster) beginLarge(t *testing.T, bytes int) (*faults.Load, faults.LoadConfig) {
	t.Helper()
	conf := faults.LoadConfig{Targets: targets(c.nodes[:clusterSize]), Rooms: 3, ClientsPerRoom: 2, PatchesPerSecond: 1, RoomPrefix: "large-", Pad: bytes}
	load := faults.StartLoad(conf)
	t.Cleanup(func() { // if the test ends early
		ctx, cancel := context.WithCancel(context.Background())
		cancel()
		load.Finish(ctx)
	})
	return load, conf
}

// Large messages are slow to reach Redis and come back. They must not delay clients that send small
// ones.
func faultLargeMessages(t *testing.T, r *report) {
	c := startFaultCluster(t)
	for _, n := range c.nodes {
		n.proxy.Slow(8_000_000)
	}
	c.begin(t, c.usualLoad(t))
	large, conf := c.beginLarge(t, 2<<20)
	c.pass(t, shortOrLong(t, 10*time.Second, time.Minute))
	if chaos(t) {
		c.sendLargest(t, r)
	}
	for _, n := range c.nodes {
		n.proxy.Heal()
	}
	c.finishLoad(t, r, large, conf)
	run := c.finish(t, r)
	w := faults.WaitsOf(run.Recordings, nil)
	r.within(t, "wait for an ack of little, p99", w.Percentile(99), 50*time.Millisecond)
	r.note(t, "wait for an ack of little, max", w.Max())
}

// sendLargest sends a message of nearly the maximum size through a node that does not own its room.
func (c *faultCluster) sendLargest(t *testing.T, r *report) {
	t.Helper()
	const room = "largest"
	edge := c.edgeOf(t, room)
	began := time.Now()
	fillRoom(t, edge, room, 1, 31<<20)
	r.note(t, "wait for the ack of 31 MiB", time.Since(began))
}

// edgeOf returns a node that does not own the room.
func (c *faultCluster) edgeOf(t *testing.T, room string) *faultNode {
	t.Helper()
	if c.ownerOf(t, room) == c.nodes[0] {
		return c.nodes[1]
	}
	return c.nodes[0]
}

// fillRoom adds components of the given size to a room, one per message, and waits for the acks.
func fillRoom(t *testing.T, n *faultNode, room string, count, size int) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), settling)
	defer cancel()
	conn, err := joinDiscarding(ctx, n, room, "filler")
	if err != nil {
		t.Fatal(err)
	}
	defer conn.CloseNow()
	text := strings.Repeat("x", size)
	for i := range count {
		if err := conn.Edit(ctx, fmt.Sprint(i), fmt.Sprintf(`[{"k%d/A":{"_exists":true,"t":"%s"}}]`, i, text)); err != nil {
			t.Fatal(err)
		}
	}
}

// joinDiscarding joins a room without parsing its document, which would delay the clients that this
// process is timing.
func joinDiscarding(ctx context.Context, n *faultNode, room, client string) (*canvas.Conn, error) {
	conn, err := canvas.DialWithRetry(ctx, canvas.URL("ws://"+n.Addr, room, client, "any"))
	if err != nil {
		return nil, err
	}
	if err = conn.Send(ctx, canvas.Hello); err == nil {
		_, err = conn.DiscardUntil(ctx, "synced")
	}
	if err != nil {
		_ = conn.CloseNow()
		return nil, err
	}
	return conn, nil
}

// Many clients join large rooms at once, through every node.
func faultLargeJoins(t *testing.T, r *report) {
	c := startFaultCluster(t)
	c.begin(t, c.usualLoad(t))
	quiet, joining := c.joinTenAtOnce(t)
	large, conf := c.beginLarge(t, 6<<20)
	c.pass(t, 7*time.Second) // until every client has sent a message
	for range shortOrLong(t, 2, 20) {
		ctx, cancel := context.WithTimeout(t.Context(), settling)
		var joins sync.WaitGroup
		for _, n := range c.nodes {
			for i := range conf.Rooms {
				joins.Go(func() {
					if _, err := faults.ReadFinal(ctx, n.Target, faults.RoomName(conf.RoomPrefix, i)); err != nil {
						t.Error(err)
					}
				})
			}
		}
		joins.Wait()
		cancel()
	}
	c.finishLoad(t, r, large, conf)
	run := c.finish(t, r)
	p99 := func(w faults.Window) time.Duration {
		return faults.WaitsDuring(run.Recordings, []faults.Window{w}).Percentile(99)
	}
	r.note(t, "wait for an ack without joins, p99", p99(quiet))
	r.within(t, "added to that p99 by ten joins of 45 MB", max(0, p99(joining)-p99(quiet)), 30*time.Millisecond)
	r.note(t, "wait for an ack of little, max", faults.WaitsOf(run.Recordings, nil).Max())
}

// joinTenAtOnce has ten clients at a time join a 45 MB room through a node that does not own it. It
// returns a period without joins and the period with them.
func (c *faultCluster) joinTenAtOnce(t *testing.T) (quiet, joining faults.Window) {
	t.Helper()
	const room = "joined"
	quiet.From = c.load.Since()
	c.pass(t, shortOrLong(t, time.Second, 10*time.Second))
	quiet.To = c.load.Since()
	fillRoom(t, c.ownerOf(t, room), room, 45, 1<<20)
	c.pass(t, shortOrLong(t, 0, 10*time.Second)) // keep the room's save out of the measurement
	edge := c.edgeOf(t, room)
	joining.From = c.load.Since()
	for range shortOrLong(t, 1, 10) {
		ctx, cancel := context.WithTimeout(t.Context(), settling)
		var joins sync.WaitGroup
		for i := range 10 {
			joins.Go(func() {
				conn, err := joinDiscarding(ctx, edge, room, fmt.Sprint("joiner", i))
				if err != nil {
					t.Error(err)
					return
				}
				_ = conn.CloseNow()
			})
		}
		joins.Wait()
		cancel()
	}
	joining.To = c.load.Since()
	return quiet, joining
}
