package roomhttp

import (
	"context"
	"encoding/json"
	"io"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"reflect"
	"strings"
	"testing"
	"time"

	"go.uber.org/goleak"

	"github.com/weftsync/weft/internal/driver"
	"github.com/weftsync/weft/room"
	"github.com/weftsync/weft/room/protocol"
	"github.com/weftsync/weft/store"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

// fixture is a server with rooms.
type fixture struct {
	*testing.T
	host   room.Host
	server *httptest.Server
}

// start serves the rooms of a single node, with the given config changes.
func start(t *testing.T, change ...func(*Config)) *fixture {
	t.Helper()
	rooms := room.NewManager(room.Config{Storage: new(store.Memory)})
	t.Cleanup(func() {
		if err := rooms.CloseAll(context.Background(), protocol.CloseRestart); err != nil {
			t.Error(err)
		}
	})
	return serve(t, rooms, change...)
}

func serve(t *testing.T, host room.Host, change ...func(*Config)) *fixture {
	t.Helper()
	c := Config{Host: host, Node: "n1"}
	for _, f := range change {
		f(&c)
	}
	handler, err := New(c)
	if err != nil {
		t.Fatal(err)
	}
	server := httptest.NewServer(handler)
	t.Cleanup(server.Close)
	return &fixture{t, host, server}
}

// stub is the base of a host that has only the methods that a test gives it.
type stub struct{ room.Host }

func (stub) Driver() driver.Host {
	return driver.Host{Env: driver.NewEnv("", nil), Resident: func(string) int { return 0 }, EvictIdle: func() {}}
}

func (x *fixture) create(id string) {
	x.Helper()
	if _, err := x.host.Create(x.Context(), id, nil); err != nil {
		x.Fatal(err)
	}
}

// socket is a client's socket.
type socket struct {
	session room.Session
	frames  chan string
	closed  chan protocol.Close
}

func (s *socket) Send(f protocol.Frame)  { s.frames <- string(f.Text()) }
func (s *socket) Close(c protocol.Close) { s.closed <- c }

func (x *fixture) connect(id, client string) *socket {
	x.Helper()
	s := &socket{frames: make(chan string, 1000), closed: make(chan protocol.Close, 10)}
	var err error
	s.session, err = x.host.Connect(x.Context(), id, room.ConnectOptions{
		Socket: s, Client: client, Grant: room.Grant{Permission: room.ReadWrite, Metadata: json.RawMessage(`{"subject":"user-` + client + `"}`)},
	})
	if err != nil {
		x.Fatal(err)
	}
	x.Cleanup(s.session.Leave)
	return s
}

// receives waits for a frame that contains text.
func (s *socket) receives(t *testing.T, text string) {
	t.Helper()
	for {
		select {
		case f := <-s.frames:
			if strings.Contains(f, text) {
				return
			}
		case <-time.After(30 * time.Second):
			t.Fatalf("no frame with %s", text)
		}
	}
}

func textLog(w io.Writer) *slog.Logger { return slog.New(slog.NewTextHandler(w, nil)) }

// answer is the response to a request.
type answer struct {
	x      *fixture
	status int
	header http.Header
	body   string
}

// do sends a request. headers alternates names and values.
func (x *fixture) do(method, path, body string, headers ...string) *answer {
	x.Helper()
	r, err := http.NewRequestWithContext(x.Context(), method, x.server.URL+path, strings.NewReader(body))
	if err != nil {
		x.Fatal(err)
	}
	for i := 0; i < len(headers); i += 2 {
		r.Header.Add(headers[i], headers[i+1])
	}
	response, err := x.server.Client().Do(r)
	if err != nil {
		x.Fatal(err)
	}
	defer response.Body.Close()
	text, err := io.ReadAll(response.Body)
	if err != nil {
		x.Fatal(err)
	}
	return &answer{x, response.StatusCode, response.Header, string(text)}
}

func (x *fixture) get(path string, headers ...string) *answer {
	x.Helper()
	return x.do(http.MethodGet, path, "", headers...)
}

// is checks a response. "*" matches any value except null.
func (a *answer) is(status int, body string) *answer {
	a.x.Helper()
	var got, want any
	if body != "" && json.Unmarshal([]byte(body), &want) != nil {
		a.x.Fatalf("%s is not JSON", body)
	}
	if a.body != "" && json.Unmarshal([]byte(a.body), &got) != nil {
		a.x.Errorf("%d with %.1000s, which is not JSON", a.status, a.body)
		return a
	}
	if a.status != status || !matches(got, want) {
		a.x.Errorf("%d with %.1000s, want %d with %.1000s", a.status, a.body, status, body)
	}
	return a
}

func (a *answer) decode(to any) {
	a.x.Helper()
	if err := json.Unmarshal([]byte(a.body), to); err != nil || a.status/100 != 2 {
		a.x.Fatalf("%d with %.1000s", a.status, a.body)
	}
}

func matches(got, want any) bool {
	switch want := want.(type) {
	case string:
		return want == "*" && got != nil || got == want
	case map[string]any:
		object, ok := got.(map[string]any)
		same := ok && len(object) == len(want)
		for name, value := range want {
			same = same && matches(object[name], value)
		}
		return same
	case []any:
		list, ok := got.([]any)
		same := ok && len(list) == len(want)
		for i := 0; same && i < len(list); i++ {
			same = matches(list[i], want[i])
		}
		return same
	}
	return reflect.DeepEqual(got, want)
}
