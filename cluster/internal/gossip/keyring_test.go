package gossip

import (
	"bytes"
	"slices"
	"testing"

	"github.com/hashicorp/memberlist"

	"github.com/weftsync/weft/cluster/internal/clustertest"
	"github.com/weftsync/weft/internal/driver"
)

// Nodes keep communicating through every step of a key rotation.
func TestGossipKeysAreReplaced(t *testing.T) {
	clustertest.NoLeaks(t)
	a, b := keyring(t, clustertest.GossipKey(1)), keyring(t, clustertest.GossipKey(1))
	first := gossipNode(t, Config{Incarnation: "a.1", Keyring: a})
	second := gossipNode(t, Config{Incarnation: "b.1", Keyring: b, Join: []string{first.Address().String()}})
	awaitMembers(t, first, "a.1 joining", "b.1 joining")
	for _, keys := range [][]string{{clustertest.GossipKey(1), clustertest.GossipKey(2)}, {clustertest.GossipKey(2), clustertest.GossipKey(1)}, {clustertest.GossipKey(2)}, {clustertest.GossipKey(2), clustertest.GossipKey(3), clustertest.GossipKey(4)}, {clustertest.GossipKey(3)}} {
		want, err := ParseKeys(keys)
		if err != nil {
			t.Fatal(err)
		}
		for _, ring := range []*memberlist.Keyring{a, b} {
			if err := ReplaceKeys(ring, want); err != nil {
				t.Fatal(err)
			}
			// This node has the current step's keys; the other may still have the previous ones.
			shown, state := driver.NodeActive, Ready
			if ring == b {
				shown, state = driver.NodeCordoned, Draining
			}
			if err := first.AnnounceState(shown); err != nil {
				t.Fatal(err)
			}
			awaitMembers(t, second, "a.1 "+string(state), "b.1 joining")
		}
		if got := a.GetKeys(); !slices.EqualFunc(got, want, bytes.Equal) {
			t.Fatalf("the keys are %x, want %x", got, want)
		}
	}
	third := gossipNode(t, Config{Incarnation: "c.1", Keyring: keyring(t, clustertest.GossipKey(1)), Join: []string{first.Address().String()}})
	awaitMembers(t, third, "c.1 joining")
}
