package docker

import (
	"context"
	"fmt"
	"net/http"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/weftsync/weft/integration/docker/faults"
	"github.com/weftsync/weft/internal/testutil/poll"
	"github.com/weftsync/weft/internal/wire/canvas"
)

// These tests cover how a cluster node shuts down, and what it reports while Redis is down.

// drainLimit is how soon a node must exit after SIGTERM.
const drainLimit = 10 * time.Second

// member is a cluster node running on the host.
type member struct {
	*process
	name, url string
}

// startMembers starts nodes that share a Redis, and waits until each owns its share. flags apply to
// all nodes.
func startMembers(t testing.TB, r *redisServer, n int, flags ...string) []*member {
	t.Helper()
	var gossip []string
	for range n {
		gossip = append(gossip, fmt.Sprintf("%s:%d", loopback, freePort(t)))
	}
	var all []*member
	for i, address := range gossip {
		public := fmt.Sprintf("%s:%d", loopback, freePort(t))
		m := &member{name: fmt.Sprintf("node-%d", i+1), url: "ws://" + public + "/"}
		m.process = runWeft(t, r.URL(), append([]string{
			"--listen", public, "--gossip-listen", address, "--join", strings.Join(gossip, ","), "--node-name", m.name,
		}, flags...)...)
		all = append(all, m)
		t.Cleanup(func() {
			if t.Failed() {
				m.Kill()
				t.Logf("log of %s:\n%s", m.name, m.Log)
			}
		})
	}
	for _, m := range all {
		m.awaitReady(t)
	}
	poll.Until(t, "every node to own its part", func() bool {
		owned, sum := owners(t, r), 0
		for _, m := range all {
			if owned[m.name] < faults.Partitions/(2*n) {
				return false
			}
			sum += owned[m.name]
		}
		return sum == faults.Partitions // a claim still in flight would be counted later
	})
	return all
}

// owners counts each node's partitions, excluding released ones.
func owners(t testing.TB, r *redisServer) map[string]int {
	t.Helper()
	var answers [faults.Partitions]*redis.SliceCmd
	_, err := r.Client().Pipelined(t.Context(), func(p redis.Pipeliner) error {
		for i := range answers {
			answers[i] = p.HMGet(t.Context(), fmt.Sprintf("weft:{p%d}:own", i), "owner", "released")
		}
		return nil
	})
	if err != nil {
		t.Fatal(err)
	}
	owned := map[string]int{}
	for _, answer := range answers {
		owner, _ := answer.Val()[0].(string)
		if released := answer.Val()[1] == "1"; owner != "" && !released {
			owned[faults.NodeOf(owner)]++
		}
	}
	return owned
}

// signalled sends SIGTERM.
func (m *member) signalled(t testing.TB) (when time.Time) {
	t.Helper()
	if err := m.Signal(syscall.SIGTERM); err != nil {
		t.Fatal(err)
	}
	return time.Now()
}

// expectCleanExit checks that a signaled node exits promptly and cleanly.
func (m *member) expectCleanExit(t testing.TB, signaled time.Time) {
	t.Helper()
	if code, _ := m.end(t); code != 0 {
		t.Errorf("%s ended with %d", m.name, code)
	}
	expectWithin(t, "the shutdown of "+m.name, time.Since(signaled), drainLimit)
}

// ready returns a node's readiness. It also checks liveness, which must always pass.
func (m *member) ready(t testing.TB) (code int, text string) {
	t.Helper()
	if code, _, err := get("http://" + m.admin + "/livez"); err != nil || code != http.StatusOK {
		t.Errorf("/livez of %s: %d, %v", m.name, code, err)
	}
	code, text, err := get("http://" + m.admin + "/readyz")
	if err != nil {
		t.Errorf("/readyz of %s: %v", m.name, err)
	}
	return code, text
}

// observer is a client that records what it receives.
type observer struct {
	name  string
	conn  *canvas.Conn
	ended chan struct{} // closed with the socket
	end   canvas.End    // valid once ended is closed

	mu       sync.Mutex
	received strings.Builder
}

