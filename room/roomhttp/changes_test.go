package roomhttp

import (
	"bufio"
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/weftsync/weft/internal/wire"
	"github.com/weftsync/weft/room"
	"github.com/weftsync/weft/store"
)

const changes = "/v1/rooms/r/changes"

func TestChanges(t *testing.T) {
	x := start(t)
	x.get(changes).refused(http.StatusNotFound, "no such room")
	x.do("PUT", "/v1/rooms/r", example)
	x.get(changes+"?since=4").is(http.StatusOK, `{"since":4,"timestamp":7,"documentPatches":[{"a/B":{"x":1},"c/D":{"_exists":false}}]}`)
	x.get(changes+"?since=7").is(http.StatusOK, `{"since":7,"timestamp":7,"documentPatches":[]}`)
	x.get(changes).is(http.StatusOK, `{"since":0,"timestamp":7,"documentPatches":[{"a/B":{"_exists":true,"x":1},"c/D":{"_exists":false}}]}`)
	for _, since := range []string{"x", "-1", "1.5"} {
		x.get(changes+"?since="+since).refused(http.StatusBadRequest, "since must be")
	}
	x.get("/v1/rooms/r").is(http.StatusOK, `{"id":"r","timestamp":7,"keys":1,"bytes":"*","sessions":0,"lastChange":"*","owner":"n1"}`)
}

// A caller with a timestamp that the room has lost, as after a crash, gets a reset and the whole
// document.
func TestChangesAfterDataLoss(t *testing.T) {
	x := start(t)
	x.do("PUT", "/v1/rooms/r", example)
	const all = `"documentPatches":[{"a/B":{"_exists":true,"x":1},"c/D":{"_exists":false}}]}`
	x.get(changes+"?since=9").is(http.StatusOK, `{"since":0,"timestamp":"*",`+all)
	x.do("PUT", "/v1/rooms/r", example)
	e := x.follow(changes, "Last-Event-ID", "1000000")
	for _, want := range []string{"event: reset", "id: 0", "data: {}", ""} {
		if e.lines.Scan(); e.lines.Text() != want {
			t.Errorf("got %q, want %q", e.lines.Text(), want)
		}
	}
	e.next("7", `{"timestamp":"*","time":"*","clientId":"","subject":null,`+all)
}

// events reads a stream of changes.
type events struct {
	x     *fixture
	close func()
	lines *bufio.Scanner
}

func (x *fixture) follow(path string, headers ...string) *events {
	x.Helper()
	ctx, cancel := context.WithCancel(x.Context())
	r, err := http.NewRequestWithContext(ctx, http.MethodGet, x.server.URL+path, nil)
	if err != nil {
		x.Fatal(err)
	}
	r.Header.Set("Accept", "text/event-stream")
	for i := 0; i < len(headers); i += 2 {
		r.Header.Set(headers[i], headers[i+1])
	}
	response, err := x.server.Client().Do(r)
	if err != nil {
		x.Fatal(err)
	}
	x.Cleanup(func() { cancel(); response.Body.Close() })
	if response.StatusCode != http.StatusOK || response.Header.Get("Content-Type") != "text/event-stream" {
		x.Fatalf("%d, %v", response.StatusCode, response.Header)
	}
	return &events{x, cancel, bufio.NewScanner(response.Body)}
}

// next waits for a patch event with the given id and checks its data. "*" matches any value.
func (e *events) next(id, want string) {
	e.x.Helper()
	var block []string
	for e.lines.Scan() && e.lines.Text() != "" {
		block = append(block, e.lines.Text())
	}
	if len(block) != 3 || block[0] != "event: patch" || block[1] != "id: "+id || !strings.HasPrefix(block[2], "data: ") {
		e.x.Fatalf("got %q, %v; want id %s", block, e.lines.Err(), id)
	}
	a := &answer{x: e.x, status: http.StatusOK, body: strings.TrimPrefix(block[2], "data: ")}
	a.is(http.StatusOK, want)
	var event struct{ Time time.Time }
	if err := json.Unmarshal([]byte(a.body), &event); err != nil || time.Since(event.Time).Abs() > time.Hour {
		e.x.Errorf("time %v, %v", event.Time, err)
	}
}

