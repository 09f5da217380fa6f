package server

import (
	"bufio"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/weftsync/weft/cmd/weft/internal/settings"
	"github.com/weftsync/weft/internal/memory/budget"
	"github.com/weftsync/weft/internal/testutil/poll"
)

// testClients opens connections to a listener for the length of a test.
type testClients struct {
	t  *testing.T
	at *listener
}

// open writes text on a new connection.
func (v testClients) open(text string) net.Conn {
	v.t.Helper()
	c, err := net.Dial("tcp", v.at.address())
	if err != nil {
		v.t.Fatal(err)
	}
	v.t.Cleanup(func() { c.Close() })
	_ = c.SetDeadline(time.Now().Add(poll.Timeout))
	_, _ = io.WriteString(c, text) // it may have been evicted
	return c
}

// ask sends a request on a new connection and returns the status.
func (v testClients) ask(path string) int {
	v.t.Helper()
	r, err := http.ReadResponse(bufio.NewReader(v.open("GET "+path+" HTTP/1.1\r\nHost: h\r\n\r\n")), nil)
	if err != nil {
		v.t.Errorf("%s is not answered: %v", path, err)
		return 0
	}
	return r.StatusCode
}

// Connections that have been answered, send nothing, or do not read their response are evicted to
// make room.
func TestUnauthenticatedConnectionsAreEvicted(t *testing.T) {
	const request = "GET / HTTP/1.1\r\nHost: h\r\n"
	large := make([]byte, 32<<20) // more than the kernel buffers for a client that does not read
	for name, says := range map[string]string{
		"nothing":              "",
		"half a header":        request + "X-Slow: ",
		"pending body":         request + "Content-Length: 1000\r\n\r\n",
		"a body in chunks":     request + "Transfer-Encoding: chunked\r\n\r\n",
		"a body to wait for":   request + "Expect: 100-continue\r\nContent-Length: 1000\r\n\r\n",
		"half a second":        request + "\r\n" + request,
		"HTTP/2":               "PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n",
		"no HTTP":              "\x16\x03\x01\x02\x00\x01",
		"a question":           "GET /large HTTP/1.1\r\nHost: h\r\n\r\n",
		"a body that is read":  "POST /read HTTP/1.1\r\nHost: h\r\nContent-Length: 1000\r\n\r\n",
		"chunks that are read": "POST /read HTTP/1.1\r\nHost: h\r\nTransfer-Encoding: chunked\r\n\r\n",
	} {
		t.Run(name, func(t *testing.T) {
			g := &gate{maxConns: 8}
			l, err := g.listen("127.0.0.1:0", http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
				switch r.URL.Path {
				case "/large":
					_, _ = w.Write(large)
				case "/read":
					_, _ = io.Copy(io.Discard, r.Body)
				default:
					http.Error(w, "no", http.StatusUpgradeRequired)
				}
			}), time.Hour, slog.New(slog.DiscardHandler))
			if err != nil {
				t.Fatal(err)
			}
			defer l.close()
			v := testClients{t, l}
			for range 10 {
				for range 5 {
					v.open(says)
				}
				if got := v.ask("/"); got != http.StatusUpgradeRequired {
					t.Fatalf("another request got status %d", got)
				}
			}
			if g.evicted.Load() == 0 {
				t.Error("no connection was evicted")
			}
		})
	}
}

// Requests in progress are not evicted, and leave room for health checks.
func TestActiveRequestIsNotEvicted(t *testing.T) {
	busy, answer := make(chan struct{}), make(chan struct{})
	g := &gate{maxConns: 8, exemptPaths: []string{"/livez"}}
	l, err := g.listen("127.0.0.1:0", http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		if r.URL.Path == "/stream" {
			busy <- struct{}{}
			<-answer
		}
	}), time.Hour, slog.New(slog.DiscardHandler))
	if err != nil {
		t.Fatal(err)
	}
	defer l.close()
	v := testClients{t, l}
	var streams []net.Conn
	for range 6 {
		streams = append(streams, v.open("GET /stream HTTP/1.1\r\nHost: h\r\n\r\n"))
		<-busy
	}
	for range 20 {
		v.open("")
		if got := v.ask("/stream"); got != http.StatusServiceUnavailable {
			t.Fatalf("the request over the limit got status %d", got)
		}
		if got := v.ask("/livez"); got != http.StatusOK {
			t.Fatalf("/livez got status %d", got)
		}
	}
	if g.refused.Load() != 20 {
		t.Errorf("%d were refused", g.refused.Load())
	}
	close(answer)
	for i, c := range streams {
		if r, err := http.ReadResponse(bufio.NewReader(c), nil); err != nil || r.StatusCode != http.StatusOK {
			t.Errorf("stream %d is not served: %v", i, err)
		}
	}
}

