package wsconn

import (
	"context"
	"errors"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/weftsync/weft/authz"
	"github.com/weftsync/weft/internal/testutil/program"
	"github.com/weftsync/weft/internal/wire/canvas"
	"github.com/weftsync/weft/room"
	"github.com/weftsync/weft/room/protocol"
)

// contextStorage honours its context, as a database does.
type contextStorage struct{ saved atomic.Int32 }

func (*contextStorage) Load(context.Context, string) (*room.Snapshot, error) { return nil, nil }

func (s *contextStorage) Save(ctx context.Context, _ string, doc *room.Snapshot) error {
	if ctx.Err() == nil {
		s.saved.Store(int32(doc.Len()))
	}
	return ctx.Err()
}

func serverFor(t *testing.T, c Config) *Server {
	t.Helper()
	c.Authorizer = authz.Insecure{}
	s, err := NewServer(c)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = s.End(EndConfig{}) })
	return s
}

func TestEndWithoutTimeoutsSaves(t *testing.T) {
	storage := new(contextStorage)
	rooms := room.NewManager(room.Config{Storage: storage, SaveInterval: time.Hour})
	s := serverFor(t, Config{Rooms: rooms})
	conn := Accept(t.Context(), AcceptOptions{Socket: quietSocket{make(chan struct{})}, URL: "/?roomId=r&clientId=c&token=t", Rooms: rooms, Authorizer: authz.Insecure{}})
	defer conn.OnClose()
	if _, err := conn.Ready(t.Context()); err != nil {
		t.Fatal(err)
	}
	conn.OnMessage([]byte(canvas.Patch("1", `[{"a/Note":{"_exists":true}}]`)))
	if err := s.End(EndConfig{}); err != nil || storage.saved.Load() != 1 {
		t.Errorf("%d notes are saved: %v", storage.saved.Load(), err)
	}
}

func TestRoomsThatCannotOpenAreRefusedAtTheStart(t *testing.T) {
	rooms := room.NewManager(room.Config{Storage: new(contextStorage), WAL: room.WALInStorage})
	defer rooms.CloseAll(t.Context(), protocol.CloseRestart)
	_, err := NewServer(Config{Rooms: rooms, Authorizer: authz.Insecure{}})
	if wrong, ok := errors.AsType[*room.ConfigError](err); !ok || wrong.Field != "room.Config.WAL" {
		t.Error(err)
	}
}

func TestAcceptHonoursItsServersOrigins(t *testing.T) {
	rooms := room.NewManager(room.Config{})
	s := serverFor(t, Config{Rooms: rooms, AllowedOrigins: []string{"https://app.example.com"}})
	for from, admitted := range map[string]bool{"https://app.example.com": true, "": true, "https://other.example.com": false} {
		r := httptest.NewRequest(http.MethodGet, "/?roomId=r&clientId=c&token=t", nil)
		r.Header.Set("Origin", from)
		conn := Accept(t.Context(), AcceptOptions{Socket: quietSocket{make(chan struct{})}, URL: r.URL.String(), Request: r, Rooms: rooms, Authorizer: authz.Insecure{}, Server: s})
		if _, err := conn.Ready(t.Context()); (err == nil) != admitted {
			t.Errorf("%q: %v", from, err)
		}
		conn.OnClose()
	}
}

func TestMiddlewareThatPreventsTheUpgradeIsNamed(t *testing.T) {
	var lines program.Log
	s := serverFor(t, Config{Rooms: room.NewManager(room.Config{}), Logger: slog.New(slog.NewTextHandler(&lines, nil))})
	web := httptest.NewServer(http.TimeoutHandler(s, time.Minute, ""))
	defer web.Close()
	_, err := canvas.Dial(t.Context(), canvas.URL(web.URL, "r", "c", "token"))
	if err == nil || !strings.Contains(err.Error(), "middleware") || !strings.Contains(lines.String(), "http.timeoutWriter") {
		t.Errorf("the page got %v, and the log has: %s", err, &lines)
	}
}

// Such a socket costs no handler's goroutine, and keeps nothing of its request.
func TestHandlerReturnsAtOnceIfTheAuthorizerReadsNoRequest(t *testing.T) {
	s, returned := serverFor(t, Config{Rooms: room.NewManager(room.Config{})}), make(chan struct{})
	web := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		defer close(returned)
		s.ServeHTTP(w, r)
	}))
	defer web.Close()
	page, err := canvas.Dial(t.Context(), canvas.URL(web.URL, "r", "c", "token"))
	if err != nil {
		t.Fatal(err)
	}
	defer page.CloseNow()
	<-returned
	if err := page.Edit(t.Context(), "1", `[{"a/Note":{"_exists":true}}]`); err != nil {
		t.Error(err)
	}
}
