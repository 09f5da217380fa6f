package docker

import (
	"net/http"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/weftsync/weft/internal/testutil/poll"
)

// faultOldRelease starts a node beside a cluster of release 0.7, whose format it reads but does not write. The node waits for
// them to end, and then has their rooms. An old node that starts later changes nothing.
func faultOldRelease(t *testing.T, _ *report) {
	older, db := buildRelease(t, "c9e4cf7", 5), startRedis(t)
	c := (&faultCluster{redis: db, client: db.Client(), binary: older.path, args: []string{"--save-interval", "1h"}}).startAll(t)
	oldNodes := c.nodes
	conn := dial(t, "ws://"+oldNodes[0].Addr+"/", "r", "c")

	n := c.add(t, "new")
	n.SetBinary(needBinary(t))
	c.start(t, n)
	poll.Until(t, "the new node to say that it waits", func() bool { return strings.Contains(n.Log(1<<20), "nodes of an old release are running (3") })
	signal(t, oldNodes[2], syscall.SIGTERM)
	c.awaitEnd(t, oldNodes[2])
	exchangeOn(t, conn, "only in the log")
	c.wantStaysOut(t, n, older.version)
	oldNodes[0].Kill()
	oldNodes[1].Kill()
	c.awaitReady(t, n)
	conn = dial(t, "ws://"+n.Addr+"/", "r", "c")
	finds(t, conn, "only in the log")
	poll.Until(t, "the new node to write its own format", func() bool { return c.metric(t, "weft_cluster_format_version") == currentFormat })

	c.startTooLate(t, oldNodes[0], n)
	exchangeOn(t, conn, "later")

	// In an empty Redis, the old node finds nothing that it cannot read.
	n.Kill()
	if err := c.client.FlushAll(t.Context()).Err(); err != nil {
		t.Fatal(err)
	}
	c.start(t, n)
	c.awaitReady(t, n)
	c.startTooLate(t, oldNodes[1], n)
}

// startTooLate runs an old node beside a current one for longer than a downgrade takes.
func (c *faultCluster) startTooLate(t *testing.T, old, current *faultNode) {
	t.Helper()
	c.start(t, old)
	defer old.Kill()
	poll.Until(t, "the old node to ask for its format", func() bool { return strings.Contains(old.Log(1<<20), "the cluster writes format version") })
	c.pass(t, 6*time.Second)
	c.wantStaysOut(t, old, currentFormat)
	if got, err := current.Metric(t.Context(), "weft_cluster_format_version"); err != nil || got != currentFormat {
		t.Errorf("the current node writes version %v, %v", got, err)
	}
}

// wantStaysOut checks that a node is not ready, and that the cluster's version is the given one.
func (c *faultCluster) wantStaysOut(t *testing.T, n *faultNode, version int) {
	t.Helper()
	if code, text, err := get("http://" + n.Admin + "/readyz"); code != http.StatusServiceUnavailable {
		t.Errorf("%s answers %d %s, %v", n.Name, code, text, err)
	}
	if got, err := c.client.HGet(t.Context(), "weft:cfg", "version").Int(); err != nil || got != version {
		t.Errorf("the cluster has version %d, %v; want %d", got, err, version)
	}
}
