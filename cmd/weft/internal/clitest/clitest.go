// Package clitest runs weft's commands, the server among them, inside a test's process.
package clitest

import (
	"context"
	"encoding/json"
	"errors"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/weftsync/weft/authz/jwtauth"
	"github.com/weftsync/weft/cmd/weft/internal/cli"
	"github.com/weftsync/weft/internal/testutil/poll"
	"github.com/weftsync/weft/internal/testutil/program"
	"github.com/weftsync/weft/internal/testutil/redistest"
	"github.com/weftsync/weft/internal/wire/canvas"
)

// The secrets that sign tokens and webhooks in tests.
const (
	Secret     = "a-secret-of-more-than-32-bytes-for-tests"
	HookSecret = "whsec_MfKQ9r8GKYqrTwjUPD8ILPZIo2LaLaSwMfKQ9r8GKYqr"
)

// WithSecret is an environment in which a server accepts the tokens of [Mint].
var WithSecret = map[string]string{"WEFT_AUTH_JWT_SECRET": Secret}

// Weft is a program with the commands that the function returns.
type Weft func(*cli.Program) []cli.Command

// Main runs the program and returns its exit status.
func (w Weft) Main(ctx context.Context, env map[string]string, args []string, stdout, stderr io.Writer) int {
	var environ []string
	for name, value := range env {
		environ = append(environ, name+"="+value)
	}
	p := cli.NewProgram(cli.Built("", ""), environ, stdout, stderr)
	return p.Run(ctx, args, w(p))
}

// Run runs the program to completion.
func (w Weft) Run(t *testing.T, env map[string]string, args ...string) (code int, stdout, stderr string) {
	var out, errs strings.Builder
	code = w.Main(t.Context(), env, args, &out, &errs)
	return code, out.String(), errs.String()
}

// Serve returns the arguments of a server with free ports and a JSON log, followed by more.
func Serve(more ...string) []string {
	return append([]string{"serve", "--listen", "127.0.0.1:0", "--admin-listen", "127.0.0.1:0", "--log-format", "json"}, more...)
}

// Node returns the flags that give a cluster's node free ports, followed by more.
func Node(more ...string) []string {
	return append([]string{"--gossip-listen", "127.0.0.1:0", "--peer-listen", "127.0.0.1:0"}, more...)
}

// Server is a running `weft serve`.
type Server struct {
	Listen, Admin, API string // host:port, once it is ready
	Log                *program.Log
	Stop               func() // has the effect of a signal
	Exited             <-chan struct{}
	status             int
}

// Start runs a server with a new data folder, and waits until it is ready.
func (w Weft) Start(t *testing.T, env map[string]string, flags ...string) *Server {
	t.Helper()
	return w.Launch(t, env, append([]string{"--data-dir", t.TempDir()}, flags...)...).Ready(t)
}

// Launch runs a server until the test ends, and then checks that its log has no secret.
func (w Weft) Launch(t *testing.T, env map[string]string, flags ...string) *Server {
	ctx, cancel := context.WithCancel(context.Background())
	exited := make(chan struct{})
	s := &Server{Log: new(program.Log), Stop: cancel, Exited: exited}
	go func() {
		defer close(exited)
		s.status = w.Main(ctx, env, Serve(flags...), s.Log, s.Log)
	}()
	t.Cleanup(func() {
		cancel()
		<-exited
		if log := s.Log.String(); strings.Contains(log, "eyJ") || strings.Contains(log, Secret) { // every JWT begins with eyJ
			t.Errorf("a token or the secret is in the log:\n%s", log)
		}
	})
	return s
}

// Line is a line of a server's log.
type Line struct{ Msg, Listen, Admin, API string }

// Await waits for a line of the log that starts with message.
func (s *Server) Await(t *testing.T, message string) (line Line) {
	t.Helper()
	logged := func() bool {
		for text := range strings.Lines(s.Log.String()) {
			if line = (Line{}); json.Unmarshal([]byte(text), &line) == nil && strings.HasPrefix(line.Msg, message) {
				return true
			}
		}
		return false
	}
	if _ = poll.Wait(bounded(t), func() bool { return logged() || s.exited() }); !logged() {
		t.Fatalf("%q is not in the log:\n%s", message, s.Log)
	}
	return line
}

func (s *Server) exited() bool {
	select {
	case <-s.Exited:
		return true
	default:
		return false
	}
}

