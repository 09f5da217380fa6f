package server

import (
	"bufio"
	"bytes"
	"context"
	"fmt"
	"io"
	"maps"
	"net"
	"net/http"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/weftsync/weft/cmd/weft/internal/clitest"
	"github.com/weftsync/weft/internal/flow"
	"github.com/weftsync/weft/internal/testutil/poll"
	"github.com/weftsync/weft/internal/testutil/program"
	"github.com/weftsync/weft/internal/wire/canvas"
)

// clusterFlags returns the flags that the nodes of a new cluster share, and a function that adds those of one node.
func clusterFlags(t *testing.T, shared ...string) func(name string) []string {
	shared = append(shared, "--redis-url", clitest.StartRedis(t))
	var gossip []string
	return func(name string) []string {
		gossip = append(gossip, clitest.FreeAddr(t))
		own := []string{"--node-name", name, "--gossip-listen", gossip[len(gossip)-1], "--peer-listen", "127.0.0.1:0", "--join", strings.Join(gossip, ",")}
		return append(own, shared...)
	}
}

// withArchive returns an environment with a new archive, which also keeps files.
func withArchive(t *testing.T) map[string]string {
	_, env, _ := onPlatform(t)
	delete(env, "WEFT_ONE_PORT")
	delete(env, "WEFT_API_KEYS")
	env["WEFT_FILES"] = "true"
	return env
}

// callOnce sends a request, and returns an error unless it succeeds. It does not retry.
func callOnce(ctx context.Context, client *http.Client, method, url, body string) (*http.Response, error) {
	r, err := http.NewRequestWithContext(ctx, method, url, strings.NewReader(body))
	if err != nil {
		return nil, err
	}
	r.Header.Set("Content-Type", "application/json")
	response, err := client.Do(r)
	if err != nil {
		return nil, err
	}
	defer response.Body.Close()
	text, err := io.ReadAll(response.Body)
	if err == nil && response.StatusCode >= http.StatusMultipleChoices {
		err = fmt.Errorf("%s %s: %s %s", method, url, response.Status, text)
	}
	return response, err
}

// upload is a page's upload, of which the node has read the beginning.
type upload struct {
	conn    net.Conn
	answers *bufio.Reader
}

var photo = bytes.Repeat([]byte("photo"), 20_000)

func beginUpload(t *testing.T, s *clitest.Server, room, id string) upload {
	t.Helper()
	conn, err := net.Dial("tcp", s.Listen)
	succeeds(t, err)
	t.Cleanup(func() { _ = conn.Close() })
	succeeds(t, conn.SetDeadline(time.Now().Add(poll.Timeout)))
	_, err = fmt.Fprintf(conn, "PUT /?roomId=%s&clientId=c&file=%s HTTP/1.1\r\nHost: weft\r\nAuthorization: Bearer %s\r\nContent-Length: %d\r\nExpect: 100-continue\r\n\r\n",
		room, id, clitest.Mint(t, room), len(photo))
	succeeds(t, err)
	u := upload{conn, bufio.NewReader(conn)}
	u.expect(t, http.StatusContinue)
	_, err = conn.Write(photo[:len(photo)/2])
	succeeds(t, err)
	return u
}

func (u upload) finish(t *testing.T) {
	t.Helper()
	_, err := u.conn.Write(photo[len(photo)/2:])
	succeeds(t, err)
	u.expect(t, http.StatusCreated)
}

func (u upload) expect(t *testing.T, status int) {
	t.Helper()
	response, err := http.ReadResponse(u.answers, nil)
	succeeds(t, err)
	defer response.Body.Close()
	if body, err := io.ReadAll(response.Body); err != nil || response.StatusCode != status {
		t.Fatalf("the upload got %s %s, %v; want %d", response.Status, body, err, status)
	}
}

