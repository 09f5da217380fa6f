package cluster

import (
	"context"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/weftsync/weft/cluster/internal/clustertest"
	"github.com/weftsync/weft/internal/testutil/poll"
	"github.com/weftsync/weft/internal/wire"
	"github.com/weftsync/weft/room"
)

// A node with low limits takes over from one with high ones that has checkpointed
// nothing.
func TestTakeoverWithDifferentLimits(t *testing.T) {
	t.Parallel()
	options := &redis.UniversalOptions{Addrs: []string{clustertest.StartRealRedis(t)}}
	join := func(name string, limits room.Limits, others ...string) *Node {
		n, err := Join(t.Context(), Config{
			Redis: options, NodeName: name, GossipListen: "127.0.0.1:0", PeerListen: "127.0.0.1:0", Join: others,
			SaveInterval: time.Hour, Limits: limits,
		})
		if err != nil {
			t.Fatal(err)
		}
		return n
	}
	generous := join("generous", room.Limits{})
	w := connectAs(t, generous, "r", "alice", room.ReadWrite)
	long := strings.Repeat("x", 1000)
	for n := range 10 {
		w.session.Receive(fmt.Appendf(nil, `{"type":"patch","messageId":"m%d","documentPatches":[{"k%d":{"_exists":true,"x":%q}}]}`, n, n, long))
	}
	last := w.ackOf("m9")

	strict := join("strict", room.Limits{MaxDocumentBytes: 5000}, generous.current.Load().gossip.Address().String())
	t.Cleanup(func() {
		if err := strict.Leave(context.Background(), wire.CloseRestart); err != nil {
			t.Error(err)
		}
	})
	generous.cancel() // it crashes
	generous.tasks.Wait()
	generous.current.Load().abandon()
	if err := generous.clients.Close(); err != nil {
		t.Error(err)
	}

	w = connectAs(t, strict, "r", "bob", room.ReadWrite)
	w.session.Receive([]byte(`{"type":"reconnect","lastTimestamp":0,"protocolVersion":2}`))
	w.awaitFrame(fmt.Sprintf(`"synced","timestamp":%d}`, last))
	for n := range 10 {
		w.awaitFrame(fmt.Sprintf(`"k%d":`, n))
	}
	// New edits are subject to the node's own limits.
	w.session.Receive([]byte(`{"type":"patch","messageId":"m","documentPatches":[{"k":{"_exists":true}}]}`))
	poll.Until(t, "the socket to close", func() bool { return w.closeReason() != nil })
	if c := w.closeReason(); c.Code != wire.CodePolicy || !strings.HasPrefix(c.Reason, "document is full: it may have 5000 bytes") {
		t.Errorf("closed with %v", c)
	}
}

// discardSocket is a socket that discards everything.
type discardSocket struct{}

func (discardSocket) Send(wire.Frame)  {}
func (discardSocket) Close(wire.Close) {}
