package docker

import (
	"context"
	"encoding/json"
	"fmt"
	"log/slog"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/cespare/xxhash/v2"
	"github.com/redis/go-redis/v9"

	"github.com/weftsync/weft/cluster"
	"github.com/weftsync/weft/integration/docker/faults"
	"github.com/weftsync/weft/internal/testutil/poll"
	"github.com/weftsync/weft/room"
	"github.com/weftsync/weft/room/protocol"
)

// nodes is an in-process cluster that shares a Redis. Its sockets are fakes, so that every frame
// can be inspected.
type nodes struct {
	testing.TB
	url    string
	db     *redis.Client
	prefix string
	gossip []string
}

// newNodes returns an empty cluster with its own key prefix in r.
func newNodes(t testing.TB, r *redisServer) *nodes {
	t.Helper()
	prefix := strings.NewReplacer("/", "-", "#", "-").Replace(t.Name()) + ":"
	return &nodes{TB: t, url: r.URL(), db: r.Client(), prefix: prefix}
}

// key returns a key name with the prefix.
func (c *nodes) key(format string, args ...any) string {
	return c.prefix + fmt.Sprintf(format, args...)
}

// join starts a node, which leaves when the test ends if it has not left before.
func (c *nodes) join(name string, change func(*cluster.Config)) *cluster.Node {
	c.Helper()
	options, err := cluster.ParseRedisURL(c.url)
	if err != nil {
		c.Fatal(err)
	}
	listen := fmt.Sprintf("%s:%d", loopback, freePort(c))
	config := cluster.Config{
		Redis: options, Prefix: c.prefix, NodeName: name, GossipListen: listen, PeerListen: loopback + ":0", Join: append([]string(nil), c.gossip...),
		SaveInterval: 200 * time.Millisecond, LeaseTTL: time.Second, AuthorizeTimeout: 5 * time.Second,
		Logger: slog.New(slog.NewTextHandler(testLog{c.TB}, nil)),
	}
	if change != nil {
		change(&config)
	}
	ctx, cancel := context.WithTimeout(c.Context(), waitTimeout)
	defer cancel()
	n, err := cluster.Join(ctx, config)
	if err != nil {
		c.Fatal(err)
	}
	c.gossip = append(c.gossip, listen)
	c.Cleanup(func() { _ = c.leave(n) })
	return n
}

func (c *nodes) leave(n *cluster.Node) error {
	ctx, cancel := context.WithTimeout(context.Background(), waitTimeout)
	defer cancel()
	return n.Leave(ctx, protocol.CloseRestart)
}

// settle waits until every node owns a partition, every partition has an owner, and there has been
// no handover for a while.
func (c *nodes) settle(list ...*cluster.Node) {
	c.Helper()
	var before string
	since := time.Now()
	poll.Until(c, "the nodes to share the partitions", func() bool {
		sum, none, now := 0, false, ""
		for _, n := range list {
			owned := n.Stats().OwnedPartitions
			sum, none = sum+owned, none || owned == 0
			now += fmt.Sprint(owned, " ")
		}
		if now != before {
			before, since = now, time.Now()
		}
		return sum == 271 && !none && time.Since(since) > time.Second
	})
}

// partitionOf returns a room's partition, as the cluster computes it.
func partitionOf(roomID string) int { return int(xxhash.Sum64String(roomID) % 271) }

// roomOf finds a room that a node owns.
func (c *nodes) roomOf(n *cluster.Node, like string) string {
	c.Helper()
	incarnation := n.Stats().Node
	for i := range 10_000 {
		id := fmt.Sprintf("%s-%d", like, i)
		if owner, err := c.db.HGet(c.Context(), c.key("{p%d}:own", partitionOf(id)), "owner").Result(); err == nil && owner == incarnation {
			return id
		}
	}
	c.Fatalf("node %s owns nothing", incarnation)
	return ""
}

// testLog writes to a test's log, as long as it runs.
type testLog struct{ t testing.TB }

func (l testLog) Write(b []byte) (int, error) {
	if l.t.Context().Err() == nil {
		l.t.Log(strings.TrimSpace(string(b)))
	}
	return len(b), nil
}

// testClient is a client whose socket records every frame.
type testClient struct {
	testing.TB
	session room.Session

	mu     sync.Mutex
	frames []string
	closed *protocol.Close
	onSend func() // called without the lock
}

func (p *testClient) Send(f protocol.Frame) {
	p.mu.Lock()
	p.frames = append(p.frames, string(f.Text()))
	on := p.onSend
	p.mu.Unlock()
	if on != nil {
		on()
	}
}

func (p *testClient) Close(c protocol.Close) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.closed == nil {
		p.closed = &c
	}
}

// visit connects a client that may write.
func (c *nodes) visit(n *cluster.Node, roomID, client string) *testClient {
	c.Helper()
	return c.visitAs(n, roomID, room.ConnectOptions{Client: client, Grant: room.Grant{Permission: room.ReadWrite}})
}

// enter is like visit, and also waits until the client has received the room.
func (c *nodes) enter(n *cluster.Node, roomID, client string) *testClient {
	c.Helper()
	p := c.visit(n, roomID, client)
	p.enter(0)
	return p
}

