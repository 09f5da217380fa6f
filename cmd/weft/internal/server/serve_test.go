package server

import (
	"bytes"
	"context"
	"crypto/ed25519"
	"fmt"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"go.uber.org/goleak"

	"github.com/weftsync/weft/cmd/weft/internal/cli"
	"github.com/weftsync/weft/cmd/weft/internal/clitest"
	"github.com/weftsync/weft/internal/testutil/poll"
	"github.com/weftsync/weft/internal/wire/canvas"
)

// TestMain runs the test binary as weft for tests that need a process to kill.
func TestMain(m *testing.M) {
	if os.Getenv(runAsWeft) != "" {
		os.Exit(weft.Main(context.Background(), nil, os.Args[1:], os.Stdout, os.Stderr))
	}
	goleak.VerifyTestMain(settling{m})
}

// settling gives goroutines time to end after the tests. A gossip probe of a paused node outlives its own node by seconds.
type settling struct{ m *testing.M }

func (s settling) Run() int {
	status := s.m.Run()
	ctx, cancel := context.WithTimeout(context.Background(), poll.Timeout)
	defer cancel()
	_ = poll.Wait(ctx, func() bool { return status != 0 || goleak.Find() == nil }) // the caller reports what is left
	return status
}

const runAsWeft = "WEFT_TEST_PROCESS"

// shortenTimeout lowers a time-out until the test ends. The test must not be parallel, or have a server yet.
func shortenTimeout(t *testing.T, timeout *time.Duration) {
	usual := *timeout
	*timeout = 100 * time.Millisecond
	t.Cleanup(func() { *timeout = usual })
}

var weft = clitest.Weft(func(p *cli.Program) []cli.Command { return []cli.Command{Command(p)} })

func TestServeLifecycle(t *testing.T) {
	dir := t.TempDir()
	s := weft.Start(t, clitest.WithSecret, "--data-dir", dir, "--save-interval", "1h")
	for _, path := range []string{"/livez", "/readyz"} {
		if status, body, _ := clitest.Get(t, s.Admin, path); status != http.StatusOK || body != "ok\n" {
			t.Errorf("%s: %d %q", path, status, body)
		}
	}
	if status, body, _ := clitest.Get(t, s.Listen, "/"); status != http.StatusUpgradeRequired || len(body) > 200 {
		t.Errorf("a plain request: %d %q", status, body)
	}

	s.IsRefused(t, clitest.Mint(t, "another"))
	conn := s.Dial(t, "r", clitest.Mint(t, "r"))
	clitest.Send(t, conn, `{"type":"patch","messageId":"m","documentPatches":[{"k/A":{"_exists":true,"n":42}}]}`)
	clitest.AwaitText(t, conn, `"ack"`)
	_, metrics, _ := clitest.Get(t, s.Admin, "/metrics")
	for _, want := range []string{"\nweft_connections ", "\nweft_sessions 1\n", "\nweft_rooms 1\n", "\ngo_goroutines ", "\nprocess_cpu_seconds_total ", "\ngo_build_info{", "\nweft_build_info{commit=\""} {
		if !strings.Contains("\n"+metrics, want) {
			t.Errorf("%q is not in the metrics:\n%s", want, metrics)
		}
	}
	if status, _, _ := clitest.Get(t, s.Admin, "/debug/pprof/"); status != http.StatusNotFound {
		t.Errorf("pprof without --pprof: %d", status)
	}

	s.Stop()
	if end := clitest.AwaitClose(t, conn); end.Code != 1012 {
		t.Errorf("at the end the socket is %v, want 1012", end)
	}
	if code := s.Wait(t); code != cli.ExitOK {
		t.Errorf("status %d:\n%s", code, s.Log)
	}
	saved, err := os.ReadFile(filepath.Join(dir, "r.json"))
	if err != nil || !bytes.Contains(saved, []byte(`"n":42`)) {
		t.Errorf("saved %q, %v", saved, err)
	}
	if _, err := net.DialTimeout("tcp", s.Listen, poll.Timeout); err == nil {
		t.Error("it still listens")
	}
}

func TestDevelopmentMode(t *testing.T) {
	s := weft.Start(t, nil, "--dev", "--store", "memory", "--pprof")
	if !strings.Contains(s.Log.String(), "development mode") || strings.Contains(s.Log.String(), "everyone who can reach") {
		t.Errorf("want the warning for a loopback address:\n%s", s.Log)
	}
	status, page, header := clitest.Get(t, s.Listen, "/")
	if !strings.HasPrefix(header.Get("Content-Type"), "text/html") || !strings.Contains(page, "<title>") {
		t.Errorf("the playground: %d %s", status, page)
	}
	conn := s.Dial(t, "r", "anything")
	clitest.Send(t, conn, canvas.Hello)
	clitest.AwaitText(t, conn, `"synced"`)
	conn.CloseNow()
	if status, body, _ := clitest.Get(t, s.Admin, "/debug/pprof/"); status != http.StatusOK || !strings.Contains(body, "goroutine") {
		t.Errorf("pprof: %d", status)
	}
	if status, body, _ := clitest.Get(t, s.Admin, "/debug/pprof/cmdline"); status != http.StatusNotFound {
		t.Errorf("the command line is shown: %q", body)
	}
	if code := s.End(t); code != cli.ExitOK {
		t.Errorf("status %d:\n%s", code, s.Log)
	}
}

