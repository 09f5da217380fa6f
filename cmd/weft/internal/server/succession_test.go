package server

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/weftsync/weft/authz"
	"github.com/weftsync/weft/authz/apikeys"
	"github.com/weftsync/weft/cmd/weft/internal/cli"
	"github.com/weftsync/weft/cmd/weft/internal/clitest"
	"github.com/weftsync/weft/cmd/weft/internal/settings"
	"github.com/weftsync/weft/internal/assembly"
	"github.com/weftsync/weft/internal/driver"
	"github.com/weftsync/weft/internal/wire/canvas"
	"github.com/weftsync/weft/store/archive"
	"github.com/weftsync/weft/store/archive/archivetest"
	"github.com/weftsync/weft/store/archive/location"
)

func succeeds(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func initArchive(t *testing.T, b archive.Backend) *archive.Archive {
	_, err := archive.Init(t.Context(), archive.Config{Backend: b})
	succeeds(t, err)
	a, err := archive.Open(t.Context(), archive.Config{Backend: b})
	succeeds(t, err)
	return a
}

func wantHolder(t *testing.T, a *archive.Archive, want string) {
	t.Helper()
	if name, held, err := a.Holder(t.Context()); name != want || !held {
		t.Fatalf("the archive names %q (held: %v, %v), want %q", name, held, err, want)
	}
}

// onPlatform returns a new archive, the environment of its instances, and their API key.
func onPlatform(t *testing.T) (a *archive.Archive, env map[string]string, key string) {
	url := "file://" + t.TempDir()
	b, _, closeAuthorizer, err := location.Create(t.Context(), url)
	succeeds(t, err)
	t.Cleanup(closeAuthorizer)
	key, hash := apikeys.New()
	return initArchive(t, b), map[string]string{
		"WEFT_ONE_PORT": "true", "WEFT_ARCHIVE_URL": url, "WEFT_AUTH_JWT_SECRET": clitest.Secret,
		"WEFT_API_KEYS": fmt.Sprintf("[{id: ops, sha256: %s, scopes: [rooms:read, nodes]}]", hash),
	}, key
}

func TestHandoverWaitsForAnAuthorizedRequest(t *testing.T) {
	if testing.Short() {
		t.Skip("waits for answers to probes")
	}
	t.Parallel()
	for _, first := range []string{"socket", "API call"} {
		t.Run(first, func(t *testing.T) {
			t.Parallel()
			a, env, key := onPlatform(t)
			shared := append(newApplication(t).flags(t), "--data-dir", t.TempDir())
			old := weft.Start(t, env, append(shared, "--node-name", "old")...)
			next := weft.Start(t, env, append(shared, "--node-name", "new")...)
			expectAt(t, next.Listen, []exchange{
				{"GET /", "", 200, "<html"},
				{"GET /v1/rooms", "wrong", 401, "unknown API key"},
				{"GET /metrics", key, 200, "weft_connections 0"},
				{"GET /readyz?verbose", key, 200, "standing by"},
			})
			if _, err := canvas.Dial(t.Context(), canvas.URL("ws://"+next.Listen, "r", "c", clitest.Mint(t, "other"))); err == nil {
				t.Error("a token for another room was accepted")
			}
			page := old.Join(t, "r")
			succeeds(t, page.Edit(t.Context(), "m", `[{"late/Note":{"_exists":true}}]`))
			_ = page.CloseNow()
			wantHolder(t, a, "old")
			if first == "socket" {
				_ = next.Join(t, "r").CloseNow()
			}
			expectAt(t, next.Listen, []exchange{{"GET /v1/rooms/r/document", key, 200, "late/Note"}})
			wantHolder(t, a, "new")
			if strings.Contains(next.Log.String(), "temporary folder") {
				t.Errorf("the webhook queue was not handed over:\n%s", next.Log)
			}
		})
	}
}

func TestSuccessorThatCannotStartRequestsNoHandover(t *testing.T) {
	t.Parallel()
	a, env, _ := onPlatform(t)
	env["WEFT_ONE_PORT"] = "false"
	weft.Start(t, env, "--node-name", "old")
	for _, damaged := range []string{"room.json", assembly.WebhookFolder} {
		dir := t.TempDir()
		succeeds(t, os.WriteFile(filepath.Join(dir, damaged), []byte("{"), 0o600))
		if next := weft.Launch(t, env, append(newApplication(t).flags(t), "--data-dir", dir)...); next.Wait(t) == 0 {
			t.Errorf("with a damaged %s:\n%s", damaged, next.Log)
		}
		wantHolder(t, a, "old")
	}
}

// The node "waiting" starts while the node "other" has the archive. A virtual minute passes after each event.
func TestWhoTakesTheArchive(t *testing.T) {
	for _, c := range []struct {
		replaced       bool
		events, holder string
		ready          bool
	}{
		{false, "", "other", true},
		{false, "stall", "other", true},
		{false, "request", "waiting", true},
		{false, "stop", "waiting", true},
		{false, "silence", "waiting", true},
		{true, "request", "other", false},
		{true, "silence", "other", true},
		{true, "silence answer request", "other", false},
		{true, "silence request", "waiting", true},
		{true, "silence answer stop", "waiting", false}, // ready once its rooms are open
	} {
		t.Run(fmt.Sprint("replaced ", c.replaced, " ", c.events), func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				var silent atomic.Bool
				objects := new(archivetest.Memory)
				a := initArchive(t, objects)
				other, err := initArchive(t, archivetest.Intercepted{Backend: objects, Around: func(_ context.Context, _, _ string, call func() error) error {
					if silent.Load() {
						return errors.New("cut off")
					}
					return call()
				}}).Single(t.Context(), archive.SingleConfig{Name: "other"})
				succeeds(t, err)
				defer other.Close(t.Context())

				s := newServer(&settings.Server{OnePort: true, StartTimeout: 20 * time.Second}, nil, cli.Build{}, slog.New(slog.DiscardHandler))
				s.node = assembly.New(s.nodeConfig(nil))
				succeeds(t, s.node.Authorize(authz.Insecure{}))
				s.replaced, s.standby, s.port = c.replaced, &standby{host: driver.Host{Env: s.node.Env}}, &clientPort{memory: &memory{}}
				defer assembly.Background(func(ctx context.Context) {
					single, err := s.takeArchive(ctx, a, archive.SingleConfig{Name: "waiting"})
					s.abandonPort()
					if <-ctx.Done(); err == nil {
						_ = single.Close(t.Context())
					}
				})()
				time.Sleep(time.Minute)
				for event := range strings.FieldsSeq(c.events) {
					switch event {
					case "request":
						s.standby.requestRooms(t.Context())
					case "stop":
						succeeds(t, other.Close(t.Context()))
					case "stall":
						silent.Store(true)
						time.AfterFunc(10*time.Second, func() { silent.Store(false) })
					default:
						silent.Store(event == "silence")
					}
					time.Sleep(time.Minute)
				}
				wantHolder(t, a, c.holder)
				if troubles := s.node.Health.Problems(); (len(troubles) == 0) != c.ready {
					t.Errorf("/readyz lists %q", troubles)
				}
			})
		})
	}
}
