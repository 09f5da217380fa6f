package cluster

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/weftsync/weft/cluster/internal/lease"
	"github.com/weftsync/weft/cluster/internal/redishealth"
	"github.com/weftsync/weft/internal/flow"
	"github.com/weftsync/weft/internal/text/setting"
)

// membershipPollInterval is how often awaitMembership polls the leases.
const membershipPollInterval = 100 * time.Millisecond

// awaitMembership waits until this node is known to belong with the live nodes in its Redis: one of them is
// in its gossip, there are none, or it has the cluster id. Otherwise two clusters given the same
// Redis by mistake would share their rooms. The node must not hold a lease yet, because that lease
// would keep the other nodes from restarting. Once the lease of a node that just died would have
// expired, awaitMembership reports the reason for the delay to onWait.
func (i *incarnation) awaitMembership(ctx context.Context, onWait func(error)) error {
	if i.config.ClusterID != "" {
		return nil
	}
	for began := time.Now(); ; {
		leases, err := lease.List(ctx, i.Control, i.Keys.Leases())
		if err != nil {
			return fmt.Errorf("list the live nodes in this Redis: %w", redishealth.ExplainAt(ctx, i.config.Redis, err))
		}
		known := len(leases) == 0
		for _, m := range i.gossip.Members() {
			_, lives := leases[m.Incarnation]
			known = known || lives
		}
		if known {
			return nil
		}
		unknown := &unknownNodesError{slices.Sorted(maps.Keys(leases)), i.config.Prefix, i.config.env.Spelling}
		if time.Since(began) > i.config.LeaseTTL {
			onWait(unknown)
		}
		if !flow.Sleep(ctx, membershipPollInterval, i.gossip.Changed()) {
			return unknown
		}
	}
}

// unknownNodesError explains why a node has not joined yet.
type unknownNodesError struct {
	living   []string
	prefix   string
	spelling setting.Spelling
}

func (e *unknownNodesError) Error() string {
	some := e.living[:min(len(e.living), 3)]
	return e.spelling.Sprintf("other nodes (%s) are live in this Redis under the prefix %q, but none is in this node's gossip: "+
		"if this is another application, set another %s; if not, point %s at one of them, with the same gossip keys, "+
		"or set the same %s on all nodes", strings.Join(some, ", "), e.prefix, setting.RedisPrefix, setting.Join, setting.ClusterID)
}
