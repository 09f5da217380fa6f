package gossip

import (
	"context"
	"fmt"
	"log/slog"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/weftsync/weft/internal/text/setting"
)

// Audit compares two lists of the other nodes and reports where they differ. Redis says which nodes
// are alive. The gossip only says how to reach them. It is safe for concurrent use.
type Audit struct {
	id       string // of this incarnation
	log      *slog.Logger
	spelling setting.Spelling

	mu        sync.Mutex
	anomalies map[string]anomaly   // by description
	known     map[string]time.Time // when each leased node was last in the gossip, by name
}

type anomaly struct {
	since, reportedAt time.Time // reportedAt is zero until the first report
	neverSeen         bool      // the gossip has never heard of the node
}

const (
	auditInterval = time.Second
	// minAnomalyAge is how long an anomaly must last before it is reported. Nodes that start, stop or are
	// briefly cut off also appear as anomalies.
	minAnomalyAge = 5 * time.Second
	// reportInterval is the interval between reports of a lasting anomaly.
	reportInterval = 10 * time.Minute
	// knownNodeTTL is how long a node seen in the gossip does not count as a stranger.
	knownNodeTTL = 24 * time.Hour
)

// NewAudit returns an Audit for incarnation id that reports its findings to log.
func NewAudit(id string, log *slog.Logger, spelling setting.Spelling) *Audit {
	return &Audit{id: id, log: log, spelling: spelling, anomalies: map[string]anomaly{}, known: map[string]time.Time{}}
}

// Run checks periodically until ctx is done. living lists the other nodes that hold a lease, and
// members lists the nodes in the gossip.
func (c *Audit) Run(ctx context.Context, living func() []string, members func() []Member) {
	tick := time.NewTicker(auditInterval)
	defer tick.Stop()
	for {
		select {
		case <-ctx.Done():
			return
		case now := <-tick.C:
			for _, what := range c.check(now, living(), members()) {
				c.log.Warn(what)
			}
		}
	}
}

// check compares the other nodes that hold a lease with the gossip's members, and returns the
// warnings that are due.
//
// When two clusters share their rooms by mistake, none of the nodes missing from the gossip was
// ever in it. That distinguishes the case from a network split. A node that starts behind a split
// was never in the gossip either, but then known nodes are missing too.
func (c *Audit) check(now time.Time, living []string, members []Member) (reports []string) {
	states := map[string]State{}
	for _, m := range members {
		states[m.Incarnation] = m.State
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	partitioned := false
	for _, id := range living {
		_, here := states[id]
		_, known := c.known[NameOf(id)]
		if here {
			c.known[NameOf(id)] = now
		}
		partitioned = partitioned || known && !here
	}
	maps.DeleteFunc(c.known, func(_ string, at time.Time) bool { return now.Sub(at) > knownNodeTTL })
	anomalies := map[string]bool{} // true for a stranger
	for _, id := range living {
		state, here := states[id]
		switch {
		case !here && partitioned:
			anomalies[fmt.Sprintf("node %s is live in this Redis but not in this node's gossip, which has lost contact with it or with other nodes: check that the nodes reach each other's gossip port by TCP and UDP", id)] = false
		case !here:
			anomalies[c.spelling.Sprintf("node %s is live in this Redis, under the same prefix, but not in this node's gossip: TWO CLUSTERS MAY SHARE THEIR ROOMS; if so, give one of them another %s, and each a %s; if it belongs to this cluster, check that %s names a node of it, that all have the same gossip keys, and that they reach each other's gossip port by TCP and UDP", id, setting.RedisPrefix, setting.ClusterID, setting.Join)] = true
		case state != Draining && NameOf(id) == NameOf(c.id):
			anomalies[c.spelling.Sprintf("another node, %s, has the same name as this one: give each its own %s, or only the one that started last owns rooms", id, setting.NodeName)] = false
		}
	}
	maps.DeleteFunc(c.anomalies, func(what string, _ anomaly) bool { _, is := anomalies[what]; return !is })
	for what, neverSeen := range anomalies {
		x, known := c.anomalies[what]
		switch {
		case !known:
			x = anomaly{since: now, neverSeen: neverSeen}
		case now.Sub(x.since) >= minAnomalyAge && (x.reportedAt.IsZero() || now.Sub(x.reportedAt) >= reportInterval):
			reports = append(reports, what)
			x.reportedAt = now
		}
		c.anomalies[what] = x
	}
	slices.Sort(reports)
	return reports
}

// Troubles returns the reported anomalies that persist.
func (c *Audit) Troubles() (list []string) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for what, x := range c.anomalies {
		if !x.reportedAt.IsZero() {
			list = append(list, what)
		}
	}
	slices.Sort(list)
	return list
}

// Strangers returns the number of nodes that seem to belong to another cluster.
func (c *Audit) Strangers() (n int) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, x := range c.anomalies {
		if x.neverSeen && !x.reportedAt.IsZero() {
			n++
		}
	}
	return n
}
