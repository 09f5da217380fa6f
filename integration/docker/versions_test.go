package docker

import (
	"context"
	"fmt"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/weftsync/weft/integration/docker/faults"
	"github.com/weftsync/weft/internal/testutil/poll"
	"github.com/weftsync/weft/internal/testutil/program"
	"github.com/weftsync/weft/internal/wire/canvas"
)

// nextBinary builds Weft with an extra field in every format that nodes share.
func nextBinary(t *testing.T) string {
	t.Helper()
	path, err := program.Build(t.TempDir(), "-tags", program.Tags+",weftnext")
	if err != nil {
		t.Fatal(err)
	}
	return path
}

// faultUpgrade upgrades the nodes in turn to a build with the next format version, waits until the
// cluster writes that version, and rolls back the same way.
func faultUpgrade(t *testing.T, r *report) {
	upgradeAndRollBack(t, r, build{needBinary(t), currentFormat}, build{nextBinary(t), currentFormat + 1}, "")
}

// faultUpgradeFromRelease does the same from the last release, with roles, an archive and cold rooms.
func faultUpgradeFromRelease(t *testing.T, r *report) {
	upgradeAndRollBack(t, r, lastRelease(t), build{needBinary(t), currentFormat}, "file://"+t.TempDir())
}

// build is a weft binary and the newest format version that it writes.
type build struct {
	path    string
	version int
}

// upgradeAndRollBack replaces the nodes one by one while clients edit and type. If archiveURL is not empty, roles must
// hold throughout, the idle rooms are cold whenever the build changes, and in the end the archive has to replace Redis.
func upgradeAndRollBack(t *testing.T, r *report, older, newer build, archiveURL string) {
	db := startRedis(t)
	args := []string{"--save-interval", "500ms", "--room-idle-timeout", "1s"}
	if archiveURL != "" {
		args = append(args, "--archive-url", archiveURL, "--archive-interval", "1s", "--cold-after", "2s") // --dev creates the marker
		args = append(args, "--rules-file", rolesFile(t))
	}
	c := (&faultCluster{redis: db, client: db.Client(), binary: older.path, args: args}).startAll(t)
	c.begin(t, c.usualLoad(t))
	typists := startTypists(t, targets(c.nodes))
	// Each build must find what the other one last wrote to rooms that have been idle since.
	visits := 0
	visitIdleRooms := func() {
		for i := range idleRooms {
			conn := dial(t, "ws://"+c.nodes[i%clusterSize].Addr+"/", idleRoom(i), "c")
			if visits > 0 {
				finds(t, conn, fmt.Sprint("visit-", visits-1, "-", i))
			}
			exchangeOn(t, conn, fmt.Sprint("visit-", visits, "-", i))
			conn.CloseNow()
		}
		visits++
		c.pass(t, 2*time.Second)
	}
	visitIdleRooms()
	var down []faults.Window
	for range shortOrLong(t, 1, 3) {
		for _, build := range []build{newer, older} {
			if archiveURL != "" {
				poll.Within(t, settling, "the idle rooms to go cold", func() bool { return idleRoomsInRedis(t, c.client) == 0 })
			}
			for _, n := range c.nodes {
				from := c.load.Since()
				signal(t, n, syscall.SIGTERM)
				c.awaitEnd(t, n)
				n.SetBinary(build.path)
				c.restart(t, n, from)
				poll.Until(t, "every node to own its part", func() bool { return c.isSpread(c.nodes) })
				down = append(down, faults.Window{Node: n.Name, From: from, To: c.load.Since()})
				c.pass(t, time.Second)
				if archiveURL != "" {
					c.checkRoles(t, fmt.Sprint("roles-", len(down)))
				}
			}
			poll.Until(t, fmt.Sprintf("all nodes to write version %d", build.version), func() bool {
				return c.metric(t, "weft_cluster_format_version") == build.version*len(c.nodes)
			})
			poll.Until(t, fmt.Sprintf("checkpoints and logs in version %d", build.version), func() bool {
				return writtenIn(t, c.client, build.version)
			})
			if build.version >= conditionsFormat {
				typists.awaitWords(t)
			}
			visitIdleRooms()
			// The counters end with the processes, so they are read before the next build starts.
			if n := c.metric(t, "weft_archive_rollbacks_total") + c.metric(t, "weft_history_mismatches_total"); n > 0 {
				t.Errorf("the nodes found %d rollbacks or mismatches in an archive that only they wrote", n)
			}
		}
	}
	r.none(t, "partitions that have stopped", c.metric(t, "weft_cluster_stopped_partitions"))
	run := c.finish(t, r)
	w := faults.WaitsDuring(run.Recordings, down)
	r.note(t, "wait for an ack on other nodes, p99", w.Percentile(99))
	r.note(t, "wait for an ack on other nodes, max", w.Max())
	if archiveURL != "" {
		for _, n := range c.nodes {
			n.SetBinary(newer.path)
		}
		c.replaceRedis(t, r, run.Finals)
		visitIdleRooms()
	}
	typists.finish(t, r, c.nodes[0].Target)
}