// One address with many connections does not cost another its only one.
func TestAddressWithMostConnectionsIsEvictedFirst(t *testing.T) {
	g := &gate{maxConns: 16}
	conns := map[string]*remoteConn{}
	for i := range 100 {
		from := "203.0.113.9"
		if i%20 == 0 {
			from = fmt.Sprint("198.51.100.", i)
		}
		c := &remoteConn{from: from}
		conns[fmt.Sprint(from, i)] = c
		g.track(t.Context(), c)
	}
	for name, c := range conns {
		if c.from != "203.0.113.9" && c.closed {
			t.Errorf("%s was evicted", name)
		}
	}
	if len(g.callers) != 16 || g.evicted.Load() != 84 {
		t.Errorf("%d connections open, %d evicted", len(g.callers), g.evicted.Load())
	}
}

// Slow requests from one address do not lock out other addresses.
func TestAddressWithMostRequestsIsEvictedFirst(t *testing.T) {
	g := &gate{maxConns: 16}
	ask := func(from string) (*remoteConn, bool) {
		conn := &remoteConn{from: from}
		c := g.track(t.Context(), conn).Value(callerKey{}).(*caller)
		phaseHeaderRead := !g.markActive(c) || g.evictActiveFor(c)
		if !phaseHeaderRead {
			g.onStateChange(conn, http.StateClosed)
		}
		return conn, phaseHeaderRead
	}
	many, refused := map[*remoteConn]bool{}, 0
	for range 16 {
		conn, phaseHeaderRead := ask("203.0.113.9")
		many[conn] = true
		if !phaseHeaderRead {
			refused++
		}
	}
	if refused != 4 {
		t.Errorf("%d of sixteen requests were refused", refused)
	}
	for i := range 4 {
		if conn, phaseHeaderRead := ask(fmt.Sprint("198.51.100.", i)); !phaseHeaderRead || conn.closed {
			t.Errorf("request %d from another address was refused", i)
		}
	}
	gone := 0
	for conn := range many {
		if conn.closed {
			gone++
		}
	}
	if gone < 4 {
		t.Errorf("%d were evicted", gone)
	}
}

// Event streams are idle most of the time and do not lock anyone out.
func TestStreamsAreEvicted(t *testing.T) {
	g := &gate{maxConns: 16}
	release := make(chan struct{})
	var streams sync.WaitGroup
	handler := g.guard(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path == "/events" {
			_, _ = io.WriteString(w, "data: 1\n\n")
			_ = http.NewResponseController(w).Flush()
			streams.Done()
			<-release
		}
	}))
	ask := func(path, from string) *httptest.ResponseRecorder {
		w := httptest.NewRecorder()
		ctx := g.track(t.Context(), &remoteConn{from: from})
		handler.ServeHTTP(w, httptest.NewRequestWithContext(ctx, http.MethodGet, path, nil))
		return w
	}
	var all sync.WaitGroup
	for range 16 {
		streams.Add(1)
		all.Go(func() { ask("/events", "203.0.113.9") })
		streams.Wait()
	}
	for range 16 {
		if w := ask("/", "203.0.113.9"); w.Code != http.StatusOK {
			t.Errorf("a request got status %d", w.Code)
		}
	}
	close(release)
	all.Wait()
}

// remoteConn is a connection with a given remote address.
type remoteConn struct {
	net.Conn
	from   string
	closed bool
}

func (f *remoteConn) RemoteAddr() net.Addr { return &net.TCPAddr{IP: net.ParseIP(f.from), Port: 1} }
func (f *remoteConn) Close() error         { f.closed = true; return nil }

