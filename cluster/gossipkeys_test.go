package cluster

import (
	"strings"
	"testing"

	"github.com/weftsync/weft/cluster/internal/clustertest"
	"github.com/weftsync/weft/cluster/internal/gossip"
)

func TestInvalidGossipKeys(t *testing.T) {
	ring, err := gossip.Keyring([]string{clustertest.GossipKey(1)})
	if err != nil {
		t.Fatal(err)
	}
	n := &Node{config: Config{keyring: ring}}
	for want, keys := range map[string][]string{
		"is not base64":          {clustertest.GossipKey(2), "c2VjcmV0LWtleQ!"},
		"16, 24 or 32 bytes":     {"QUJD"},
		"decode to 16, 24 or 32": {clustertest.GossipKey(2), ""},
		"restart of all":         nil,
	} {
		if err := n.SetGossipKeys(keys); err == nil || !strings.Contains(err.Error(), want) || strings.Contains(err.Error(), "c2Vj") {
			t.Errorf("%q: %v", want, err)
		}
	}
	if keys := n.config.keyring.GetKeys(); len(keys) != 1 || keys[0][0] != 1 {
		t.Errorf("the keys are %x", keys)
	}
	if err := (&Node{}).SetGossipKeys([]string{clustertest.GossipKey(1)}); err == nil {
		t.Error("an unencrypted gossip accepted a key")
	}
	if err := (&Node{}).SetGossipKeys(nil); err != nil {
		t.Error(err)
	}
}