func listenTo(t testing.TB, m *member, room, client string) *observer {
	t.Helper()
	e := &observer{name: client + " at " + m.name, conn: dial(t, m.url, room, client), ended: make(chan struct{})}
	go func() {
		defer close(e.ended)
		for {
			_, text, err := e.conn.Read(context.Background()) // unblocked by test cleanup
			if err != nil {
				e.end = canvas.EndOf(err)
				return
			}
			e.mu.Lock()
			e.received.Write(text)
			e.mu.Unlock()
		}
	}()
	e.receives(t, "clientCount")
	return e
}

func (e *observer) has(text string) bool {
	e.mu.Lock()
	defer e.mu.Unlock()
	return strings.Contains(e.received.String(), text)
}

func (e *observer) receives(t testing.TB, text string) {
	t.Helper()
	poll.Until(t, fmt.Sprintf("%s to hear %s", e.name, text), func() bool { return e.has(text) })
}

func ackOf(id string) string { return fmt.Sprintf(`{"type":"ack","messageId":%q`, id) }

func (e *observer) says(t testing.TB, id string) {
	t.Helper()
	if err := e.conn.Send(t.Context(), canvas.Patch(id, signed(id))); err != nil {
		t.Fatalf("%s: %v", e.name, err)
	}
}

func (e *observer) expectRestartClose(t testing.TB) {
	t.Helper()
	select {
	case <-e.ended:
		if e.end.Code != 1012 {
			t.Errorf("%s was %v, want 1012", e.name, e.end)
		}
	case <-time.After(waitTimeout):
		t.Fatalf("%s is still open", e.name)
	}
}

// observeAll connects one client per node to each of several rooms.
func observeAll(t testing.TB, nodes []*member) map[*member][]*observer {
	t.Helper()
	const rooms = 12
	observers := map[*member][]*observer{}
	for i := range rooms {
		for _, m := range nodes {
			e := listenTo(t, m, fmt.Sprintf("room-%d", i), "c-"+m.name)
			e.says(t, fmt.Sprintf("before-%d-%s", i, m.name))
			e.receives(t, ackOf(fmt.Sprintf("before-%d-%s", i, m.name)))
			observers[m] = append(observers[m], e)
		}
	}
	return observers
}

func TestNodesShutDownGracefully(t *testing.T) {
	t.Parallel()
	r := startRedis(t)
	nodes := startMembers(t, r, 3)
	observers := observeAll(t, nodes)

	for i, m := range nodes {
		rest := nodes[i+1:]
		signaled := m.signalled(t)
		for n, e := range observers[m] {
			e.expectRestartClose(t)
			if n == 0 && len(rest) > 0 {
				if left := owners(t, r)[m.name]; left > 0 {
					t.Errorf("%s closes sockets while it owns %d partitions", m.name, left)
				}
			}
		}
		m.expectCleanExit(t, signaled)
		for _, other := range rest {
			for n, e := range observers[other] {
				id := fmt.Sprintf("after-%d-%d-%s", i, n, other.name)
				e.says(t, id)
				e.receives(t, ackOf(id))
			}
		}
	}
	again := startMembers(t, r, 1)[0]
	for i := range 12 {
		e := listenTo(t, again, fmt.Sprintf("room-%d", i), "late")
		if !e.has(`{"type":"clientCount","count":1}`) {
			t.Errorf("room %d: the first client after shutdown received %s", i, e.received.String())
		}
		if err := e.conn.Send(t.Context(), canvas.Hello); err != nil {
			t.Fatal(err)
		}
		e.receives(t, `"type":"synced"`)
		if last := fmt.Sprintf("after-1-%d-node-3", i); !e.has(last) {
			t.Errorf("room %d does not hold its last patch, %s: %s", i, last, e.received.String())
		}
	}
}