// currentFormat is the format version that this checkout writes.
const currentFormat = 7

// idleRooms is the number of rooms that are edited under one build and then left idle.
const idleRooms = 50

func idleRoom(i int) string { return fmt.Sprint("quiet-", i) }

// idleRoomsInRedis counts the idle rooms that have a checkpoint in Redis.
func idleRoomsInRedis(t *testing.T, db redis.UniversalClient) int64 {
	t.Helper()
	var keys []string
	for i := range idleRooms {
		keys = append(keys, fmt.Sprintf("weft:{p%d}:r:%s", faults.PartitionOf(idleRoom(i)), idleRoom(i)))
	}
	n, err := db.Exists(t.Context(), keys...).Result()
	if err != nil {
		t.Fatal(err)
	}
	return n
}

// writtenIn reports whether all Redis data for the load's first room has the given format version.
// It also checks that no room has the version after it.
func writtenIn(t *testing.T, db redis.UniversalClient, version int) bool {
	t.Helper()
	ctx, name := t.Context(), faults.RoomName("", 0)
	partition := fmt.Sprintf("weft:{p%d}:", faults.PartitionOf(name))
	checkpoint := db.HGet(ctx, partition+"r:"+name, "format").Val()
	edges := db.HGet(ctx, partition+"base", "edges").Val()
	log, err := db.XRevRangeN(ctx, partition+"log", "+", "-", 1).Result()
	if err != nil || edges == "" || !strings.HasPrefix(checkpoint, fmt.Sprint(version)) || int(edges[0]) != version {
		return false
	}
	if len(log) > 0 && log[0].Values["b"].(string)[0] != byte(version) {
		return false
	}
	for p := range faults.Partitions {
		if db.Exists(ctx, fmt.Sprintf("weft:{p%d}:v%d", p, version+1)).Val() != 0 {
			return false
		}
	}
	return true
}

// In a live cluster, an entry that no node can decode stops its partition. When a newer node joins,
// it takes the partition over and resumes it.
func TestNewerNodeTakesOverStoppedPartition(t *testing.T) {
	t.Parallel()
	next := nextBinary(t)
	c := startFaultCluster(t)
	db := c.redis.Client()
	conn := dial(t, "ws://"+c.nodes[0].Addr+"/", "r", "c")
	exchangeOn(t, conn, "before")
	partition := faults.PartitionOf("r")
	log := fmt.Sprintf("weft:{p%d}:log", partition)

	// An empty batch of the next version from a known edge.
	owner := db.HGet(t.Context(), fmt.Sprintf("weft:{p%d}:own", partition), "owner").Val()
	if err := db.XAdd(t.Context(), &redis.XAddArgs{Stream: log, Values: []any{"p", "", "b", emptyBatch(currentFormat+1, owner, " next")}}).Err(); err != nil {
		t.Fatal(err)
	}
	// The partition may still be moving between nodes, so any node may report it.
	poll.Until(t, "a node to say that the partition has stopped", func() bool {
		for _, n := range c.nodes {
			_, text, err := get("http://" + n.Admin + "/readyz?verbose")
			if err != nil {
				t.Error(err)
			}
			if strings.Contains(text, fmt.Sprintf("partition %d has stopped", partition)) {
				return true
			}
		}
		return false
	})
	if err := conn.Send(t.Context(), canvas.Patch("during", signed("during"))); err != nil {
		t.Fatal(err)
	}
	other := 0
	for faults.PartitionOf(fmt.Sprint("other", other)) == partition {
		other++
	}
	exchangeOn(t, dial(t, "ws://"+c.nodes[1].Addr+"/", fmt.Sprint("other", other), "c"), "elsewhere")

	n := c.add(t, "next")
	n.SetBinary(next)
	c.start(t, n)
	ctx, cancel := context.WithTimeout(t.Context(), waitTimeout)
	defer cancel()
	if err := conn.ReadUntil(ctx, `"messageId":"during"`); err != nil {
		t.Error(err)
	}
	poll.Until(t, "no partition to be stopped", func() bool { return c.metric(t, "weft_cluster_stopped_partitions") == 0 })
}