func TestFollowChanges(t *testing.T) {
	x := start(t)
	x.create("r")
	c := x.connect("r", "ada")
	c.receives(t, `"count":1`)
	c.session.Receive([]byte(`{"type":"patch","messageId":"1","documentPatches":[{"a":{"_exists":true,"x":1}}]}`))
	c.session.Receive([]byte(`{"type":"patch","messageId":"2","documentPatches":[{"a":{"x":2}}]}`))

	e := x.follow(changes)
	e.next("2", `{"timestamp":2,"time":"*","clientId":"","subject":null,"documentPatches":[{"a":{"_exists":true,"x":2}}]}`)
	c.session.Receive([]byte("{\"type\":\"patch\",\"messageId\":\"3\",\"documentPatches\":[\r\n{\"a\":{\"x\":3}},\n{\"b\":{}}]}"))
	e.next("3", `{"timestamp":3,"time":"*","clientId":"ada","subject":"user-ada","documentPatches":[{"a":{"x":3}},{"b":{}}]}`)
	c.session.Receive([]byte(`{"type":"patch","ephemeralPatches":[{"cursor":{"_exists":true}}]}`))
	x.do("PATCH", doc, `{"documentPatches":[{"a":{"x":4}}]}`)
	e.next("4", `{"timestamp":4,"time":"*","clientId":"server","subject":null,"documentPatches":[{"a":{"x":4}}]}`)
	x.connect("r", "bob").session.Receive([]byte(`{"type":"patch","messageId":"1","documentPatches":[{"a":{"x":5}}]}`))
	e.next("5", `{"timestamp":5,"time":"*","clientId":"bob","subject":"user-bob","documentPatches":[{"a":{"x":5}}]}`)

	// A change is attributed correctly even if its client leaves at once.
	for n := 6; n < 10; n++ {
		name := fmt.Sprint("passer", n)
		passer := x.connect("r", name)
		passer.session.Receive([]byte(`{"type":"patch","messageId":"1","documentPatches":[{"a":{"x":5}}]}`))
		passer.session.Leave()
		e.next(fmt.Sprint(n), `{"timestamp":"*","time":"*","clientId":"`+name+`","subject":"user-`+name+`","documentPatches":[{"a":{"x":5}}]}`)
	}
	if err := x.host.SetMetadata(t.Context(), "r", c.session.ID(), json.RawMessage(`{"sub":"another"}`)); err != nil {
		t.Fatal(err)
	}
	c.session.Receive([]byte(`{"type":"patch","messageId":"10","documentPatches":[{"a":{"x":5}}]}`))
	e.next("10", `{"timestamp":10,"time":"*","clientId":"ada","subject":"another","documentPatches":[{"a":{"x":5}}]}`)

	again := x.follow(changes+"?since=1", "Last-Event-ID", "3")
	again.next("10", `{"timestamp":10,"time":"*","clientId":"","subject":null,"documentPatches":[{"a":{"x":5}}]}`)

	c.receives(t, `"count":2`) // followers are hidden

	x.do("DELETE", "/v1/rooms/r", "").is(http.StatusNoContent, "")
	for e.lines.Scan() {
		if strings.HasPrefix(e.lines.Text(), "event") {
			t.Errorf("%s after the end", e.lines.Text())
		}
	}
	if e.lines.Err() != nil {
		t.Error(e.lines.Err())
	}
}

// streamRecorder is a response writer that exposes what was written.
type streamRecorder struct {
	*httptest.ResponseRecorder
	mu sync.Mutex
}

func (q *streamRecorder) Write(b []byte) (int, error) {
	q.mu.Lock()
	defer q.mu.Unlock()
	return q.ResponseRecorder.Write(b)
}

func (q *streamRecorder) text() string {
	q.mu.Lock()
	defer q.mu.Unlock()
	return q.Body.String()
}

// An idle stream sends heartbeats, and its session leaves when the caller disconnects.
func TestFollowersConnectAndDisconnect(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		rooms := room.NewManager(room.Config{})
		defer func() { _ = rooms.CloseAll(context.Background(), wire.CloseRestart) }()
		if _, err := rooms.Create(t.Context(), "r", nil); err != nil {
			t.Fatal(err)
		}
		handler, err := New(Config{Host: rooms})
		if err != nil {
			t.Fatal(err)
		}
		ctx, cancel := context.WithCancel(t.Context())
		r := httptest.NewRequestWithContext(ctx, http.MethodGet, changes, nil)
		r.Header.Set("Accept", eventStream)
		w := &streamRecorder{ResponseRecorder: httptest.NewRecorder()}
		done := make(chan struct{})
		go func() { handler.ServeHTTP(w, r); close(done) }()
		time.Sleep(2*heartbeat + time.Second)
		synctest.Wait()
		if w.text() != ":\n\n:\n\n" {
			t.Errorf("%q", w.text())
		}
		live, _ := rooms.Existing("r")
		if n := live.SessionCount(); n != 1 {
			t.Errorf("%d sessions", n)
		}
		cancel()
		<-done
		if n := live.SessionCount(); n != 0 {
			t.Errorf("%d sessions are left", n)
		}
	})
}