func TestSimultaneousShutdownsAreGraceful(t *testing.T) {
	t.Parallel()
	r := startRedis(t)
	nodes := startMembers(t, r, 3)
	observers := observeAll(t, nodes)
	var signaled time.Time
	for _, m := range nodes {
		signaled = m.signalled(t)
	}
	for _, m := range nodes {
		for _, e := range observers[m] {
			e.expectRestartClose(t)
		}
		m.expectCleanExit(t, signaled)
	}
	again := startMembers(t, r, 1)[0]
	for i := range 12 {
		e := listenTo(t, again, fmt.Sprintf("room-%d", i), "late")
		poll.Until(t, "the stopped nodes' sessions to be removed", func() bool {
			return e.has(`{"type":"clientCount","count":1}`)
		})
	}
}

func TestNodeWithoutRedis(t *testing.T) {
	t.Parallel()
	for _, away := range []struct {
		name      string
		how, back func(r *redisServer)
	}{
		{"silent", func(r *redisServer) { r.Pause(t) }, func(r *redisServer) { r.Unpause(t) }},
		{"gone", func(r *redisServer) { r.Kill(t) }, func(r *redisServer) { r.Restart(t) }},
	} {
		t.Run(away.name, func(t *testing.T) {
			t.Parallel()
			r := startRedis(t, "--appendfsync", "always")
			m := startMembers(t, r, 1, "--drain-timeout", "5s")[0] // it waits for Redis that long
			e := listenTo(t, m, "r", "c")
			e.says(t, "before")
			e.receives(t, ackOf("before"))

			away.how(r)
			e.says(t, "during")
			poll.Until(t, "the node to be not ready", func() bool {
				code, text := m.ready(t)
				return code == http.StatusServiceUnavailable && strings.Contains(text, "Redis")
			})
			if e.has(ackOf("during")) {
				t.Error("an edit was acknowledged before it reached Redis")
			}
			away.back(r)
			e.receives(t, ackOf("during"))
			m.awaitReady(t)
			select {
			case <-e.ended:
				t.Errorf("the socket was %v", e.end)
			default:
			}

			// Without Redis nothing can be handed over. The node exits anyway and reports it.
			away.how(r)
			signaled := m.signalled(t)
			e.expectRestartClose(t)
			code, output := m.end(t)
			expectWithin(t, "the shutdown", time.Since(signaled), drainLimit)
			if code != 1 {
				t.Errorf("status %d, want 1", code)
			}
			if !strings.Contains(output, "the other nodes will") {
				t.Errorf("the log does not report the unfinished work:\n%s", output)
			}
			away.back(r)
			next := startMembers(t, r, 1)[0]
			finds(t, dial(t, next.url, "r", "c"), "during")
		})
	}
}

func TestThirdSignalExitsImmediately(t *testing.T) {
	t.Parallel()
	r := startRedis(t)
	m := startMembers(t, r, 1)[0]
	e := listenTo(t, m, "r", "c")
	r.Pause(t) // so that there is something to wait for
	signaled := time.Now()
	m.signalled(t)
	e.expectRestartClose(t)
	select {
	case <-m.Exited():
		t.Fatalf("the node has ended although Redis is silent: this test proves nothing\n%s", m.Log)
	default:
	}
	poll.Until(t, "the node to end", func() bool {
		_ = m.Signal(syscall.SIGTERM) // it may have exited
		select {
		case <-m.Exited():
			return true
		default:
			return false
		}
	})
	code, _ := m.end(t)
	if took := time.Since(signaled); code != 128+int(syscall.SIGTERM) || took < time.Second {
		t.Errorf("status %d after %v, want 143, with duplicates of the first signal ignored", code, took)
	}
	r.Unpause(t)
}

// Redis stalls during a shutdown, until a command has failed.
func TestGracefulShutdownWhileRedisStalls(t *testing.T) {
	t.Parallel()
	r := startRedis(t)
	m := startMembers(t, r, 1, "--lease-ttl", "10s")[0]
	e := listenTo(t, m, "r", "c")
	r.Pause(t)
	signaled := m.signalled(t)
	e.expectRestartClose(t)
	poll.Until(t, "a command to fail", func() bool { return strings.Contains(m.Log.String(), "Redis error") })
	r.Unpause(t)
	m.expectCleanExit(t, signaled)
	if owned := owners(t, r); len(owned) > 0 {
		t.Errorf("still owned: %v", owned)
	}
}
