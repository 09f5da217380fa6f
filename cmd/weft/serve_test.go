package main

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/weftsync/weft/authz/jwtauth"
	"github.com/weftsync/weft/internal/canvas"
)

// patience bounds every wait; a test that passes waits much less.
const patience = 20 * time.Second

// instance is `weft serve` running in this process.
type instance struct {
	listen, admin string // host:port
	log           *logLines
	stop          context.CancelFunc
	status        chan int
}

// start runs `weft serve` with free ports and a JSON log until it is ready.
// The test's end stops it.
func start(t *testing.T, env map[string]string, args ...string) *instance {
	t.Helper()
	s := launch(t, env, args...)
	ready, ok := s.log.await("ready", s.status)
	if !ok {
		t.Fatalf("weft is not ready:\n%s", s.log)
	}
	s.listen, s.admin = ready["listen"].(string), ready["admin"].(string)
	return s
}

func launch(t *testing.T, env map[string]string, args ...string) *instance {
	t.Helper()
	return launchWithout(t, env, append([]string{"--data-dir", t.TempDir()}, args...)...)
}

// launchWithout is launch without a data folder.
func launchWithout(t *testing.T, env map[string]string, args ...string) *instance {
	t.Helper()
	ctx, cancel := context.WithCancel(context.Background())
	s := &instance{log: newLogLines(), stop: cancel, status: make(chan int, 1)}
	all := append([]string{"weft", "serve", "--listen", "127.0.0.1:0", "--admin-listen", "127.0.0.1:0", "--log-format", "json"}, args...)
	var ended sync.WaitGroup
	ended.Go(func() { s.status <- run(ctx, all, pairs(env), s.log, s.log) })
	t.Cleanup(func() {
		cancel()
		ended.Wait()
		http.DefaultClient.CloseIdleConnections()
		if strings.Contains(s.log.String(), "eyJ") { // the prefix of every JWT
			t.Errorf("a token is in the log:\n%s", s.log)
		}
		if strings.Contains(s.log.String(), testSecret) {
			t.Errorf("the secret is in the log:\n%s", s.log)
		}
	})
	return s
}

// end stops the server and returns its exit status.
func (s *instance) end(t *testing.T) int {
	t.Helper()
	s.stop()
	return s.wait(t)
}

func (s *instance) wait(t *testing.T) int {
	t.Helper()
	select {
	case code := <-s.status:
		return code
	case <-time.After(patience):
		t.Fatalf("weft did not exit:\n%s", s.log)
		return 0
	}
}

// logLines is a log that tests can wait on.
type logLines struct {
	mu      sync.Mutex
	text    bytes.Buffer
	changed chan struct{} // closed and replaced at every write
}

func newLogLines() *logLines { return &logLines{changed: make(chan struct{})} }

func (l *logLines) Write(p []byte) (int, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	close(l.changed)
	l.changed = make(chan struct{})
	return l.text.Write(p)
}

func (l *logLines) String() string {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.text.String()
}

// await waits for a line that starts with the given message, unless the program exits first.
func (l *logLines) await(message string, status chan int) (line map[string]any, ok bool) {
	deadline := time.After(patience)
	for {
		l.mu.Lock()
		text, changed := l.text.String(), l.changed
		l.mu.Unlock()
		for one := range strings.Lines(text) {
			line = nil
			if json.Unmarshal([]byte(one), &line) != nil {
				continue
			}
			if msg, _ := line["msg"].(string); strings.HasPrefix(msg, message) {
				return line, true
			}
		}
		select {
		case <-changed:
		case code := <-status:
			status <- code
			return nil, false
		case <-deadline:
			return nil, false
		}
	}
}

func get(t *testing.T, address, path string) (status int, body string, header http.Header) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), patience)
	defer cancel()
	req, err := http.NewRequestWithContext(ctx, http.MethodGet, "http://"+address+path, nil)
	if err != nil {
		t.Fatal(err)
	}
	resp, err := http.DefaultClient.Do(req)
	if err != nil {
		t.Fatal(err)
	}
	defer resp.Body.Close()
	text, err := io.ReadAll(resp.Body)
	if err != nil {
		t.Fatal(err)
	}
	return resp.StatusCode, string(text), resp.Header
}

// dial connects to a room; the first message is the client's hello.
func (s *instance) dial(t *testing.T, room, token string) *canvas.Conn {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), patience)
	defer cancel()
	conn, err := canvas.Dial(ctx, canvas.URL("ws://"+s.listen+"/any/path", room, "c", token))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { conn.CloseNow() })
	return conn
}

// isRefused tries to connect to room r, and expects the status 403.
func (s *instance) isRefused(t *testing.T, token string) {
	t.Helper()
	_, err := canvas.Dial(t.Context(), canvas.URL("ws://"+s.listen, "r", "c", token))
	if no, ok := errors.AsType[*canvas.Refusal](err); !ok || no.Status != http.StatusForbidden {
		t.Errorf("connecting: %v", err)
	}
}