func TestWithoutAdminServer(t *testing.T) {
	s := weft.Start(t, clitest.WithSecret, "--admin-listen", "", "--store", "memory")
	if s.Admin != "" {
		t.Errorf("the admin server is at %s", s.Admin)
	}
	if code := s.End(t); code != cli.ExitOK {
		t.Errorf("status %d:\n%s", code, s.Log)
	}
}

func TestUnknownVariableIsLogged(t *testing.T) {
	env := map[string]string{"WEFT_AUTH_JWT_SECRET": clitest.Secret, "WEFT_SAVE_INTERVALL": clitest.Secret}
	s := weft.Start(t, env, "--store", "memory")
	if !strings.Contains(s.Log.String(), "WEFT_SAVE_INTERVALL") || !strings.Contains(s.Log.String(), "did you mean WEFT_SAVE_INTERVAL?") {
		t.Errorf("no warning:\n%s", s.Log)
	}
}

func TestAddressInUse(t *testing.T) {
	taken, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer taken.Close()
	for _, setting := range []string{"listen", "admin-listen"} {
		s := weft.Launch(t, clitest.WithSecret, "--store", "memory", "--"+setting, taken.Addr().String())
		if code := s.Wait(t); code != cli.ExitFailed || !strings.Contains(s.Log.String(), `"error":"`+setting+": listen tcp ") {
			t.Errorf("status %d:\n%s", code, s.Log)
		}
	}
}

// Save failures show in /readyz while weft runs, and in its exit status.
func TestRoomsThatCannotBeSaved(t *testing.T) {
	t.Parallel()
	dir := filepath.Join(t.TempDir(), "data")
	s := weft.Start(t, clitest.WithSecret, "--data-dir", dir, "--save-interval", "10ms", "--shutdown-timeout", "1s")
	conn := s.Dial(t, "a room", clitest.Mint(t, "a room"))
	clitest.AwaitText(t, conn, `"clientCount"`) // the room is loaded
	if err := os.RemoveAll(dir); err != nil {
		t.Fatal(err)
	}
	clitest.Send(t, conn, `{"type":"patch","messageId":"m","documentPatches":[{"k/A":{"_exists":true}}]}`)
	s.Await(t, "the room was not saved")
	if status, body, _ := clitest.Get(t, s.Admin, "/readyz"); status != http.StatusServiceUnavailable || !strings.HasPrefix(body, "1 room is not saved:\n\"a room\": ") {
		t.Errorf("/readyz: %d %s", status, body)
	}
	if status, _, _ := clitest.Get(t, s.Admin, "/livez"); status != http.StatusOK {
		t.Errorf("/livez: %d", status)
	}
	conn.CloseNow()
	if code := s.End(t); code != cli.ExitFailed || !strings.Contains(s.Log.String(), "rooms that were not saved: 1") {
		t.Errorf("status %d:\n%s", code, s.Log)
	}
}

func TestDataFolderInUse(t *testing.T) {
	dir := t.TempDir()
	weft.Start(t, clitest.WithSecret, "--data-dir", dir)
	second := weft.Launch(t, clitest.WithSecret, "--data-dir", dir)
	if code := second.Wait(t); code != cli.ExitFailed || !strings.Contains(second.Log.String(), "another process is using it") {
		t.Errorf("status %d:\n%s", code, second.Log)
	}
}

// A signal during startup shuts weft down cleanly.
func TestShutdownBeforeReady(t *testing.T) {
	var log bytes.Buffer
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	code := weft.Main(ctx, clitest.WithSecret, clitest.Serve("--admin-listen", "", "--data-dir", t.TempDir()), &log, &log)
	if code != cli.ExitOK {
		t.Errorf("status %d:\n%s", code, &log)
	}
}

// While weft waits for a key set, it is live but not ready.
func TestReadyzWhileStarting(t *testing.T) {
	asked, answer := make(chan struct{}), make(chan struct{})
	key, _, err := ed25519.GenerateKey(nil)
	succeeds(t, err)
	keys := &http.Server{Handler: http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		close(asked)
		<-answer
		fmt.Fprint(w, keySetOf(key))
	})}
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	var served sync.WaitGroup
	served.Go(func() { _ = keys.Serve(l) })
	defer served.Wait()
	defer keys.Close()

	admin := clitest.FreeAddr(t)
	s := weft.Launch(t, nil, "--store", "memory", "--auth-jwks-url", "http://"+l.Addr().String(), "--admin-listen", admin)
	select {
	case <-asked:
	case <-time.After(poll.Timeout):
		t.Fatal("the key set was not fetched")
	}
	if status, body, _ := clitest.Get(t, admin, "/livez"); status != http.StatusOK || body != "ok\n" {
		t.Errorf("/livez: %d %q", status, body)
	}
	if status, body, _ := clitest.Get(t, admin, "/readyz"); status != http.StatusServiceUnavailable || body != "starting\nloading the key set that verifies tokens\n" {
		t.Errorf("/readyz: %d %q", status, body)
	}
	close(answer)
	s.Await(t, "ready")
	if status, body, _ := clitest.Get(t, admin, "/readyz"); status != http.StatusOK {
		t.Errorf("/readyz: %d %q", status, body)
	}
}

func TestClickable(t *testing.T) {
	for address, want := range map[string]string{
		"[::]:8080": "http://localhost:8080/", "0.0.0.0:80": "http://localhost:80/", "127.0.0.1:1": "http://127.0.0.1:1/", "[::1]:1": "http://[::1]:1/",
	} {
		if got := clickable(address); got != want {
			t.Errorf("%s: %s", address, got)
		}
	}
}
