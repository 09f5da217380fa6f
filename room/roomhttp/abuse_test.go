package roomhttp

import (
	"context"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/weftsync/weft/internal/memory/budget"
	"github.com/weftsync/weft/internal/testutil/hosttest"
	"github.com/weftsync/weft/internal/testutil/race"
	"github.com/weftsync/weft/room"
	"github.com/weftsync/weft/room/protocol"
)

// A request that is cheap to send is either cheap to handle or refused.
func TestJSONPatchCostIsBounded(t *testing.T) {
	race.Skip(t)
	x := start(t)
	list := strings.TrimSuffix(strings.Repeat("1,", 1_500_000), ",")
	x.create("r")
	x.do("PATCH", doc, `{"documentPatches":[{"large/A":{"_exists":true,"f":[`+list+`]}},{"long/A":{"_exists":true,"f":[`+list[:2_000_001]+`]}}]}`).is(http.StatusOK, `{"timestamp":"*"}`)
	patch := func(status int, why, steps string) {
		t.Helper()
		x.do("PATCH", doc, "["+steps+"]", "Content-Type", jsonPatch).refused(status, why)
	}
	patch(http.StatusRequestEntityTooLarge, "too large for a JSON Patch", `{"op":"test","path":"/large~1A/f/0","value":1}`)
	patch(http.StatusRequestEntityTooLarge, "moves too many list elements", strings.TrimSuffix(strings.Repeat(`{"op":"add","path":"/long~1A/f/0","value":1},`, 9_999), ","))
	patch(http.StatusRequestEntityTooLarge, "10000 operations", strings.TrimSuffix(strings.Repeat("{},", 5_000_000), ","))
	patch(http.StatusBadRequest, "path has more than", `{"op":"remove","path":"`+strings.Repeat("/", 1_000_000)+`"}`)
	patch(http.StatusBadRequest, "not JSON", `{"op":"remove","path":"/a"}] [`)
}

// A stalled upload does not block other callers.
func TestUnfinishedBodyHoldsOnlyReceivedBytes(t *testing.T) {
	x := start(t)
	x.create("r")
	body, rest := io.Pipe()
	defer rest.Close()
	r, err := http.NewRequestWithContext(t.Context(), http.MethodPut, x.server.URL+"/v1/rooms/unfinished", body)
	if err != nil {
		t.Fatal(err)
	}
	r.ContentLength = 200 << 20
	go func() {
		if response, err := x.server.Client().Do(r); err == nil {
			response.Body.Close()
		}
	}()
	if _, err := rest.Write([]byte("{")); err != nil {
		t.Fatal(err)
	}
	large := strings.Repeat("x", 1<<20)
	for n := range 3 {
		x.do("PATCH", doc, fmt.Sprintf(`{"documentPatches":[{"k%d":{"_exists":true,"f":%q}}]}`, n, large)).is(http.StatusOK, `{"timestamp":"*"}`)
	}
}

func TestSlowClientFallsBehind(t *testing.T) {
	p := pace{}
	for range 100 {
		p.moved(minBytesPerSecond, time.Second)
	}
	if p.behind != 0 {
		t.Errorf("behind by %v at the minimum rate", p.behind)
	}
	p.moved(100*minBytesPerSecond, time.Second) // being fast earns no credit
	p.moved(0, maxLag/2)
	p.moved(minBytesPerSecond, maxLag/2+time.Second)
	if p.behind != maxLag || time.Until(p.deadline()) > 0 {
		t.Errorf("behind by %v, and may go on for %v", p.behind, time.Until(p.deadline()))
	}
}

// A caller that does not read the response, or only an occasional byte, times out.
func TestUnreadResponsesTimeOut(t *testing.T) {
	for name, every := range map[string]time.Duration{"nothing is read": time.Hour, "a byte now and then": time.Second} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				rooms := room.NewManager(room.Config{})
				defer func() { _ = rooms.CloseAll(context.Background(), protocol.CloseRestart) }()
				handler, err := New(Config{Host: rooms})
				if err != nil {
					t.Fatal(err)
				}
				document := `{"timestamp":1,"state":{"a":{"_exists":true,"f":"` + strings.Repeat("x", 1<<20) + `"}}}`
				handler.ServeHTTP(httptest.NewRecorder(), httptest.NewRequestWithContext(t.Context(), http.MethodPut, "/v1/rooms/r", strings.NewReader(document)))
				answered := make(chan struct{})
				server := &http.Server{Handler: http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
					defer close(answered)
					handler.ServeHTTP(w, r)
				})}
				client, conn := net.Pipe()
				listener := &oneConn{conns: make(chan net.Conn, 1)}
				listener.conns <- conn
				served := make(chan struct{})
				go func() { defer close(served); _ = server.Serve(listener) }()
				defer func() { _ = server.Close(); <-served }()
				if _, err := io.WriteString(client, "GET "+doc+" HTTP/1.1\r\nHost: h\r\n\r\n"); err != nil {
					t.Fatal(err)
				}
				read := make(chan struct{})
				defer func() { client.Close(); <-read }()
				go func() {
					defer close(read)
					for b := make([]byte, 1); ; time.Sleep(every) {
						if _, err := client.Read(b); err != nil {
							return
						}
					}
				}()
				began := time.Now()
				<-answered
				if took := time.Since(began); took > 2*maxLag {
					t.Errorf("gave up after %v", took)
				}
			})
		})
	}
}

