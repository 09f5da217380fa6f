package integration

import (
	"context"
	"crypto/hmac"
	"crypto/sha256"
	"encoding/base64"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/weftsync/weft/internal/testutil/program"
	"github.com/weftsync/weft/internal/wire/canvas"
)

// secret signs every token of these tests.
const secret = "integration-secret-of-enough-bytes-for-hs256"

// token mints an HS256 JWT for one room, valid for ttl. Both servers accept it.
func token(room string, canWrite bool, ttl time.Duration) string {
	claims, err := json.Marshal(map[string]any{
		"roomId":   room,
		"canWrite": canWrite,
		"exp":      time.Now().Add(ttl).Unix(),
	})
	if err != nil {
		panic(err) // a map of plain values always encodes
	}
	enc := base64.RawURLEncoding
	signed := enc.EncodeToString([]byte(`{"alg":"HS256","typ":"JWT"}`)) + "." + enc.EncodeToString(claims)
	mac := hmac.New(sha256.New, []byte(secret))
	mac.Write([]byte(signed))
	return signed + "." + enc.EncodeToString(mac.Sum(nil))
}

// server is a running server process. Its data folder outlives it and can be reused.
type server struct {
	*program.Process
	addr  string // host:port of the WebSocket side
	admin string // base URL of Weft's admin side, empty for the published server
	dir   string
}

// url is where a client of this room connects.
func (s *server) url(room, client, token string) string {
	return canvas.URL("ws://"+s.addr+"/", room, client, token)
}

// startPublished runs the published server with its data in dir.
func startPublished(t testing.TB, dir string) *server {
	t.Helper()
	cmd := exec.Command(need(t, node), "published-server.mjs", "--port", "0", "--data", dir)
	cmd.Dir = "node"
	s := launch(t, "published", cmd, dir)
	var port string
	s.await(t, func(context.Context) bool {
		_, err := fmt.Sscanf(s.Log.String(), "listening on %s", &port)
		return err == nil
	})
	s.addr = "127.0.0.1:" + port
	return s
}

// startWeft runs Weft with file storage in dir and a short save interval. args come after the
// default flags and can override them.
func startWeft(t testing.TB, dir string, args ...string) *server {
	t.Helper()
	s := launchWeft(t, dir, args...)
	awaitReady(t, s)
	return s
}

// launchWeft is startWeft without the wait for readiness.
func launchWeft(t testing.TB, dir string, args ...string) *server {
	t.Helper()
	s := launchWeftIn(t, append([]string{"--store", "file", "--data-dir", dir}, args...)...)
	s.dir = dir
	return s
}

// launchWeftIn runs Weft with a short save interval. args select the storage.
func launchWeftIn(t testing.TB, args ...string) *server {
	t.Helper()
	addr, admin := freeAddr(t), freeAddr(t)
	all := append([]string{
		"serve",
		"--listen", addr,
		"--admin-listen", admin,
		"--save-interval", "100ms",
		"--room-idle-timeout", "1h",
	}, args...)
	s := launch(t, "weft", exec.Command(need(t, weftBinary), all...), "")
	s.addr, s.admin = addr, "http://"+admin
	return s
}

func awaitReady(t testing.TB, s *server) {
	t.Helper()
	s.await(t, program.Ready(strings.TrimPrefix(s.admin, "http://")))
}

func (s *server) await(t testing.TB, ready func(context.Context) bool) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), waitTimeout)
	defer cancel()
	if err := s.Await(ctx, ready); err != nil {
		t.Fatal(err)
	}
}

// launch starts cmd with the secret in its environment and stops it when the test ends. A failed
// test shows the log; a log that holds a token fails the test.
func launch(t testing.TB, name string, cmd *exec.Cmd, dir string) *server {
	t.Helper()
	if cmd.Env == nil {
		cmd.Env = program.Environment("WEFT_AUTH_JWT_SECRET=" + secret)
	}
	p, err := program.Start(name, cmd)
	if err != nil {
		t.Fatal(err)
	}
	s := &server{Process: p, dir: dir}
	t.Cleanup(func() {
		s.stop(t)
		if t.Failed() {
			t.Logf("log of %s:\n%s", name, s.Log.Tail(8000))
		}
		// Every JWT starts with this prefix.
		if strings.Contains(s.Log.String(), "eyJ") {
			t.Errorf("the log of %s holds a token:\n%s", name, s.Log.Tail(8000))
		}
	})
	return s
}

// stop terminates the server as an orchestrator would, and waits for it. It is idempotent.
func (s *server) stop(t testing.TB) {
	t.Helper()
	if !s.Stop(waitTimeout) {
		t.Errorf("%s did not end %v after SIGTERM", s.Name, waitTimeout)
	}
}

// exitCode waits for the process and returns its exit code, or -1 if a signal killed it.
func (s *server) exitCode(t testing.TB) int {
	t.Helper()
	ctx, cancel := context.WithTimeout(context.Background(), waitTimeout)
	defer cancel()
	code, err := s.ExitCode(ctx)
	if err != nil {
		t.Fatal(err)
	}
	return code
}

// metric sums a metric's samples over all labels; 0 if there is none.
func (s *server) metric(t testing.TB, name string) float64 {
	t.Helper()
	ctx, cancel := context.WithTimeout(context.Background(), waitTimeout)
	defer cancel()
	v, err := program.Metric(ctx, strings.TrimPrefix(s.admin, "http://"), name)
	if err != nil {
		t.Fatal(err)
	}
	return v
}

func get(url string) (code int, body string, err error) {
	ctx, cancel := context.WithTimeout(context.Background(), waitTimeout)
	defer cancel()
	return program.Get(ctx, url)
}

// freeAddr returns an unused loopback address that stays reserved while its server restarts.
func freeAddr(t testing.TB) string {
	t.Helper()
	addr, err := program.FreeAddr()
	if err != nil {
		t.Fatal(err)
	}
	return addr
}

// roomFile reads a room's data file; nil if there is none.
func roomFile(t testing.TB, dir, room string) []byte {
	t.Helper()
	b, err := os.ReadFile(filepath.Join(dir, room+".json"))
	if errors.Is(err, os.ErrNotExist) {
		return nil
	}
	if err != nil {
		t.Fatal(err)
	}
	return b
}
