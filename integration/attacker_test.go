package integration

import (
	"context"
	"errors"
	"fmt"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/weftsync/weft/integration/local"
	"github.com/weftsync/weft/internal/testutil/poll"
	"github.com/weftsync/weft/internal/wire/canvas"
)

// attacked is the room that most attacks use.
const attacked = "attacked"

// attacker opens sockets to the servers under test and times their answers. Only dial and ask may be
// called concurrently.
type attacker struct {
	*nodes
	t     *testing.T
	redis *redis.Client // nil without a cluster

	mu      sync.Mutex
	slowest time.Duration // longest wait for the answer to a message of at most 1 MB
}

// startCluster starts Redis and two nodes.
func (a *attacker) startCluster(args ...string) {
	t := a.t
	t.Helper()
	local.Need(t, "redis-server")
	c, err := local.Start(t.Context(), local.Config{
		Weft: need(t, weftBinary), Dir: t.TempDir(), Nodes: 2, Args: append(args, "--auth-jwt-secret", secret),
	})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		for _, p := range c.Programs() {
			p.Kill()
		}
	})
	a.nodes, a.redis = &nodes{}, redis.NewClient(&redis.Options{Addr: c.Redis.Addr})
	t.Cleanup(func() { a.redis.Close() })
	for _, node := range c.Nodes {
		a.all = append(a.all, &server{Process: node.Process, addr: node.Addr, admin: "http://" + node.Admin})
	}
	poll.Until(t, "both nodes to own partitions", func() bool {
		const owned = "weft_cluster_owned_partitions"
		x, y := a.all[0].metric(t, owned), a.all[1].metric(t, owned)
		return x+y == partitions && min(x, y) > partitions/4
	})
}

// redisInput returns the number of bytes that Redis has received.
func (a *attacker) redisInput() int {
	a.t.Helper()
	n, err := strconv.Atoi(a.redis.InfoMap(a.t.Context(), "stats").Item("Stats", "total_net_input_bytes"))
	if err != nil {
		a.t.Fatal(err)
	}
	return n
}

// dial opens a socket, which is closed when the test ends at the latest.
func (a *attacker) dial(room, client string, canWrite bool) (*canvas.Conn, error) {
	ctx, cancel := context.WithTimeout(a.t.Context(), waitTimeout)
	defer cancel()
	c, err := canvas.DialWithRetry(ctx, a.url(room, client, token(room, canWrite, time.Hour)))
	if err == nil {
		a.t.Cleanup(func() { c.CloseNow() })
	}
	return c, err
}

// join connects a writer to the attacked room and returns the number of bytes that its join took.
func (a *attacker) join(client string) (c *canvas.Conn, size int) {
	a.t.Helper()
	c, err := a.dial(attacked, client, true)
	if err != nil {
		a.t.Fatal(err)
	}
	return c, a.mustRequest(c, canvas.Hello, "synced")
}

// ask sends a message and reads up to an answer of the given type. The server may close the socket
// instead, but silence fails the test.
func (a *attacker) ask(c *canvas.Conn, message, answer string) (size int, err error) {
	ctx, cancel := context.WithTimeout(a.t.Context(), waitTimeout)
	defer cancel()
	began := time.Now()
	_ = c.Send(ctx, message) // the read fails too, with the close status
	size, err = c.DiscardUntil(ctx, answer)
	if errors.Is(ctx.Err(), context.DeadlineExceeded) {
		a.t.Errorf("no answer to %.100s", message)
	}
	if len(message) <= 1<<20 {
		a.mu.Lock()
		defer a.mu.Unlock()
		a.slowest = max(a.slowest, time.Since(began))
	}
	return size, err
}

func (a *attacker) mustRequest(c *canvas.Conn, message, answer string) (size int) {
	a.t.Helper()
	size, err := a.ask(c, message, answer)
	if err != nil {
		a.t.Fatalf("%.100s: %v", message, err)
	}
	return size
}

// joinSize returns the number of bytes that a newcomer to the attacked room receives.
func (a *attacker) joinSize() int {
	a.t.Helper()
	c, size := a.join("newcomer")
	c.CloseNow()
	return size
}

// sustain repeats an attack for long enough that the bystander's figures mean something.
func sustain(attack func()) {
	until := time.Now().Add(bound(attackFor, time.Second))
	for attack(); time.Now().Before(until); attack() {
		time.Sleep(100 * time.Millisecond) // stay below the limit on joins
	}
}

// patchOf returns a message with one document patch, which has the given members.
func patchOf(members string) string { return canvas.Patch("m", "[{"+members+"}]") }

// numbered formats count consecutive numbers and joins the results with commas.
func numbered(format string, first, count int) string {
	list := make([]string, count)
	for i := range list {
		list[i] = fmt.Sprintf(format, first+i)
	}
	return strings.Join(list, ",")
}