func send(t *testing.T, conn *canvas.Conn, text string) {
	t.Helper()
	if err := conn.Send(t.Context(), text); err != nil {
		t.Fatal(err)
	}
}

// awaitText reads until a message contains part.
func awaitText(t *testing.T, conn *canvas.Conn, part string) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), patience)
	defer cancel()
	if err := conn.ReadUntil(ctx, part); err != nil {
		t.Fatal(err)
	}
}

// awaitClose reads until the server closes.
func awaitClose(t *testing.T, conn *canvas.Conn) canvas.End {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), patience)
	defer cancel()
	return canvas.EndOf(conn.Await(ctx, func(canvas.Message) bool { return false }))
}

func mint(t *testing.T, room string) string {
	t.Helper()
	token, err := jwtauth.Mint([]byte(testSecret), jwtauth.MintConfig{Room: room, Write: true, TTL: time.Hour})
	if err != nil {
		t.Fatal(err)
	}
	return token
}

var withSecret = map[string]string{"WEFT_AUTH_JWT_SECRET": testSecret}

func TestServeLifecycle(t *testing.T) {
	dir := t.TempDir()
	s := start(t, withSecret, "--data-dir", dir, "--save-interval", "1h")
	for _, path := range []string{"/livez", "/readyz"} {
		if status, body, _ := get(t, s.admin, path); status != http.StatusOK || body != "ok\n" {
			t.Errorf("%s: %d %q", path, status, body)
		}
	}
	if status, body, _ := get(t, s.listen, "/"); status != http.StatusUpgradeRequired || len(body) > 200 {
		t.Errorf("a plain request: %d %q", status, body)
	}

	s.isRefused(t, mint(t, "another"))
	conn := s.dial(t, "r", mint(t, "r"))
	send(t, conn, `{"type":"patch","messageId":"m","documentPatches":[{"k/A":{"_exists":true,"n":42}}]}`)
	awaitText(t, conn, `"ack"`)
	_, metrics, _ := get(t, s.admin, "/metrics")
	for _, want := range []string{"\nweft_connections ", "\nweft_sessions 1\n", "\nweft_rooms 1\n", "\ngo_goroutines ", "\nprocess_cpu_seconds_total ", "\ngo_build_info{", "\nweft_build_info{commit=\""} {
		if !strings.Contains("\n"+metrics, want) {
			t.Errorf("%q is not in the metrics:\n%s", want, metrics)
		}
	}
	if status, _, _ := get(t, s.admin, "/debug/pprof/"); status != http.StatusNotFound {
		t.Errorf("pprof without --pprof: %d", status)
	}

	s.stop()
	if end := awaitClose(t, conn); end.Code != 1012 {
		t.Errorf("at the end the socket is %v, want 1012", end)
	}
	if code := s.wait(t); code != exitOK {
		t.Errorf("status %d:\n%s", code, s.log)
	}
	saved, err := os.ReadFile(filepath.Join(dir, "r.json"))
	if err != nil || !bytes.Contains(saved, []byte(`"n":42`)) {
		t.Errorf("saved %q, %v", saved, err)
	}
	if _, err := net.DialTimeout("tcp", s.listen, patience); err == nil {
		t.Error("it still listens")
	}
}

func TestDevelopmentMode(t *testing.T) {
	s := start(t, nil, "--dev", "--store", "memory", "--pprof")
	if !strings.Contains(s.log.String(), "development mode") || strings.Contains(s.log.String(), "everyone who can reach") {
		t.Errorf("want the warning for a loopback address:\n%s", s.log)
	}
	status, page, header := get(t, s.listen, "/")
	if !strings.HasPrefix(header.Get("Content-Type"), "text/html") || !strings.Contains(page, "<title>") {
		t.Errorf("the playground: %d %s", status, page)
	}
	conn := s.dial(t, "r", "anything")
	send(t, conn, canvas.Hello)
	awaitText(t, conn, `"synced"`)
	conn.CloseNow()
	if status, body, _ := get(t, s.admin, "/debug/pprof/"); status != http.StatusOK || !strings.Contains(body, "goroutine") {
		t.Errorf("pprof: %d", status)
	}
	if status, body, _ := get(t, s.admin, "/debug/pprof/cmdline"); status != http.StatusNotFound {
		t.Errorf("the command line is shown: %q", body)
	}
	if code := s.end(t); code != exitOK {
		t.Errorf("status %d:\n%s", code, s.log)
	}
}

func TestDevelopmentModeWarnsWhenExposed(t *testing.T) {
	for address, want := range map[string]bool{":1": true, "0.0.0.0:1": true, "192.0.2.1:1": true, "[::]:1": true, "127.0.0.1:1": false, "[::1]:1": false, "localhost:1": false} {
		log := newLogLines()
		warnDev(address, newLogger(log, "info", "text"))
		if got := strings.Contains(log.String(), "everyone who can reach"); got != want {
			t.Errorf("%s: %s", address, log)
		}
	}
}

