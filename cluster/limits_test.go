package cluster

import (
	"context"
	"fmt"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/weftsync/weft/cluster/internal/clustertest"
	"github.com/weftsync/weft/room"
	"github.com/weftsync/weft/room/protocol"
)

// A node with low limits takes over from one with high ones that has checkpointed
// nothing.
func TestTakeoverWithDifferentLimits(t *testing.T) {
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
	connect := func(n *Node, client string) (*recorder, room.Session) {
		s := &recorder{}
		session, err := n.Connect(t.Context(), "r", room.ConnectOptions{Socket: s, Client: client, Grant: writer})
		if err != nil {
			t.Fatal(err)
		}
		return s, session
	}
	generous := join("generous", room.Limits{})
	socket, session := connect(generous, "alice")
	long := strings.Repeat("x", 1000)
	for n := range 10 {
		session.Receive(fmt.Appendf(nil, `{"type":"patch","messageId":"m%d","documentPatches":[{"k%d":{"_exists":true,"x":%q}}]}`, n, n, long))
	}
	socket.want(t, `"messageId":"m9"`)

	strict := join("strict", room.Limits{MaxDocumentBytes: 5000}, generous.life.Load().gossip.Address().String())
	t.Cleanup(func() {
		if err := strict.Leave(context.Background(), protocol.CloseRestart); err != nil {
			t.Error(err)
		}
	})
	generous.cancel() // it crashes
	generous.tasks.Wait()
	generous.life.Load().abandon()
	if err := generous.clients.Close(); err != nil {
		t.Error(err)
	}

	socket, session = connect(strict, "bob")
	session.Receive([]byte(`{"type":"reconnect","lastTimestamp":0,"protocolVersion":2}`))
	socket.want(t, `"synced","timestamp":10}`)
	for n := range 10 {
		socket.want(t, fmt.Sprintf(`"k%d":`, n))
	}
	// New edits are subject to the node's own limits.
	session.Receive([]byte(`{"type":"patch","messageId":"m","documentPatches":[{"k":{"_exists":true}}]}`))
	socket.want(t, "closed 1008 document is full: it may have 5000 bytes")
}

// recorder is a socket that records what it receives.
type recorder struct {
	mu     sync.Mutex
	frames []string
}

func (r *recorder) Send(f protocol.Frame) { r.add(string(f.Text())) }
func (r *recorder) Close(c protocol.Close) {
	r.add(fmt.Sprint("closed ", c.Code, " ", c.Reason))
}

func (r *recorder) add(text string) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.frames = append(r.frames, text)
}

// want waits until the socket has received text that contains part.
func (r *recorder) want(t *testing.T, part string) {
	t.Helper()
	for deadline := time.Now().Add(30 * time.Second); ; time.Sleep(5 * time.Millisecond) {
		r.mu.Lock()
		got := strings.Join(r.frames, "\n")
		r.mu.Unlock()
		if strings.Contains(got, part) {
			return
		}
		if time.Now().After(deadline) {
			t.Fatalf("the socket does not get %s but\n%s", part, got)
		}
	}
}

// discardSocket is a socket that discards everything.
type discardSocket struct{}

func (discardSocket) Send(protocol.Frame)  {}
func (discardSocket) Close(protocol.Close) {}

var writer = room.Grant{Permission: room.ReadWrite}
