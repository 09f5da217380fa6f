package weft_test

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"io"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"runtime/debug"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"go.uber.org/goleak"

	"github.com/weftsync/weft"
	"github.com/weftsync/weft/internal/testutil/poll"
	"github.com/weftsync/weft/internal/testutil/program"
	"github.com/weftsync/weft/internal/testutil/redistest"
	"github.com/weftsync/weft/internal/wire/canvas"
	"github.com/weftsync/weft/room"
	"github.com/weftsync/weft/room/files"
	"github.com/weftsync/weft/room/rulesfile"
	"github.com/weftsync/weft/room/webhook"
	"github.com/weftsync/weft/store"
	"github.com/weftsync/weft/store/archive"
	"github.com/weftsync/weft/store/archive/archivetest"
	"github.com/weftsync/weft/wefttest"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// table is an application's storage.
type table struct{ rows sync.Map }

func (b *table) Load(_ context.Context, id string) (doc *weft.Snapshot, err error) {
	if text, ok := b.rows.Load(id); ok {
		err = json.Unmarshal(text.([]byte), &doc)
	}
	return doc, err
}

func (b *table) Save(_ context.Context, id string, doc *weft.Snapshot) error {
	text, err := json.Marshal(doc)
	b.rows.Store(id, text)
	return err
}

func (b *table) row(id string) string {
	text, _ := b.rows.Load(id)
	row, _ := text.([]byte)
	return string(row)
}

// singleAndCluster runs a test on one node, and on a cluster of two. start returns two servers, which may be the same.
func singleAndCluster(t *testing.T, test func(t *testing.T, start func(weft.Config) (a, b *wefttest.Server))) {
	t.Run("one node", func(t *testing.T) {
		test(t, func(c weft.Config) (a, b *wefttest.Server) {
			a = wefttest.Start(t, c)
			return a, a
		})
	})
	t.Run("cluster", func(t *testing.T) {
		if testing.Short() {
			t.Skip("it needs redis-server")
		}
		test(t, func(c weft.Config) (a, b *wefttest.Server) {
			nodes := wefttest.StartCluster(t, 2, c)
			return nodes[0], nodes[1]
		})
	})
}

func freeAddress(t *testing.T) string {
	address, err := program.FreeAddr()
	must(t, err)
	return address
}

// startRedis returns the URL of a Redis that outlasts a server.
func startRedis(t *testing.T) string {
	if testing.Short() {
		t.Skip("it needs redis-server")
	}
	address := freeAddress(t)
	t.Cleanup(redistest.Start(t, address, t.TempDir()).Kill)
	return "redis://" + address
}

// call sends a request to a handler, as a program on this machine would.
func call(h http.Handler, method, target, body string) (status int, answer string) {
	r := httptest.NewRequest(method, "http://127.0.0.1"+target, strings.NewReader(body))
	r.RemoteAddr = "127.0.0.1:1234"
	r.Header.Set("Authorization", "Bearer token")
	w := httptest.NewRecorder()
	h.ServeHTTP(w, r)
	return w.Code, w.Body.String()
}

var hookSecret = "whsec_" + strings.Repeat("A", 32)

func TestInvalidConfigFailsInOpen(t *testing.T) {
	const redis = "redis://127.0.0.1:1" // each case fails before it is dialed
	file := filepath.Join(t.TempDir(), "file")
	must(t, os.WriteFile(file, nil, 0o600))
	for _, c := range []struct {
		field  string
		config weft.Config
	}{
		{"Authorize", weft.Config{}},
		{"AllowedOrigins", weft.Config{Storage: new(table), NoLog: true, AllowedOrigins: []string{"app.example.com"}}},
		{"Storage", weft.Config{Storage: (*table)(nil)}},
		{"Storage", weft.Config{Storage: new(archive.Single)}},
		{"DataDir", weft.Config{Storage: new(table)}},
		{"DataDir", weft.Config{DataDir: file}},
		{"DataDir", weft.Config{DataDir: file, Storage: new(table)}},
		{"DataDir", weft.Config{DataDir: t.TempDir(), Redis: redis}},
		{"Files", weft.Config{Storage: new(table), NoLog: true, Files: &files.Config{}}},
		{"Files", weft.Config{Redis: redis, Files: &files.Config{}}},
		{"FileBackend", weft.Config{Storage: new(store.Memory), FileBackend: new(archivetest.Memory)}},
		{"Webhooks[0]", weft.Config{Storage: new(table), NoLog: true, Webhooks: []webhook.Endpoint{{URL: "http://127.0.0.1:1", Secret: hookSecret}}}},
		{"Redis", weft.Config{Redis: "localhost"}},
		{"Join", weft.Config{Join: []string{"127.0.0.1:1"}}},
		{"Join", weft.Config{Redis: redis, Join: []string{"127.0.0.1:port"}}},
		{"GossipKey", weft.Config{Redis: redis, GossipKey: "short"}},
	} {
		if c.field != "Authorize" {
			c.config.Authorize = authorize
		}
		c.config.Logger = slog.New(slog.DiscardHandler)
		server, err := weft.Open(t.Context(), c.config)
		wrong, ok := errors.AsType[*room.ConfigError](err)
		if server != nil || !ok || wrong.Field != "weft.Config."+c.field || strings.Contains(err.Error(), "--") {
			t.Errorf("%s: %v", c.field, err)
		}
		t.Log(err)
	}
}

