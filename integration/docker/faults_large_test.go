package docker

import (
	"context"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/weftsync/weft/integration/docker/faults"
)

// A power failure costs Redis the last seconds of its file, which hold more checkpoints and trims
// of quiet rooms than edits. All nodes survive.
func faultAOFTruncated(t *testing.T, r *report) {
	redis := newRedisProcess(t, freePort(t), append([]string{"--auto-aof-rewrite-percentage", "0"}, keeps...)...)
	c := startFaultClusterOn(t, "redis://"+redis.addr, redis.client(t))
	load := c.usualLoad(t)
	load.PatchesPerSecond = load.Rooms * load.ClientsPerRoom / 10 // each client once in ten seconds
	c.begin(t, load)
	// An edge closes sockets on a gap that it cannot fill, as after a failover.
	c.mayClose = append(c.mayClose, faults.Window{To: time.Hour})
	for range times(t, 2, 10) {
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
	restored := c.metric(t, "weft_cluster_mended_total")
	c.finish(t, r)
	r.note(t, "partitions whose owners wrote again what they knew", restored)
	if restored == 0 {
		t.Error("no owner has noticed anything, so the test proves nothing")
	}
}

// An owner and Redis lose the latest edits at the same moment, so no server has them. The published
// clients still do, and are asked to resend them.
func faultLostTogether(t *testing.T, r *report) {
	redis := newRedisProcess(t, freePort(t), append([]string{"--auto-aof-rewrite-percentage", "0"}, keeps...)...)
	c := startFaultClusterOn(t, "redis://"+redis.addr, redis.client(t))
	var urls []string
	for _, n := range c.nodes {
		urls = append(urls, "ws://"+n.Addr+"/")
	}
	people := startClients(t, 10*time.Minute, "clients/crowd.mjs", "WEFT_URL="+strings.Join(urls, ","), "CROWD_CLIENTS=60", "CROWD_ROOMS=10")
	for range times(t, 2, 10) {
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
	c.pass(t, lasts(t, 10*time.Second, time.Minute))
	for _, n := range c.nodes {
		n.proxy.Heal()
	}
	c.finishLoad(t, r, large, conf)
	run := c.finish(t, r)
	w := faults.WaitsOf(run.Recordings, nil)
	r.note(t, "wait for an ack of little, p99", w.Percentile(99))
	r.note(t, "wait for an ack of little, max", w.Max())
}

// Many clients join large rooms at once, through every node.
func faultLargeJoins(t *testing.T, r *report) {
	c := startFaultCluster(t)
	c.begin(t, c.usualLoad(t))
	large, conf := c.beginLarge(t, 6<<20)
	c.pass(t, 7*time.Second) // until every client has sent a message
	for range times(t, 2, 20) {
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
	w := faults.WaitsOf(run.Recordings, nil)
	r.note(t, "wait for an ack of little, p99", w.Percentile(99))
	r.note(t, "wait for an ack of little, max", w.Max())
}