func TestSocketsAreCappedByFileLimit(t *testing.T) {
	files := MaxFiles()
	if files == 0 {
		t.Skip("this machine has no open file limit")
	}
	var said strings.Builder
	o := &settings.Server{}
	o.Sockets.MaxConnections = files
	m := &memory{Budget: budget.New(1 << 30)}
	g := publicGate(o, m, slog.New(slog.NewTextHandler(&said, nil)))
	if o.Sockets.MaxConnections >= g.maxTotal || g.maxTotal >= files || said.Len() == 0 {
		t.Errorf("%d sockets and %d connections of %d files; said %q", o.Sockets.MaxConnections, g.maxTotal, files, &said)
	}
	if g.maxConns*requestBytes > 128<<20 {
		t.Errorf("%d unauthenticated connections may use %d bytes", g.maxConns, g.maxConns*requestBytes)
	}
}

// A header of many short lines takes far more memory than its length. The connection is closed
// before all of it is stored.
func TestHeaderLineLimit(t *testing.T) {
	g := &gate{maxConns: 8}
	l, err := g.listen("127.0.0.1:0", http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path == "/upgrade" {
			conn, _, err := http.NewResponseController(w).Hijack()
			if _, plain := conn.(*net.TCPConn); !plain || err != nil {
				t.Errorf("the upgrade got a %T, which is slow: %v", conn, err)
			}
			_ = conn.Close()
			return
		}
		if _, err := io.Copy(io.Discard, r.Body); err != nil {
			t.Errorf("a body cannot be read: %v", err)
		}
		w.WriteHeader(http.StatusNoContent)
	}), time.Hour, slog.New(slog.DiscardHandler))
	if err != nil {
		t.Fatal(err)
	}
	defer l.close()
	v := testClients{t, l}
	if _, err := io.Copy(io.Discard, v.open("GET / HTTP/1.1\r\nHost: h\r\n"+strings.Repeat("a:\n", 10_000))); errors.Is(err, os.ErrDeadlineExceeded) {
		t.Error("a request with ten thousand header lines was not stopped")
	}
	reused := v.open("POST / HTTP/1.1\r\nHost: h\r\nContent-Length: 0\r\n\r\n")
	if _, err := http.ReadResponse(bufio.NewReader(reused), nil); err != nil {
		t.Fatal(err)
	}
	_, _ = io.WriteString(reused, "\r\nGET / HTTP/1.1\r\nHost: h\r\n"+strings.Repeat("a:\n", 10_000))
	if _, err := io.Copy(io.Discard, reused); errors.Is(err, os.ErrDeadlineExceeded) {
		t.Error("a blank line before the request lifts the limit")
	}
	_, _ = io.Copy(io.Discard, v.open("GET /upgrade HTTP/1.1\r\nHost: h\r\n\r\n"))
	c := v.open("")
	in := bufio.NewReader(c)
	for range 20 { // a page and its assets, on one connection
		_, _ = io.WriteString(c, "GET / HTTP/1.1\r\nHost: h\r\n"+strings.Repeat("A: b\r\n", 50)+"\r\n")
		r, err := http.ReadResponse(in, nil)
		if err != nil || r.StatusCode != http.StatusNoContent {
			t.Fatalf("a request of fifty lines is not answered: %v", err)
		}
	}
	body := strings.Repeat("\n", 10_000) // body lines do not count
	post := fmt.Sprintf("POST / HTTP/1.1\r\nHost: h\r\nContent-Length: %d\r\n\r\n", len(body)) + body
	for _, size := range []int{1, 45, 1 << 20} { // chunk sizes, as the network might deliver them
		go func() {
			for piece := range slices.Chunk([]byte(post[:200]), min(size, 200)) {
				_, _ = c.Write(piece)
			}
			_, _ = io.WriteString(c, post[200:]+post) // the second follows at once
		}()
		for range 2 {
			if r, err := http.ReadResponse(in, nil); err != nil || r.StatusCode != http.StatusNoContent {
				t.Fatalf("a body with many lines was rejected: %v", err)
			}
		}
	}
}