// tryToVisit is like visit but returns the error.
func (c *nodes) tryToVisit(n *cluster.Node, roomID, client string) (*testClient, error) {
	p := &testClient{TB: c.TB}
	s, err := n.Connect(c.Context(), roomID, room.ConnectOptions{Client: client, Socket: p, Grant: room.Grant{Permission: room.ReadWrite}})
	p.session = s
	return p, err
}

func (c *nodes) visitAs(n *cluster.Node, roomID string, o room.ConnectOptions) *testClient {
	c.Helper()
	p := &testClient{TB: c.TB}
	o.Socket = p
	s, err := n.Connect(c.Context(), roomID, o)
	if err != nil {
		c.Fatal(err)
	}
	p.session = s
	return p
}

// count returns the number of frames that contain text.
func (p *testClient) count(text string) (n int) {
	p.mu.Lock()
	defer p.mu.Unlock()
	for _, f := range p.frames {
		if strings.Contains(f, text) {
			n++
		}
	}
	return n
}

// all returns the frames received so far.
func (p *testClient) all() []string {
	p.mu.Lock()
	defer p.mu.Unlock()
	return append([]string(nil), p.frames...)
}

// forget drops the frames so far.
func (p *testClient) forget() {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.frames = nil
}

// why returns the socket's close status, or nil if it is open.
func (p *testClient) why() *protocol.Close {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.closed
}

// gets waits for a frame that contains text.
func (p *testClient) gets(text string) {
	p.Helper()
	p.await("a frame with "+text, func() bool { return p.count(text) > 0 })
}

// ackOf waits for the ack of a message, and returns its timestamp.
func (p *testClient) ackOf(id string) (timestamp int64) {
	p.Helper()
	ack := fmt.Sprintf(`{"type":"ack","messageId":%q,"timestamp":`, id)
	p.gets(ack)
	for _, f := range p.all() {
		if rest, ok := strings.CutPrefix(f, ack); ok {
			_, _ = fmt.Sscan(strings.TrimSuffix(rest, "}"), &timestamp) // 0 fails the caller's comparison
		}
	}
	return timestamp
}

// await is poll.Until with the socket's frames in its error.
func (p *testClient) await(what string, holds func() bool) {
	p.Helper()
	ctx, cancel := context.WithTimeout(context.Background(), waitTimeout)
	defer cancel()
	if poll.Wait(ctx, holds) != nil {
		p.Fatalf("waited %v for %s; closed: %v; there are %.2000q", waitTimeout, what, p.why(), p.all())
	}
}

// isClosed waits until the socket is closed with a code.
func (p *testClient) isClosed(code uint16) {
	p.Helper()
	p.await("a close", func() bool { return p.why() != nil })
	if c := p.why(); c.Code != code {
		p.Fatalf("closed with %d %q, want %d", c.Code, c.Reason, code)
	}
}

// isOpen fails if the socket was closed.
func (p *testClient) isOpen() {
	p.Helper()
	if c := p.why(); c != nil {
		p.Fatalf("closed with %d %q", c.Code, c.Reason)
	}
}

// enter sends the first frame of a connection and waits for the answer.
func (p *testClient) enter(since int64) {
	p.Helper()
	p.say(fmt.Sprintf(`{"type":"reconnect","protocolVersion":2,"lastTimestamp":%d}`, since))
	p.gets(`"type":"synced"`)
}

func (p *testClient) say(text string) { p.session.Receive([]byte(text)) }

// draw sends an edit that creates a key; its messageId is the key.
func (p *testClient) draw(key string) {
	p.say(fmt.Sprintf(`{"type":"patch","messageId":%q,"documentPatches":[{%q:{"_exists":true}}]}`, key, key))
}

// drawn sends an edit and waits for its ack.
func (p *testClient) drawn(key string) {
	p.Helper()
	p.draw(key)
	p.gets(fmt.Sprintf(`"ack","messageId":%q`, key))
}

// point sends the client's cursor position as presence.
func (p *testClient) point(value string) {
	info, err := p.session.Info()
	if err != nil {
		p.Fatal(err)
	}
	p.say(fmt.Sprintf(`{"type":"patch","messageId":%q,"ephemeralPatches":[{"%s/cursor":{"_exists":true,"at":%q}}]}`, value, info.Client, value))
}

// document joins a room and returns its document by key.
func (c *nodes) document(n *cluster.Node, roomID string) map[string]json.RawMessage {
	c.Helper()
	reader := c.visitAs(n, roomID, room.ConnectOptions{Client: "reader", Grant: room.Grant{Permission: room.ReadOnly}})
	defer reader.session.Leave()
	reader.enter(0)
	keys := map[string]json.RawMessage{}
	for _, f := range reader.all() {
		var m struct {
			DocumentPatches []map[string]json.RawMessage
		}
		if err := json.Unmarshal([]byte(f), &m); err != nil {
			c.Fatalf("%v: %.300s", err, f)
		}
		for _, patch := range m.DocumentPatches {
			for key, value := range patch {
				keys[key] = value
			}
		}
	}
	return keys
}

// runOnSharedRedis runs subtests in parallel, each with a cluster of its own in the same Redis.
func runOnSharedRedis(t *testing.T, tests map[string]func(*nodes)) {
	server := startRedis(t)
	for name, test := range tests {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			test(newNodes(t, server))
		})
	}
}

func startProxy(t testing.TB, to *redisServer) *faults.RedisProxy {
	t.Helper()
	proxy, err := faults.NewRedisProxy(to.addr(redisPort))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(proxy.Close)
	return proxy
}
