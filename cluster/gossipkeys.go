package cluster

import (
	"github.com/weftsync/weft/cluster/internal/gossip"
)

// A node has one keyring, shared by its successive incarnations.

// SetGossipKeys replaces the gossip keys of a running node; see [Config.GossipKeys]. To rotate a
// key without cutting nodes off from each other, give all nodes the keys (old, new), then (new,
// old), then only the new one, and wait for every node after each step. On error the old keys stay
// in effect. Errors never contain keys. Encryption cannot be turned on or off while the node runs.
func (n *Node) SetGossipKeys(texts []string) error {
	keys, err := gossip.ParseKeys(texts)
	if err != nil {
		return badField("GossipKeys", "%w", err)
	}
	ring := n.config.keyring
	if (ring == nil) != (len(keys) == 0) {
		return badField("GossipKeys", "would change whether the gossip is encrypted, which needs a restart of all nodes")
	}
	if ring == nil {
		return nil
	}
	n.keys.Lock()
	defer n.keys.Unlock()
	return gossip.ReplaceKeys(ring, keys)
}