// A follower that falls behind is closed instead of missing frames.
func TestSlowFollower(t *testing.T) {
	f := &follower{wake: make(chan struct{}, 1)}
	f.Send(wire.NewFrame(make([]byte, 2*maxBehind))) // one message may be any size
	f.Send(wire.NewFrame(make([]byte, maxBehind)))
	f.Send(wire.NewFrame(make([]byte, 1)))
	f.Send(wire.NewFrame(make([]byte, 1)))
	frames, closed := f.take()
	if len(frames) != 2 || closed == nil || *closed != wire.CloseSlowConsumer {
		t.Errorf("%d frames, closed %v", len(frames), closed)
	}
}

func TestDescription(t *testing.T) {
	x := start(t)
	var spec struct {
		OpenAPI string
		Paths   map[string]map[string]struct{ OperationID string }
	}
	x.get("/v1/openapi.json").decode(&spec)
	page := x.get("/v1/docs")
	if spec.OpenAPI != "3.1.0" || len(spec.Paths) == 0 || page.status != http.StatusOK {
		t.Errorf("%v, docs with %d", spec, page.status)
	}
	for path, methods := range spec.Paths {
		for method, o := range methods {
			if want := strings.ToUpper(method) + " " + path; !strings.Contains(page.body, want) || !strings.Contains(page.body, `id="`+o.OperationID+`"`) {
				t.Errorf("/v1/docs lacks %s", want)
			}
		}
	}
	for _, outside := range []string{"<script", "http:", "https:", "src=", "@import", "url("} {
		if strings.Contains(page.body, outside) {
			t.Errorf("/v1/docs has %s", outside)
		}
	}
}

func TestMetrics(t *testing.T) {
	metrics := prometheus.NewRegistry()
	x := start(t, func(c *Config) { c.Registerer = metrics })
	x.create("r")
	x.get("/v1/rooms/r")
	x.get("/v1/rooms/s")
	x.get("/v1/rooms/t")
	x.follow(changes)
	families, err := metrics.Gather()
	if err != nil {
		t.Fatal(err)
	}
	got := map[string]float64{}
	for _, f := range families {
		for _, m := range f.GetMetric() {
			name := f.GetName()
			for _, l := range m.GetLabel() {
				name += " " + l.GetValue()
			}
			got[name] = m.GetCounter().GetValue() + m.GetGauge().GetValue()
		}
	}
	want := map[string]float64{
		"weft_api_requests_total getRoom 200": 1, "weft_api_requests_total getRoom 404": 2,
		"weft_api_streams": 1, "weft_api_slow_readers_total": 0,
	}
	if !maps.Equal(got, want) {
		t.Errorf("%v, want %v", got, want)
	}
	if _, err := New(Config{Host: x.host, Registerer: metrics}); err == nil {
		t.Error("the same metrics are registered twice")
	}
}

// lateHost applies a session's messages only after a while, as a cluster does.
type lateHost struct {
	room.Host
	arrive chan struct{}
}

type lateSession struct {
	room.Session
	arrive chan struct{}
}

func (h lateHost) Connect(ctx context.Context, id string, o room.ConnectOptions) (room.Session, error) {
	s, err := h.Host.Connect(ctx, id, o)
	return lateSession{s, h.arrive}, err
}

func (s lateSession) Receive(text []byte) {
	go func() {
		<-s.arrive
		s.Session.Receive(text)
	}()
}

func TestStreamBeginsAfterItsInitialDiff(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		rooms := room.NewManager(room.Config{Storage: new(store.Memory)})
		host := lateHost{rooms, make(chan struct{})}
		handler, err := New(Config{Host: host})
		if _, failed := rooms.Create(t.Context(), "r", nil); err != nil || failed != nil {
			t.Fatal(err, failed)
		}
		r, w := httptest.NewRequestWithContext(t.Context(), "GET", "/v1/rooms/r/changes", nil), httptest.NewRecorder()
		r.Header.Set("Accept", eventStream)
		var serving sync.WaitGroup
		serving.Go(func() { handler.ServeHTTP(w, r) })
		if synctest.Wait(); w.Flushed {
			t.Error("the response began before the room had answered")
		}
		close(host.arrive)
		if synctest.Wait(); !w.Flushed || w.Code != 200 {
			t.Errorf("the response has not begun: %d %s", w.Code, w.Body)
		}
		if err := rooms.CloseAll(t.Context(), wire.CloseRestart); err != nil {
			t.Error(err)
		}
		serving.Wait()
	})
}