func TestEachFieldWorksAloneAndInACluster(t *testing.T) {
	singleAndCluster(t, func(t *testing.T, start func(weft.Config) (a, b *wefttest.Server)) {
		var hooked program.Log
		endpoint := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) { io.Copy(&hooked, r.Body) }))
		t.Cleanup(endpoint.Close)
		rules, err := rulesfile.Parse([]byte("html: [Note.text]"), ".")
		must(t, err)
		var joined, patched, removed atomic.Int32
		boards := new(table)
		a, b := start(weft.Config{
			Storage: boards, Rules: rules, FileBackend: new(archivetest.Memory),
			Webhooks: []webhook.Endpoint{{URL: endpoint.URL, Secret: hookSecret}},
			FilterPatch: func(_ context.Context, _ room.SessionInfo, patches json.RawMessage) (json.RawMessage, error) {
				return bytes.ReplaceAll(patches, []byte("darn"), []byte("oh")), nil
			},
			OnSessionJoined:  func(room.SessionAdded) { joined.Add(1) },
			OnSessionRemoved: func(room.SessionRemoved) { removed.Add(1) },
			OnDocumentPatch:  func(room.DocumentPatch) { patched.Add(1) },
			Tune:             func(s *weft.Settings) { s.Webhooks.AllowPrivate = true },
		})
		ada, bob := a.Join("board", "ada"), b.Join("board", "bob")
		ada.Edit(`{"n1/Note":{"_exists":true,"text":"darn<script>alert(1)</script>"}}`)
		if got := bob.Read()["n1/Note"]["text"]; got != "oh" {
			t.Errorf("after the filter and the rules, the text is %v", got)
		}
		if _, metrics := call(a.Admin(), http.MethodGet, "/metrics", ""); !strings.Contains(metrics, "\nweft_rule_violations_total{") {
			t.Error("the violation is not in the metrics")
		}
		must(t, b.Rooms().Flush(t.Context(), "board"))
		if !strings.Contains(boards.row("board"), "n1/Note") {
			t.Errorf("after Flush, the table has %q", boards.row("board"))
		}
		const photo = "/?roomId=board&clientId=c&file=photo"
		if status, answer := call(a, http.MethodPut, photo, "pixels"); status != http.StatusCreated {
			t.Errorf("upload: %d %s", status, answer)
		}
		if _, answer := call(b, http.MethodGet, photo, ""); answer != "pixels" {
			t.Errorf("download: %s", answer)
		}
		ada.Close()
		poll.Until(t, "the callbacks", func() bool { return joined.Load() == 2 && patched.Load() == 1 && removed.Load() == 1 })
		poll.Until(t, "a webhook", func() bool { return strings.Contains(hooked.String(), "session.joined") })
	})
}