// oneConn is a listener for connections that a test makes.
type oneConn struct{ conns chan net.Conn }

func (l *oneConn) Accept() (net.Conn, error) {
	if c, more := <-l.conns; more {
		return c, nil
	}
	return nil, net.ErrClosed
}
func (l *oneConn) Close() error   { close(l.conns); return nil }
func (l *oneConn) Addr() net.Addr { return &net.TCPAddr{} }

// When there is no memory for a document, creating a room with it, copying it and anything else
// that retains memory are refused. Small edits still work.
func TestNothingIsRetainedWithoutMemory(t *testing.T) {
	process := budget.New(256 << 20)
	x := start(t, func(c *Config) { c.Host = hosttest.WithBudget(c.Host, process) })
	document := `{"timestamp":1,"state":{"a":{"_exists":true,"f":"` + strings.Repeat("x", 1<<20) + `"}}}`
	x.do("PUT", "/v1/rooms/r", document).is(http.StatusCreated, `{"id":"r","timestamp":1,"keys":1,"bytes":"*","sessions":0,"lastChange":"*","owner":"n1"}`)
	process.Keep(budget.Documents, 255<<20)
	x.do("PUT", "/v1/rooms/s", document).refused(http.StatusServiceUnavailable, "no memory left")
	x.do("POST", "/v1/rooms/r/copy", `{"to":"s"}`).refused(http.StatusServiceUnavailable, "no memory left")
	x.do("PATCH", doc, `{"documentPatches":[{"b":{"_exists":true}}]}`).is(http.StatusOK, `{"timestamp":"*"}`)
	fields := strings.Repeat(`,"f":0`, 5_000)
	x.do("PATCH", doc, `{"documentPatches":[{"b":{"_exists":true`+fields+`}}]}`).refused(http.StatusServiceUnavailable, "no memory left")
	x.do("PUT", "/v1/rooms/small", "").refused(http.StatusServiceUnavailable, "no memory left")
	cursor := func() {
		t.Helper()
		x.do("PUT", "/v1/rooms/r/presence/c", `{"ephemeralPatches":[{"p":{"_exists":true,"x":1}}]}`).is(http.StatusNoContent, "")
		x.do("PUT", "/v1/rooms/r/presence/c", `{"ephemeralPatches":[]}`).is(http.StatusNoContent, "")
	}
	cursor()
	process.Keep(budget.Documents, -80<<20)
	cursor()
	x.do("PUT", "/v1/rooms/small", "").is(http.StatusCreated, `{"id":"small","timestamp":0,"keys":0,"bytes":"*","sessions":0,"lastChange":"*","owner":"n1"}`)
	x.do("PATCH", doc, `{"documentPatches":[{"b":{"_exists":true`+fields+`}}]}`).is(http.StatusOK, `{"timestamp":"*"}`)
	presence := `{"ephemeralPatches":[{"p":{"_exists":true` + fields + `}}]}`
	x.do("PUT", "/v1/rooms/r/presence/c", presence).refused(http.StatusServiceUnavailable, "no memory left")
	process.Keep(budget.Documents, -80<<20)
	x.do("PUT", "/v1/rooms/r/presence/c", presence).is(http.StatusNoContent, "")
}

func TestPresenceIsLimitedPerCaller(t *testing.T) {
	a := agents{all: map[agentKey]*agent{}, by: map[string]int{"greedy": maxAgentsPerCaller}}
	x := start(t)
	x.create("r")
	if _, _, err := a.get(t.Context(), x.host, "greedy", agentKey{room: "r", client: "a"}); !strings.Contains(fmt.Sprint(err), "your limit of clients") {
		t.Errorf("error %v", err)
	}
	modest, _, err := a.get(t.Context(), x.host, "modest", agentKey{room: "r", client: "a"})
	if err != nil {
		t.Fatal(err)
	}
	modest.leave()
	if len(a.by) != 1 || len(a.all) != 0 {
		t.Errorf("kept %v and %v", a.by, a.all)
	}
}