func TestWithoutAdminServer(t *testing.T) {
	s := start(t, withSecret, "--admin-listen", "", "--store", "memory")
	if s.admin != "" {
		t.Errorf("the admin server is at %s", s.admin)
	}
	if code := s.end(t); code != exitOK {
		t.Errorf("status %d:\n%s", code, s.log)
	}
}

func TestUnknownVariableIsLogged(t *testing.T) {
	env := map[string]string{"WEFT_AUTH_JWT_SECRET": testSecret, "WEFT_SAVE_INTERVALL": testSecret}
	s := start(t, env, "--store", "memory")
	if !strings.Contains(s.log.String(), "WEFT_SAVE_INTERVALL") || !strings.Contains(s.log.String(), "did you mean WEFT_SAVE_INTERVAL?") {
		t.Errorf("no warning:\n%s", s.log)
	}
}

func TestAddressInUse(t *testing.T) {
	taken, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer taken.Close()
	for _, setting := range []string{"listen", "admin-listen"} {
		s := launch(t, withSecret, "--"+setting, taken.Addr().String())
		if code := s.wait(t); code != exitFailed || !strings.Contains(s.log.String(), `"error":"`+setting+": listen tcp ") {
			t.Errorf("status %d:\n%s", code, s.log)
		}
	}
}

// Save failures show in /readyz while weft runs, and in its exit status.
func TestRoomsThatCannotBeSaved(t *testing.T) {
	dir := filepath.Join(t.TempDir(), "data")
	s := start(t, withSecret, "--data-dir", dir, "--save-interval", "10ms", "--shutdown-timeout", "1s")
	conn := s.dial(t, "a room", mint(t, "a room"))
	awaitText(t, conn, `"clientCount"`) // the room is loaded
	if err := os.RemoveAll(dir); err != nil {
		t.Fatal(err)
	}
	send(t, conn, `{"type":"patch","messageId":"m","documentPatches":[{"k/A":{"_exists":true}}]}`)
	if _, ok := s.log.await("the room was not saved", s.status); !ok {
		t.Fatalf("it was saved:\n%s", s.log)
	}
	if status, body, _ := get(t, s.admin, "/readyz"); status != http.StatusServiceUnavailable || !strings.HasPrefix(body, "1 room is not saved:\n\"a room\": ") {
		t.Errorf("/readyz: %d %s", status, body)
	}
	if status, _, _ := get(t, s.admin, "/livez"); status != http.StatusOK {
		t.Errorf("/livez: %d", status)
	}
	conn.CloseNow()
	if code := s.end(t); code != exitFailed || !strings.Contains(s.log.String(), "rooms that were not saved: 1") {
		t.Errorf("status %d:\n%s", code, s.log)
	}
}

func TestDataFolderInUse(t *testing.T) {
	dir := t.TempDir()
	start(t, withSecret, "--data-dir", dir)
	second := launch(t, withSecret, "--data-dir", dir)
	if code := second.wait(t); code != exitFailed || !strings.Contains(second.log.String(), "another process is using it") {
		t.Errorf("status %d:\n%s", code, second.log)
	}
}

// A signal during startup shuts weft down cleanly.
func TestShutdownBeforeReady(t *testing.T) {
	var log bytes.Buffer
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	code := run(ctx, []string{"weft", "serve", "--listen", "127.0.0.1:0", "--admin-listen", "", "--data-dir", t.TempDir()}, pairs(withSecret), &log, &log)
	if code != exitOK {
		t.Errorf("status %d:\n%s", code, &log)
	}
}

// While weft waits for a key set, it is live but not ready.
func TestReadyzWhileStarting(t *testing.T) {
	asked, answer := make(chan struct{}), make(chan struct{})
	keys := &http.Server{Handler: http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		close(asked)
		<-answer
		fmt.Fprint(w, `{"keys":[]}`)
	})}
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	var served sync.WaitGroup
	served.Go(func() { _ = keys.Serve(l) })
	defer served.Wait()
	defer keys.Close()

	admin := freeAddress(t)
	s := launch(t, nil, "--auth-jwks-url", "http://"+l.Addr().String(), "--admin-listen", admin)
	select {
	case <-asked:
	case <-time.After(patience):
		t.Fatal("the key set was not fetched")
	}
	if status, body, _ := get(t, admin, "/livez"); status != http.StatusOK || body != "ok\n" {
		t.Errorf("/livez: %d %q", status, body)
	}
	if status, body, _ := get(t, admin, "/readyz"); status != http.StatusServiceUnavailable || body != "starting\nloading the key set that verifies tokens\n" {
		t.Errorf("/readyz: %d %q", status, body)
	}
	close(answer)
	if _, ok := s.log.await("ready", s.status); !ok {
		t.Fatalf("weft is not ready:\n%s", s.log)
	}
	if status, body, _ := get(t, admin, "/readyz"); status != http.StatusOK {
		t.Errorf("/readyz: %d %q", status, body)
	}
}