func TestBoardIsRemovedForGood(t *testing.T) {
	t.Parallel() // a room stays in Redis for ten seconds
	singleAndCluster(t, func(t *testing.T, start func(weft.Config) (a, b *wefttest.Server)) {
		endpoint := httptest.NewServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) {}))
		t.Cleanup(endpoint.Close)
		boards, photos := new(table), new(archivetest.Memory)
		a, b := start(weft.Config{
			Storage: boards, FileBackend: photos, Webhooks: []webhook.Endpoint{{URL: endpoint.URL, Secret: hookSecret}},
			Tune: func(s *weft.Settings) {
				const soon = 200 * time.Millisecond
				s.Webhooks.AllowPrivate = true
				s.Rooms.IdleTimeout, s.Rooms.NoticeInterval, s.Cluster.ArchiveInterval, s.Cluster.ColdAfter = soon, soon, soon, soon
			},
		})
		page := a.Join("board", "ada")
		page.Edit(`{"n1/Note":{"_exists":true}}`)
		page.Edit(`{"n2/Note":{"_exists":true}}`)
		call(a, http.MethodPut, "/?roomId=board&clientId=c&file=photo", "pixels")

		must(t, b.Rooms().Erase(t.Context(), "board", time.Hour, room.Guard{}))
		boards.rows.Delete("board")

		poll.Until(t, "the room to leave memory and Redis", func() bool {
			if alone, ok := a.Rooms().(*room.Manager); ok {
				return len(alone.RoomIDs()) == 0
			}
			one, _ := a.Rooms().ArchiveStatus()
			other, _ := b.Rooms().ArchiveStatus()
			return one.Cooled+other.Cooled > 0
		})
		must(t, errors.Join(a.Close(t.Context()), b.Close(t.Context())))
		if left, err := photos.List(t.Context(), "", "", 10); boards.row("board") != "" || len(left) > 0 || err != nil {
			t.Errorf("the table has %q, and the backend %q: %v", boards.row("board"), left, err)
		}
	})
}

func TestAdminHandler(t *testing.T) {
	registry := prometheus.NewRegistry()
	server := wefttest.Start(t, weft.Config{DataDir: t.TempDir(), Registerer: registry})
	server.Join("board", "ada").Edit(`{"n1/Note":{"_exists":true}}`)
	for path, want := range map[string]string{
		"/livez": "ok", "/readyz?verbose": "wal: ok", "/metrics": "\nweft_sessions 1\n", "/v1/rooms/board/document": "n1/Note",
	} {
		if status, answer := call(server.Admin(), http.MethodGet, path, ""); status != http.StatusOK || !strings.Contains(answer, want) {
			t.Errorf("%s: %d %s", path, status, answer)
		}
	}
	remote := httptest.NewRecorder()
	server.Admin().ServeHTTP(remote, httptest.NewRequest(http.MethodGet, "/v1/rooms", nil))
	if remote.Code != http.StatusForbidden || !strings.Contains(remote.Body.String(), "Settings.API.Access") {
		t.Errorf("another machine got %d %s", remote.Code, remote.Body)
	}
	if families, err := registry.Gather(); len(families) == 0 || err != nil {
		t.Errorf("the application's registry has %d metrics: %v", len(families), err)
	}
	must(t, server.Close(t.Context()))
	if families, _ := registry.Gather(); len(families) > 0 {
		t.Errorf("%d metrics outlast the server", len(families))
	}
	if status, _ := call(server.Admin(), http.MethodGet, "/readyz", ""); status != http.StatusServiceUnavailable {
		t.Errorf("/readyz answers %d after Close", status)
	}
}

func TestCloseSavesWithAContextThatHasEnded(t *testing.T) {
	limit := debug.SetMemoryLimit(-1)
	boards := new(table)
	server := wefttest.Start(t, weft.Config{Storage: boards, DataDir: t.TempDir()})
	page := server.Join("board", "ada")
	page.Edit(`{"n1/Note":{"_exists":true}}`)
	ended, cancel := context.WithTimeout(t.Context(), 0)
	defer cancel()
	if err := server.Close(ended); err != nil || !strings.Contains(boards.row("board"), "n1/Note") {
		t.Errorf("the table has %q: %v", boards.row("board"), err)
	}
	if now := debug.SetMemoryLimit(-1); now != limit {
		t.Errorf("the process's memory limit has changed to %d", now)
	}
}

// savingFunc is a storage without rooms.
type savingFunc func(context.Context) error

func (savingFunc) Load(context.Context, string) (*weft.Snapshot, error) { return nil, nil }

func (f savingFunc) Save(ctx context.Context, _ string, _ *weft.Snapshot) error { return f(ctx) }

func TestCloseCountsTheUnsavedRoomsAndSaysWhy(t *testing.T) {
	errFull := errors.New("the table is full")
	var saveDeadline atomic.Pointer[time.Time]
	server, err := weft.Open(t.Context(), weft.Config{
		Authorize: authorize, Logger: slog.New(slog.DiscardHandler), NoLog: true,
		Storage: savingFunc(func(ctx context.Context) error {
			if deadline, ok := ctx.Deadline(); ok {
				saveDeadline.Store(&deadline)
			}
			return errFull
		}),
	})
	must(t, err)
	web := httptest.NewServer(server)
	defer web.Close()
	for _, board := range []string{"one", "two"} {
		page, err := canvas.Dial(t.Context(), canvas.URL("ws://"+web.Listener.Addr().String(), board, "page", "ada's token"))
		must(t, err)
		must(t, page.Send(t.Context(), canvas.Patch("edit", `[{"n1/Note":{"_exists":true}}]`)))
		must(t, page.Await(t.Context(), func(m canvas.Message) bool { return m.Type == "ack" }))
		page.CloseNow()
	}
	ctx, cancel := context.WithTimeout(t.Context(), 2*time.Second)
	defer cancel()
	err = server.Close(ctx)
	if !errors.Is(err, errFull) || !strings.Contains(err.Error(), "not saved: 2") {
		t.Errorf("Close returned %v", err)
	}
	if deadline, _ := ctx.Deadline(); saveDeadline.Load().Before(deadline) {
		t.Error("saving did not get the time that the drain left")
	}
}

