package cluster

import (
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/weftsync/weft/cluster/internal/clustertest"
	"github.com/weftsync/weft/cluster/internal/format"
	"github.com/weftsync/weft/cluster/internal/gossip"
	"github.com/weftsync/weft/cluster/internal/replog"
	"github.com/weftsync/weft/cluster/internal/ring"
	"github.com/weftsync/weft/cluster/internal/schema"
	"github.com/weftsync/weft/internal/testutil/poll"
)

// A node joins a cluster on a newer version once Redis holds nothing it cannot read, and reports
// what it is waiting for until then. The cluster then writes a version the node supports.
func TestNodeWaitsForClusterDowngrade(t *testing.T) {
	t.Parallel()
	addr := clustertest.StartRealRedis(t)
	db := clustertest.Dial(t, addr)
	k := schema.Keys{Prefix: "weft:"}
	for name, value := range ring.Parameters(format.Newest + 1) {
		if err := db.HSet(t.Context(), k.Cfg(), name, value).Err(); err != nil {
			t.Fatal(err)
		}
	}
	left := k.Version(7, format.Newest+1)
	if err := db.SAdd(t.Context(), left, "a room").Err(); err != nil {
		t.Fatal(err)
	}
	waits := 0
	a := startNode(t, addr, func(c *Config) {
		c.OnWait = func(err error) {
			if waits++; waits == 1 && !strings.Contains(err.Error(), "partitions left: 1 of "+strconv.Itoa(replog.Partitions)) {
				t.Errorf("waiting because: %v", err)
			}
			requestedAt, _ := db.HGet(t.Context(), k.Downgrade(), "since").Int64()
			if now, _ := db.Time(t.Context()).Result(); now.UnixMilli()-requestedAt > propagationDelay.Milliseconds() {
				db.Del(t.Context(), left) // the only thing it was still waiting for
			}
		}
	})
	if waits < 2 {
		t.Errorf("it waited %d times", waits)
	}
	if n := db.Exists(t.Context(), left).Val(); n != 0 {
		t.Error("the node joined despite data that it cannot read")
	}
	if got := db.HGet(t.Context(), k.Cfg(), ring.VersionParameter).Val(); got != strconv.Itoa(format.Newest) {
		t.Errorf("the cluster writes version %s", got)
	}
	visit(t, a, "r", "w").drawn("k")
}

// Nodes write only a version that every member supports, and upgrade only when all live nodes are
// members.
func TestVersionsFollowTheMembers(t *testing.T) {
	t.Parallel()
	addr := clustertest.StartRealRedis(t)
	a := startNode(t, addr, nil).current.Load()
	if common, all := a.versions.commonVersion(); common != format.Newest || !all {
		t.Errorf("alone: %d, %v", common, all)
	}
	ends := float64(time.Now().Add(time.Hour).UnixMilli())
	lease := func(incarnation string) {
		if err := a.Control.ZAdd(t.Context(), a.Keys.Leases(), redis.Z{Member: incarnation, Score: ends}).Err(); err != nil {
			t.Fatal(err)
		}
	}
	startGossipMember(t, gossip.Config{Incarnation: "old.1", Newest: format.Newest - 1, Join: []string{a.gossip.Address().String()}})
	poll.Until(t, "the older node to appear in the gossip", func() bool { return len(a.gossip.Members()) == 2 })
	if common, _ := a.versions.commonVersion(); common != format.Newest {
		t.Errorf("version with a member that has no lease = %d", common)
	}
	lease("old.1")
	poll.Until(t, "the older node to be a member", func() bool { return len(a.members()) == 2 })
	if common, _ := a.versions.commonVersion(); common != format.Newest-1 {
		t.Errorf("version with an older node = %d", common)
	}
	v := newVersions(a)
	if err := v.update(t.Context()); err != nil || v.written() != max(format.OldestWritten, format.Newest-1) {
		t.Errorf("it would write version %d, %v", v.written(), err)
	}
	lease("b.1")
	poll.Until(t, "a node with a lease but no gossip membership to be counted", func() bool {
		_, all := a.versions.commonVersion()
		return !all
	})
}

func setVersion(t *testing.T, db *redis.Client, version int) {
	t.Helper()
	check(t, db.HSet(t.Context(), backendKeys.Cfg(), ring.Parameters(version)).Err())
}

func versionIn(t *testing.T, db *redis.Client) int {
	version, _ := db.HGet(t.Context(), backendKeys.Cfg(), ring.VersionParameter).Int()
	return version
}

func TestNodeWaitsUntilNoOldNodeIsAlive(t *testing.T) {
	t.Parallel()
	addr := clustertest.StartRealRedis(t)
	db := clustertest.Dial(t, addr)
	setVersion(t, db, format.Oldest)
	leaseUntil := func(end time.Time) {
		check(t, db.ZAdd(t.Context(), backendKeys.Leases(), redis.Z{Member: "old.1", Score: float64(end.UnixMilli())}).Err())
	}
	leaseUntil(time.Now().Add(time.Hour))
	waited := false
	n := startNode(t, addr, func(c *Config) {
		c.OnWait = func(err error) {
			if !waited && (!strings.Contains(err.Error(), `old release are running (1, such as "old")`) || versionIn(t, db) != format.Oldest) {
				t.Errorf("in version %d, it waits because: %v", versionIn(t, db), err)
			}
			waited = true
			leaseUntil(time.Now().Add(-time.Second)) // a killed node leaves its lease behind
		}
	})
	if got := versionIn(t, db); !waited || got != format.OldestWritten {
		t.Errorf("it has waited: %t; the cluster writes version %d", waited, got)
	}
	visit(t, n, "r", "w").drawn("k")
}

func TestOldNodeGetsNoDowngrade(t *testing.T) {
	t.Parallel()
	addr := clustertest.StartRealRedis(t)
	db := clustertest.Dial(t, addr)
	i := startNode(t, addr, nil).current.Load()
	check(t, db.HSet(t.Context(), backendKeys.Downgrade(), "version", format.OldestWritten-1).Err())
	poll.Until(t, "the request to be deleted", func() bool { return db.Exists(t.Context(), backendKeys.Downgrade()).Val() == 0 })
	if got := i.versions.written(); got != format.Newest {
		t.Errorf("the node writes version %d", got)
	}
}

func TestNodeRejoinsIfRedisGoesBackToAnOldFormat(t *testing.T) {
	t.Parallel()
	addr := clustertest.StartRealRedis(t)
	db := clustertest.Dial(t, addr)
	n := startNode(t, addr, nil)
	first := n.current.Load()
	visit(t, n, "r", "w").drawn("kept/N")
	setVersion(t, db, format.OldestWritten-1)
	poll.Until(t, "the node to rejoin", func() bool { return n.current.Load() != first })
	if got := versionIn(t, db); got < format.OldestWritten {
		t.Errorf("the cluster writes version %d", got)
	}
	visit(t, n, "r", "v").awaitFrame("kept/N")
}