// Ready waits until the server is ready, and notes its addresses.
func (s *Server) Ready(t *testing.T) *Server {
	t.Helper()
	line := s.Await(t, "ready")
	s.Listen, s.Admin, s.API = line.Listen, line.Admin, line.API
	return s
}

// End stops the server and returns its exit status.
func (s *Server) End(t *testing.T) int {
	t.Helper()
	s.Stop()
	return s.Wait(t)
}

// Wait returns the server's exit status.
func (s *Server) Wait(t *testing.T) int {
	t.Helper()
	if poll.Wait(bounded(t), s.exited) != nil {
		t.Fatalf("weft did not exit:\n%s", s.Log)
	}
	return s.status
}

// Dial connects to a room as the client c.
func (s *Server) Dial(t *testing.T, room, token string) *canvas.Conn {
	t.Helper()
	conn, err := canvas.Dial(bounded(t), canvas.URL("ws://"+s.Listen+"/any/path", room, "c", token))
	must(t, err)
	t.Cleanup(func() { _ = conn.CloseNow() })
	return conn
}

// Join is [Server.Dial] for a client that has received the room's document.
func (s *Server) Join(t *testing.T, room string) *canvas.Conn {
	t.Helper()
	conn := s.Dial(t, room, Mint(t, room))
	Send(t, conn, canvas.Hello)
	AwaitText(t, conn, `"synced"`)
	return conn
}

// IsRefused tries to connect to room r, and expects the status 403.
func (s *Server) IsRefused(t *testing.T, token string) {
	t.Helper()
	_, err := canvas.Dial(bounded(t), canvas.URL("ws://"+s.Listen, "r", "c", token))
	if no, ok := errors.AsType[*canvas.Refusal](err); !ok || no.Status != http.StatusForbidden {
		t.Errorf("connecting: %v", err)
	}
}

// Send sends a message.
func Send(t *testing.T, conn *canvas.Conn, text string) {
	t.Helper()
	must(t, conn.Send(bounded(t), text))
}

// AwaitText reads until a message contains part.
func AwaitText(t *testing.T, conn *canvas.Conn, part string) {
	t.Helper()
	must(t, conn.ReadUntil(bounded(t), part))
}

// AwaitClose reads until the server closes.
func AwaitClose(t *testing.T, conn *canvas.Conn) canvas.End {
	return canvas.EndOf(conn.Await(bounded(t), func(canvas.Message) bool { return false }))
}

// Mint returns a token that may write to a room.
func Mint(t *testing.T, room string) string {
	t.Helper()
	token, err := jwtauth.Mint([]byte(Secret), jwtauth.MintConfig{Room: room, Write: true, TTL: time.Hour})
	must(t, err)
	return token
}

// Get fetches a path from host:port.
func Get(t *testing.T, address, path string) (status int, body string, header http.Header) {
	t.Helper()
	r, err := http.NewRequestWithContext(bounded(t), http.MethodGet, "http://"+address+path, nil)
	must(t, err)
	response, err := http.DefaultClient.Do(r)
	must(t, err)
	defer response.Body.Close()
	text, err := io.ReadAll(response.Body)
	must(t, err)
	return response.StatusCode, string(text), response.Header
}

// WriteFile writes a file in a new folder.
func WriteFile(t *testing.T, text string) (path string) {
	t.Helper()
	path = filepath.Join(t.TempDir(), "weft.yaml")
	must(t, os.WriteFile(path, []byte(text), 0o600))
	return path
}

// FreeAddr returns a loopback address that is not in use.
func FreeAddr(t *testing.T) string {
	t.Helper()
	address, err := program.FreeAddr()
	must(t, err)
	return address
}

// StartRedis runs a Redis, which it finds with [program.Need]. It skips the test under -short.
func StartRedis(t *testing.T, args ...string) (url string) {
	t.Helper()
	return StartRedisAt(t, FreeAddr(t), args...)
}

// StartRedisAt is [StartRedis] at a given loopback address.
func StartRedisAt(t *testing.T, address string, args ...string) (url string) {
	t.Helper()
	t.Cleanup(redistest.Start(t, address, t.TempDir(), append([]string{"--appendonly", "yes"}, args...)...).Kill)
	return "redis://" + address
}

// bounded returns a context for one wait.
func bounded(t *testing.T) context.Context {
	ctx, cancel := context.WithTimeout(t.Context(), poll.Timeout)
	t.Cleanup(cancel)
	return ctx
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}
