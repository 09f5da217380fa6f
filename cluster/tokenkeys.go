package cluster

import (
	"context"
	"slices"
	"time"

	"github.com/weftsync/weft/cluster/internal/gossip"
)

// leaseHoldersTimeout is shorter than the timeout of a readiness probe.
const leaseHoldersTimeout = time.Second

// peers implements [driver.Peers]. The state of the keys goes through the gossip.
type peers struct{ node *Node }

func (p peers) AnnounceKeys(hasKeys func() bool) { p.node.stats.hasKeys.Store(&hasKeys) }

// OthersHaveKeys assumes that a node has keys unless it has announced otherwise. That includes nodes of earlier
// releases, and nodes that the gossip does not reach.
func (p peers) OthersHaveKeys() bool {
	i := p.node.current.Load()
	ctx, cancel := context.WithTimeout(i.Ctx, leaseHoldersTimeout)
	defer cancel()
	others, err := i.Lease.Others.Holders(ctx) // a node that has just started would not know them otherwise
	if err != nil {
		return true
	}
	members := i.gossip.Members()
	for _, id := range others {
		if !slices.ContainsFunc(members, func(m gossip.Member) bool { return m.Incarnation == id && m.About.NoKeys }) {
			return true
		}
	}
	return false
}

// lacksKeys reports whether the node has no key to verify tokens with.
func (i *incarnation) lacksKeys() bool {
	hasKeys := i.stats.hasKeys.Load()
	return hasKeys != nil && !(*hasKeys)()
}