// openFeed opens an event stream, and returns a function that reads it to its end. A stream that breaks off is an error.
func openFeed(t *testing.T, s *clitest.Server, path, lastID string) (readAll func() string) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), 2*poll.Timeout)
	t.Cleanup(cancel)
	r, err := http.NewRequestWithContext(ctx, http.MethodGet, "http://"+s.Admin+path, nil)
	succeeds(t, err)
	r.Header.Set("Accept", "text/event-stream")
	r.Header.Set("Last-Event-ID", lastID)
	response, err := http.DefaultClient.Do(r)
	succeeds(t, err)
	t.Cleanup(func() { _ = response.Body.Close() })
	return func() string {
		t.Helper()
		text, err := io.ReadAll(response.Body)
		if err != nil || response.StatusCode != http.StatusOK {
			t.Fatalf("%s: %s, %v", path, response.Status, err)
		}
		return string(text)
	}
}

// lastID returns the id from which a stream is resumed.
func lastID(stream string) (id string) {
	for line := range strings.Lines(stream) {
		if rest, ok := strings.CutPrefix(line, "id: "); ok {
			id = strings.TrimSpace(rest)
		}
	}
	return id
}

func awaitNoSockets(t *testing.T, s *clitest.Server) {
	t.Helper()
	poll.Until(t, "the node to stop and close its sockets", func() bool {
		n, err := program.Metric(t.Context(), s.Admin, "weft_connections")
		succeeds(t, err)
		_, ready, _ := clitest.Get(t, s.Admin, "/readyz")
		return n == 0 && ready == "shutting down\n"
	})
}

// traffic is pages and a backend that edit one room. Their new connections go to the node that target names, as behind
// a load balancer. Pages reconnect, but the backend repeats no call.
type traffic struct {
	target  atomic.Pointer[clitest.Server]
	backend *http.Client
	calls   atomic.Int64

	mu     sync.Mutex
	keys   []string        // of the acknowledged edits
	visits map[string]bool // the clients that have joined; each connection is a client of its own
}

const board = "board"

func (x *traffic) acknowledged(key string) {
	x.mu.Lock()
	defer x.mu.Unlock()
	x.keys = append(x.keys, key)
}

// start runs the pages and the backend until stop is called.
func (x *traffic) start(t *testing.T) (stop func()) {
	x.visits = map[string]bool{}
	x.backend = &http.Client{Timeout: poll.Timeout, Transport: &http.Transport{DialContext: func(ctx context.Context, network, _ string) (net.Conn, error) {
		return new(net.Dialer).DialContext(ctx, network, x.target.Load().Admin)
	}}}
	ctx, cancel := context.WithCancel(t.Context())
	var running sync.WaitGroup
	token := clitest.Mint(t, board)
	for page := range 6 {
		running.Go(func() {
			for visit := 0; flow.Sleep(ctx, 20*time.Millisecond, nil); visit++ {
				x.visit(ctx, fmt.Sprint("page", page, "-", visit), token)
			}
		})
	}
	running.Go(func() {
		for n := 0; flow.Sleep(ctx, 20*time.Millisecond, nil); n++ {
			if _, err := x.useAPI(x.backend, "localhost", fmt.Sprint("backend", n)); err != nil {
				t.Errorf("the backend: %v", err)
			}
			x.calls.Add(1)
		}
	})
	stop = func() {
		cancel()
		running.Wait()
		x.backend.CloseIdleConnections()
	}
	t.Cleanup(stop)
	return stop
}

// visit edits until the socket ends.
func (x *traffic) visit(ctx context.Context, client, token string) {
	conn, err := canvas.Dial(ctx, canvas.URL("ws://"+x.target.Load().Listen, board, client, token))
	if err != nil {
		return
	}
	defer conn.CloseNow()
	x.mu.Lock()
	x.visits[client] = true
	x.mu.Unlock()
	for n := 0; flow.Sleep(ctx, 100*time.Millisecond, nil); n++ {
		key := fmt.Sprint(client, "-", n, "/Note")
		if conn.Edit(ctx, fmt.Sprint("m", n), `[{"`+key+`":{"_exists":true}}]`) != nil {
			return
		}
		x.acknowledged(key)
	}
}

