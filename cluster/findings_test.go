package cluster

import (
	"slices"
	"strings"
	"testing"

	"github.com/weftsync/weft/cluster/internal/clustertest"
	"github.com/weftsync/weft/internal/driver"
	"github.com/weftsync/weft/internal/testutil/poll"
)

// checkReportsShortage checks the findings of a node that has just refused a request for lack of space in Redis.
func checkReportsShortage(t *testing.T, n *Node) {
	t.Helper()
	list := n.findings(t.Context())
	if !slices.ContainsFunc(list, func(f driver.Finding) bool {
		return f.Effect == driver.BackendRefused || strings.HasPrefix(f.Cause, "Redis is full")
	}) {
		t.Errorf("the findings are %+v", list)
	}
}

func TestRefusalByRedisIsACauseWithAdvice(t *testing.T) {
	t.Parallel()
	redis := clustertest.StartRealRedis(t)
	n := startNode(t, redis, func(*Config) {})
	check(t, n.clients.Control.ConfigSet(t.Context(), "min-replicas-to-write", "1").Err())
	poll.Until(t, "the node to quote Redis, and to say what to do", func() bool {
		return slices.ContainsFunc(n.findings(t.Context()), func(f driver.Finding) bool {
			return strings.Contains(f.Cause, "NOREPLICAS") && strings.Contains(strings.Join(f.Advice, " "), "check Redis's log")
		})
	})
	check(t, n.clients.Control.ConfigSet(t.Context(), "min-replicas-to-write", "0").Err())
}

func TestArchiveIsNotBlamedForRedis(t *testing.T) {
	redis, archive := driver.Finding{Effect: driver.NotSaved}, driver.Finding{Effect: driver.ArchiveBehind}
	if got := withoutConsequences([]driver.Finding{redis, archive}); len(got) != 1 || got[0].Effect != driver.NotSaved {
		t.Errorf("while Redis is down: %+v", got)
	}
	if got := withoutConsequences([]driver.Finding{archive}); len(got) != 1 {
		t.Errorf("while Redis is well: %+v", got)
	}
}
