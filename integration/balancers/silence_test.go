package balancers

import (
	"context"
	"fmt"
	"io"
	"net/http"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/weftsync/weft/integration/local"
	"github.com/weftsync/weft/internal/testutil/poll"
	"github.com/weftsync/weft/internal/testutil/program"
	"github.com/weftsync/weft/internal/wire"
	"github.com/weftsync/weft/internal/wire/canvas"
)

// The files' timeouts of a minute, and Weft's ping interval, are shortened here.
const (
	readTimeout   = "6s"
	pingInterval  = "1s"
	beyondTimeout = 8 * time.Second
)

// A balancer leaves a node's sockets open while the node lives, whatever its health check says. If the balancer can,
// it closes them when the node hangs.
func TestOnlySilenceClosesSockets(t *testing.T) {
	t.Parallel()
	for name := range commands {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			cluster := startCluster(t, "--ping-interval", pingInterval, "--drain-rate", "2")
			b := startBalancer(t, name, addressesOf(cluster.Nodes), append(adminPorts(cluster.Nodes), " 60s", " "+readTimeout)...)
			sockets := openSockets(t, b.addr, "first")
			reopen := func(prefix string) *socketGroup {
				sockets.leave()
				for _, n := range cluster.Nodes {
					poll.Within(t, waitTimeout, "the sockets to leave "+n.Name, func() bool { return connections(t, n) == 0 })
				}
				return openSockets(t, b.addr, prefix)
			}
			node, _ := busiest(t, cluster.Nodes)

			if name == "caddy" {
				if out, err := b.command(t, "caddy", "reload", "--force", "--config", "Caddyfile").CombinedOutput(); err != nil {
					t.Fatalf("%v: %s", err, out)
				}
			}
			ask(t, http.MethodPost, "http://"+node.Admin+"/v1/nodes/"+node.Name+"/cordon", whole([]byte("{}")))
			ask(t, http.MethodPut, "http://"+b.addr+"/?roomId=photos&clientId=page&file=slow", func() io.Reader {
				return &slowBody{left: int(beyondTimeout / pause)}
			})
			sockets.expectOpen(t, "after a cordon")

			// Without Redis, every node answers its health check with 503, and acknowledges nothing.
			signal(t, &cluster.Redis.Program, syscall.SIGSTOP)
			time.Sleep(beyondTimeout)
			sockets.expectOpen(t, "without Redis")
			signal(t, &cluster.Redis.Program, syscall.SIGCONT)
			ask(t, http.MethodPost, "http://"+node.Admin+"/v1/nodes/"+node.Name+"/uncordon", whole([]byte("{}")))

			// Only Weft closes with a code, so each socket that has one has waited for its turn in the drain.
			sockets = reopen("second")
			node, count := busiest(t, cluster.Nodes)
			node.Stop()
			poll.Within(t, waitTimeout, "the drained sockets to close", func() bool { return sockets.closed() >= count })
			if drained := sockets.drained.Load(); drained != count {
				t.Fatalf("Weft has closed %d of the node's %d sockets, and the balancer %d", drained, count, sockets.cut.Load())
			}

			if name == "nginx" || name == "traefik" {
				return // the file says that this needs a supervisor
			}
			start(t, node)
			sockets = reopen("third")
			node, count = busiest(t, cluster.Nodes)
			defer node.Kill()
			signal(t, &node.Program, syscall.SIGSTOP)
			poll.Within(t, waitTimeout, "the sockets of the hung node to close", func() bool { return sockets.cut.Load() >= count })
		})
	}
}

func signal(t *testing.T, p *local.Program, s syscall.Signal) {
	t.Helper()
	if err := p.Signal(s); err != nil {
		t.Fatal(err)
	}
}

func connections(t *testing.T, n *local.Node) int64 {
	t.Helper()
	count, err := program.Metric(t.Context(), n.Admin, "weft_connections")
	if err != nil {
		t.Fatal(err)
	}
	return int64(count)
}

// busiest returns the node with the most sockets, and their number.
func busiest(t *testing.T, nodes []*local.Node) (node *local.Node, count int64) {
	t.Helper()
	for _, n := range nodes {
		if has := connections(t, n); has > count {
			node, count = n, has
		}
	}
	if node == nil {
		t.Fatal("no node has a socket")
	}
	return node, count
}

// slowBody is an upload on a slow line: each of its parts follows a pause.
type slowBody struct{ left int }

func (b *slowBody) Read(p []byte) (int, error) {
	if b.left == 0 {
		return 0, io.EOF
	}
	b.left--
	time.Sleep(pause)
	return copy(p, strings.Repeat("x", 16<<10)), nil
}

// socketGroup counts how its sockets have ended. They do not reconnect.
type socketGroup struct {
	drained atomic.Int64 // closed by a node that stops
	cut     atomic.Int64 // closed in any other way
	leave   func()       // closes all, and waits for their goroutines
}

// openSockets opens a socket in each of 16 rooms. Every other one keeps sending edits, without waiting for their acks.
func openSockets(t *testing.T, addr, prefix string) *socketGroup {
	t.Helper()
	ctx, cancel := context.WithCancel(t.Context())
	var running sync.WaitGroup
	s := &socketGroup{leave: func() {
		cancel()
		running.Wait()
	}}
	t.Cleanup(s.leave)
	for n := range 16 {
		var conn *canvas.Conn
		poll.Within(t, waitTimeout, "a socket to open", func() bool {
			var err error
			conn, err = canvas.Dial(ctx, canvas.URL("ws://"+addr+"/", fmt.Sprint(prefix, "-", n), "page", token))
			return err == nil
		})
		running.Go(func() { s.read(ctx, conn) })
		if n%2 == 0 {
			running.Go(func() { keepEditing(ctx, conn) })
		}
	}
	return s
}

func (s *socketGroup) read(ctx context.Context, conn *canvas.Conn) {
	defer conn.CloseNow()
	var err error
	for err == nil {
		_, _, err = conn.Read(ctx)
	}
	if canvas.EndOf(err).Code == int(wire.CodeRestart) {
		s.drained.Add(1)
	} else {
		s.cut.Add(1)
	}
}

func keepEditing(ctx context.Context, conn *canvas.Conn) {
	for n := 0; ; n++ {
		if conn.Send(ctx, canvas.Patch(fmt.Sprint("m", n), fmt.Sprintf(`[{"note/Note":{"_exists":true,"x":%d}}]`, n))) != nil {
			return
		}
		rest(ctx)
	}
}

func (s *socketGroup) closed() int64 { return s.drained.Load() + s.cut.Load() }

func (s *socketGroup) expectOpen(t *testing.T, when string) {
	t.Helper()
	if s.closed() > 0 {
		t.Errorf("%s, Weft has closed %d sockets, and the balancer %d", when, s.drained.Load(), s.cut.Load())
	}
}