func TestWALWithCustomStorageSurvivesACrash(t *testing.T) {
	dir, crashed := t.TempDir(), t.TempDir()
	page := wefttest.Start(t, weft.Config{Storage: new(table), DataDir: dir}).Join("board", "ada")
	page.Edit(`{"n1/Note":{"_exists":true}}`)
	page.Edit(`{"n2/Note":{"_exists":true}}`)
	must(t, os.CopyFS(crashed, os.DirFS(dir)))
	if got := wefttest.Start(t, weft.Config{Storage: new(table), DataDir: crashed}).Join("board", "bob").Read(); len(got) != 2 {
		t.Error(got)
	}
}

func TestNewNodeTakesTheArchiveOver(t *testing.T) {
	t.Parallel()
	if testing.Short() {
		t.Skip("a handover takes seconds")
	}
	c := archive.Config{Backend: new(archivetest.Memory)}
	_, err := archive.Init(t.Context(), c)
	must(t, err)
	start := func() *wefttest.Server {
		kept, err := archive.Open(t.Context(), c)
		must(t, err)
		return wefttest.Start(t, weft.Config{Storage: kept})
	}
	old := start()
	old.Join("board", "ada").Edit(`{"n1/Note":{"_exists":true}}`)
	next := start()
	if got := next.Join("board", "bob").Read(); len(got) != 1 {
		t.Error(got)
	}
	if status, answer := call(old.Admin(), http.MethodGet, "/readyz", ""); status != http.StatusServiceUnavailable {
		t.Errorf("the old node's /readyz: %d %s", status, answer)
	}
	must(t, next.Close(t.Context()))
	poll.Until(t, "the old node to ask for a restart", func() bool {
		status, _ := call(old.Admin(), http.MethodGet, "/livez", "")
		return status == http.StatusServiceUnavailable
	})
}

func TestDownloadsFromAColdRoomDoNotReadItsDocument(t *testing.T) {
	if testing.Short() {
		t.Skip("it needs redis-server")
	}
	t.Parallel()
	var documentReads atomic.Int32
	c := archive.Config{Backend: archivetest.Intercepted{Backend: new(archivetest.Memory), Around: func(_ context.Context, op, key string, call func() error) error {
		if op == "get" && strings.HasPrefix(key, "data/") {
			documentReads.Add(1)
		}
		return call()
	}}}
	_, err := archive.Init(t.Context(), c)
	must(t, err)
	kept, err := archive.Open(t.Context(), c)
	must(t, err)
	server := wefttest.StartCluster(t, 1, weft.Config{Storage: kept, Files: &files.Config{}, Tune: func(s *weft.Settings) {
		s.Cluster.ArchiveInterval, s.Cluster.ColdAfter = time.Second, time.Second
	}})[0]
	download := func(client string) int {
		status, _ := call(server, http.MethodGet, "/?roomId=board&file=photo&clientId="+client, "")
		return status
	}
	page := server.Join("board", "ada")
	page.Edit(`{"n1/Note":{"_exists":true}}`)
	page.Close()
	call(server, http.MethodPut, "/?roomId=board&file=photo&clientId=c", "pixels")
	must(t, server.Rooms().Ban(t.Context(), "board", "early", time.Hour, ""))
	poll.Until(t, "the room to go cold", func() bool {
		status, _ := server.Rooms().ArchiveStatus()
		return status.Cooled > 0
	})
	documentReads.Store(0)
	if banned, other := download("early"), download("late"); banned != http.StatusForbidden || other != http.StatusOK || documentReads.Load() > 0 {
		t.Errorf("a banned page got %d and another %d, after %d reads of the document", banned, other, documentReads.Load())
	}
	must(t, server.Rooms().Ban(t.Context(), "board", "late", time.Hour, ""))
	if status := download("late"); status != http.StatusForbidden {
		t.Errorf("after its ban, a page got %d", status)
	}
}
