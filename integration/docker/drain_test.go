package docker

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"slices"
	"strconv"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/gobwas/ws"
	"github.com/testcontainers/testcontainers-go"

	"github.com/weftsync/weft/authz/jwtauth"
	"github.com/weftsync/weft/internal/testutil/poll"
	"github.com/weftsync/weft/internal/testutil/program"
	"github.com/weftsync/weft/internal/wire/canvas"
)

// TestDrainKeepsItsPace terminates a node with many sockets. Clients reconnect to the other nodes
// half a second after a close, so the closes must be spread out.
func TestDrainKeepsItsPace(t *testing.T) {
	t.Run("alone", func(t *testing.T) {
		drain(t, newNetwork(t), min(20_000, descriptors(t)-reserve), 2000, "WEFT_STORE=memory", "WEFT_FILES=false") // transfers would take descriptors
	})
	t.Run("with another node", func(t *testing.T) {
		network := newNetwork(t)
		redis := startRedisOn(t, network, "redis")
		startNode(t, "weft-2", redis)
		drain(t, network, 3000, 600, nodeSettings("weft-1", redis)...)
	})
}

// drain starts a node, opens sockets to it, terminates it, and checks when each socket is closed.
func drain(t *testing.T, network *testcontainers.DockerNetwork, sockets, rate int, env ...string) {
	// The sockets answer no pings.
	p := weftSpec(t, "weft-1", network, append(env, fmt.Sprint("WEFT_DRAIN_RATE=", rate), "WEFT_PING_INTERVAL=1h")...)
	p.nofile = int64(sockets + reserve)
	node := &weftServer{start(t, p)}
	if n := node.metric(t, "weft_drain_sockets_remaining"); n != 0 {
		t.Errorf("%v sockets remain before there is a drain", n)
	}
	open := openRaw(t, net.JoinHostPort(node.ip(t), strconv.Itoa(weftPort)), sockets)
	if n := node.metric(t, "weft_connections"); int(n) != sockets {
		t.Fatalf("%v sockets are open, want %d", n, sockets)
	}

	signaled := time.Now()
	node.Terminate(t)
	<-open.first
	if code, body, err := get("http://" + node.addr(adminPort) + "/readyz"); err != nil || code != http.StatusServiceUnavailable {
		t.Errorf("a socket has been closed, and /readyz answers %d %q, %v", code, body, err)
	}
	last, seen := float64(sockets), false
	poll.Until(t, "the drain to end", func() bool {
		n, err := program.Metric(t.Context(), node.addr(adminPort), "weft_drain_sockets_remaining")
		if err != nil || n == 0 {
			if !seen {
				t.Errorf("the drain could not be watched: %v, %v", n, err)
			}
			return true
		}
		if n > last {
			t.Errorf("%v sockets remained, and then %v", last, n)
		}
		last, seen = n, true
		return false
	})
	if code := node.exitCode(t); code != 0 {
		t.Errorf("exit code %d", code)
	}
	closed := open.wait(t)
	took := closed[len(closed)-1].Sub(signaled)
	t.Logf("%d sockets were closed within %v", len(closed), took.Round(time.Millisecond))
	if minTime := time.Duration(sockets) * time.Second * 8 / 10 / time.Duration(rate); took < minTime {
		t.Errorf("%d sockets were closed within %v, at %d a second", sockets, took, rate)
	}
	if !chaos(t) {
		return // on a busy machine, the closes arrive in bursts
	}
	for from, to := 0, 0; from < len(closed); from++ {
		for to < len(closed) && closed[to].Sub(closed[from]) < time.Second {
			to++
		}
		if n := to - from; n > rate*3/2 {
			t.Fatalf("%d sockets were closed within a second, at %d a second", n, rate)
		}
	}
}

// rawSockets is a set of silent sockets that record when their close frames arrive.
type rawSockets struct {
	first  chan struct{} // closed at the first close frame
	once   sync.Once
	read   sync.WaitGroup
	mu     sync.Mutex
	closed []time.Time
	wrong  []error
}