// useAPI writes, shows presence and reads. It reports whether the last response closed its connection.
func (x *traffic) useAPI(client *http.Client, host, entity string) (closed bool, err error) {
	for _, c := range []struct{ method, path, body string }{
		{"PATCH", "/document", `{"documentPatches":[{"` + entity + `/Note":{"_exists":true}}]}`},
		{"PUT", "/presence/bot?count=true", `{"ephemeralPatches":[{"bot/Cursor":{"_exists":true}}]}`},
		{"GET", "/changes", ""},
	} {
		response, err := callOnce(context.Background(), client, c.method, "http://"+host+"/v1/rooms/"+board+c.path, c.body)
		if err != nil {
			return false, err
		}
		closed = response.Close
	}
	x.acknowledged(entity + "/Note")
	return closed, nil
}

func (x *traffic) awaitCalls(t *testing.T) {
	t.Helper()
	before := x.calls.Load()
	poll.Until(t, "the backend to go on", func() bool { return x.calls.Load() >= before+3 })
}

func TestRollingRestartFailsNoRequest(t *testing.T) {
	t.Parallel()
	app, env := newApplication(t), withArchive(t)
	flags := clusterFlags(t, append(app.flags(t), "--drain-rate", "10")...)
	nodes := []*clitest.Server{weft.Launch(t, env, flags("old-1")...).Ready(t), weft.Launch(t, env, flags("old-2")...).Ready(t)}
	_, err := callOnce(t.Context(), http.DefaultClient, "PUT", "http://"+nodes[0].Admin+"/v1/rooms/"+board, "")
	succeeds(t, err)
	x := new(traffic)
	x.target.Store(nodes[0])
	stop := x.start(t)

	var changes string
	for n := range 2 {
		nodes = append(nodes, weft.Launch(t, env, flags(fmt.Sprint("new-", n+1))...).Ready(t))
		old := nodes[n]
		poll.Until(t, "the pages to be at the node", func() bool {
			open, err := program.Metric(t.Context(), old.Admin, "weft_connections")
			return err == nil && open == 6
		})
		x.awaitCalls(t)
		feed := openFeed(t, old, "/v1/rooms/"+board+"/changes", lastID(changes))
		events := openFeed(t, old, "/v1/events", "")
		photo := beginUpload(t, old, board, fmt.Sprint("photo-", n))

		x.target.Store(nodes[n+1])
		old.Stop()
		awaitNoSockets(t, old)
		// The upload keeps the node running, and a balancer may still send it calls.
		late := fmt.Sprint("late", n)
		if closed, err := x.useAPI(http.DefaultClient, old.Admin, late); err != nil || !closed {
			t.Errorf("a call to the stopping node: %v; it closes the connection: %v", err, closed)
		}
		x.awaitCalls(t)
		photo.finish(t)
		if status := old.Wait(t); status != 0 || strings.Contains(old.Log.String(), "no time left") {
			t.Fatalf("status %d:\n%s", status, old.Log)
		}
		events()
		if changes += feed(); !strings.Contains(changes, late+"/Note") {
			t.Errorf("the feed ended before the node's last call")
		}
	}
	last := nodes[2]
	x.awaitCalls(t)
	stop()

	_, rest, _ := clitest.Get(t, last.Admin, "/v1/rooms/"+board+"/changes?since="+lastID(changes))
	_, document, _ := clitest.Get(t, last.Admin, "/v1/rooms/"+board+"/document")
	for _, key := range x.keys {
		if inFeed := strings.Contains(changes+rest, `"`+key+`"`); !inFeed || !strings.Contains(document, `"`+key+`"`) {
			t.Fatalf("%s is lost; it is in the feed: %v", key, inFeed)
		}
	}
	for n := range 2 {
		if _, file, _ := clitest.Get(t, last.Admin, fmt.Sprint("/v1/rooms/", board, "/files/photo-", n)); file != string(photo) {
			t.Errorf("upload %d has %d bytes", n, len(file))
		}
	}
	var timestamp int64
	_, after, _ := strings.Cut(rest, `"timestamp":`)
	_, err = fmt.Sscanf(after, "%d", &timestamp)
	succeeds(t, err)
	app.await(t, "of every visit and every change", func(list []webhookEvent) bool {
		joined, left := maps.Clone(x.visits), maps.Clone(x.visits)
		var reported int64 // the changes up to here, without a gap
		for _, e := range list {
			switch e.Type {
			case "session.joined":
				delete(joined, e.Data.ClientID)
			case "session.left":
				delete(left, e.Data.ClientID)
			case "document.changed":
				if reported == 0 || e.Data.From <= reported {
					reported = max(reported, e.Data.To)
				}
			}
		}
		return len(joined)+len(left) == 0 && reported >= timestamp
	})
	if _, verbose, _ := clitest.Get(t, last.Admin, "/readyz?verbose"); strings.Contains(verbose, "died") {
		t.Errorf("a clean stop is reported as a death:\n%s", verbose)
	}
}