// openRaw opens sockets at an address, ten to a room, and returns when all are upgraded.
func openRaw(t *testing.T, addr string, n int) *rawSockets {
	t.Helper()
	r := &rawSockets{first: make(chan struct{})}
	var next atomic.Int64
	var dialling sync.WaitGroup
	for range 32 {
		dialling.Go(func() {
			for i := int(next.Add(1)) - 1; i < n; i = int(next.Add(1)) - 1 {
				if err := r.open(t, addr, fmt.Sprintf("drain-%d", i/10), fmt.Sprint("c", i)); err != nil {
					t.Errorf("socket %d: %v", i, err)
					next.Store(int64(n))
				}
			}
		})
	}
	dialling.Wait()
	if t.Failed() {
		t.FailNow()
	}
	return r
}

func (r *rawSockets) open(t *testing.T, addr, room, client string) error {
	token, err := jwtauth.Mint([]byte(secret), jwtauth.MintConfig{Room: room, TTL: time.Hour})
	if err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(context.Background(), waitTimeout)
	defer cancel()
	dialer := ws.Dialer{ReadBufferSize: 1024, WriteBufferSize: 1024}
	conn, early, err := canvas.DialRawWithRetry(ctx, dialer, canvas.URL("ws://"+addr, room, client, token))
	if err != nil {
		return err
	}
	t.Cleanup(func() { conn.Close() })
	if early == nil {
		early = bufio.NewReaderSize(conn, 256)
	}
	r.read.Go(func() {
		at, err := readUntilClose(early)
		conn.Close()
		r.once.Do(func() { close(r.first) })
		r.mu.Lock()
		defer r.mu.Unlock()
		if err != nil {
			r.wrong = append(r.wrong, fmt.Errorf("%s: %w", client, err))
			return
		}
		r.closed = append(r.closed, at)
	})
	return nil
}

// readUntilClose reads up to a close frame with code 1012 and returns its arrival time.
func readUntilClose(in *bufio.Reader) (time.Time, error) {
	for {
		h, err := ws.ReadHeader(in)
		if err != nil {
			return time.Time{}, err
		}
		if h.OpCode != ws.OpClose {
			if _, err := in.Discard(int(h.Length)); err != nil {
				return time.Time{}, err
			}
			continue
		}
		at := time.Now()
		body := make([]byte, h.Length)
		if _, err := io.ReadFull(in, body); err != nil {
			return time.Time{}, err
		}
		if code, reason := ws.ParseCloseFrameData(body); code != 1012 {
			return time.Time{}, fmt.Errorf("closed with %d %q", code, reason)
		}
		return at, nil
	}
}

// wait returns the sockets' close times, in order.
func (r *rawSockets) wait(t *testing.T) []time.Time {
	t.Helper()
	r.read.Wait()
	if len(r.wrong) > 0 {
		t.Fatalf("%d sockets closed with a code other than 1012: %v", len(r.wrong), errors.Join(r.wrong[:min(5, len(r.wrong))]...))
	}
	slices.SortFunc(r.closed, time.Time.Compare)
	return r.closed
}

// metric reads a metric from a node's admin address; 0 if there is none.
func (w *weftServer) metric(t *testing.T, name string) float64 {
	t.Helper()
	v, err := program.Metric(t.Context(), w.addr(adminPort), name)
	if err != nil {
		t.Fatal(err)
	}
	return v
}

// reserve is how many descriptors this process or a node may need in addition to sockets.
const reserve = 1000

// descriptors raises this process's open file limit to the host's maximum, which also applies to
// containers.
func descriptors(t *testing.T) int {
	t.Helper()
	var limit syscall.Rlimit
	err := syscall.Getrlimit(syscall.RLIMIT_NOFILE, &limit)
	if err == nil {
		limit.Cur = limit.Max
		err = syscall.Setrlimit(syscall.RLIMIT_NOFILE, &limit)
	}
	if err != nil {
		t.Fatal(err)
	}
	if limit.Max < 5*reserve {
		t.Fatalf("the machine allows %d open files, which is too few for this test: raise ulimit -Hn", limit.Max)
	}
	return int(min(limit.Max, 1<<20))
}