func TestSingleNodeFinishesAnUploadAndEndsItsFeeds(t *testing.T) {
	t.Parallel()
	s := weft.Start(t, clitest.WithSecret, "--files")
	page, other := s.Join(t, board), s.Join(t, "other")
	succeeds(t, page.Edit(t.Context(), "m", `[{"a/Note":{"_exists":true}}]`))
	_, all, _ := clitest.Get(t, s.Admin, "/v1/rooms/"+board+"/changes")
	_, after, _ := strings.Cut(all, `"timestamp":`)
	now, _, _ := strings.Cut(after, ",")
	quiet := openFeed(t, s, "/v1/rooms/"+board+"/changes?since="+now, "")
	events := openFeed(t, s, "/v1/events", "")
	photo := beginUpload(t, s, board, "photo")

	s.Stop()
	poll.Until(t, "the client port to close", func() bool {
		conn, err := net.Dial("tcp", s.Listen)
		if err == nil {
			_ = conn.Close()
		}
		return err != nil
	})
	if status, body, _ := clitest.Get(t, s.Admin, "/v1/rooms/"+board+"/document"); status != http.StatusOK {
		t.Errorf("beside the upload, the API answers %d %s", status, body)
	}
	if err := other.Edit(t.Context(), "m", `[{"b/Note":{"_exists":true}}]`); err != nil {
		t.Errorf("beside the upload, a page cannot edit: %v", err)
	}
	photo.finish(t)
	clitest.AwaitClose(t, page)
	clitest.AwaitClose(t, other)
	if status := s.Wait(t); status != 0 || strings.Contains(s.Log.String(), "no time left") {
		t.Errorf("status %d:\n%s", status, s.Log)
	}
	events()
	if stream := quiet(); lastID(stream) != now {
		t.Errorf("a feed without events ends with %q, want the id %s", stream, now)
	}
}

func TestStalledUploadDelaysTheStopOnlyUntilTheTimeout(t *testing.T) {
	t.Parallel()
	s := weft.Start(t, clitest.WithSecret, "--files", "--drain-timeout", "200ms")
	_ = s.Join(t, board).CloseNow()
	beginUpload(t, s, board, "photo")
	if status := s.End(t); status != 0 || !strings.Contains(s.Log.String(), "no time left for the HTTP requests") {
		t.Errorf("status %d:\n%s", status, s.Log)
	}
}

// The first node has handed its rooms to the second. When that one has gone too, nobody else is left to answer.
func TestStoppingNodeAnswersCallsThatNobodyElseCan(t *testing.T) {
	t.Parallel()
	env, flags := withArchive(t), clusterFlags(t)
	nodes := []*clitest.Server{weft.Launch(t, env, flags("a")...).Ready(t), weft.Launch(t, env, flags("b")...).Ready(t)}
	_, err := callOnce(t.Context(), http.DefaultClient, "PUT", "http://"+nodes[0].Admin+"/v1/rooms/"+board, "")
	succeeds(t, err)
	photo := beginUpload(t, nodes[0], board, "photo")
	nodes[0].Stop()
	poll.Until(t, "the handover", func() bool {
		_, list, _ := clitest.Get(t, nodes[1].Admin, "/v1/nodes")
		owned, err := program.Metric(t.Context(), nodes[0].Admin, "weft_cluster_owned_partitions")
		return strings.Contains(list, `"draining"`) && err == nil && owned == 0
	})
	nodes[1].End(t)
	wantStatus(t, nodes[0], "/v1/rooms/"+board+"/sessions", http.StatusOK)
	_ = photo.conn.Close()
	if slices.ContainsFunc(nodes, func(s *clitest.Server) bool { return s.Wait(t) != 0 }) {
		t.Errorf("%s\n%s", nodes[0].Log, nodes[1].Log)
	}
}
