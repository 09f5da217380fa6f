package server

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/weftsync/weft/cmd/weft/internal/clitest"
	"github.com/weftsync/weft/internal/testutil/poll"
	"github.com/weftsync/weft/internal/wire/canvas"
)

func TestExceededLimitsAreCountedByLabel(t *testing.T) {
	for _, c := range []struct {
		label string
		edits int // per socket
		args  []string
	}{
		{"sessions_per_client", 0, []string{"--max-sessions-per-client", "2"}},
		{"connections_per_address", 0, []string{"--max-connections-per-address", "2"}},
		{"joins", 0, []string{"--max-joins-per-second", "1", "--max-sessions-per-client", "0"}},
		{"frames", 100, []string{"--max-frames-per-second", "1"}},
		{"bytes", 100, []string{"--max-bytes-per-second", "1KiB", "--max-message-bytes", "64KiB"}},
	} {
		t.Run(c.label, func(t *testing.T) {
			s := weft.Start(t, clitest.WithSecret, c.args...)
			ctx, cancel := context.WithTimeout(t.Context(), poll.Timeout)
			defer cancel()
			patch := `[{"k/A":{"_exists":true,"t":"` + strings.Repeat("x", 8<<10) + `"}}]`
			var err error
			for sockets := 0; err == nil && sockets < 100; sockets++ {
				var conn *canvas.Conn
				if conn, err = canvas.Dial(ctx, canvas.URL("ws://"+s.Listen, "r", "c", clitest.Mint(t, "r"))); err == nil {
					t.Cleanup(func() { conn.CloseNow() })
				}
				for i := 0; err == nil && i < c.edits; i++ {
					err = conn.Edit(ctx, "m", patch)
				}
			}
			_, metrics, _ := clitest.Get(t, s.Admin, "/metrics")
			got := slices.DeleteFunc(strings.Split(metrics, "\n"), func(line string) bool {
				return !strings.HasPrefix(line, "weft_limited_total") || strings.HasSuffix(line, " 0")
			})
			if want := fmt.Sprintf("weft_limited_total{limit=%q} 1", c.label); !slices.Equal(got, []string{want}) {
				t.Errorf("after %v: %q, want only %q", err, got, want)
			}
		})
	}
}

// A client that was not upgraded must not be able to hold a file descriptor by staying silent.
func TestIdleKeepAliveIsClosed(t *testing.T) {
	shortenTimeout(t, &nextRequestTimeout)
	const upgrade = "Connection: keep-alive, Upgrade\r\nUpgrade: websocket\r\nSec-WebSocket-Version: 13\r\nSec-WebSocket-Key: dGhlIHNhbXBsZSBub25jZQ==\r\n"
	s, dev := weft.Start(t, clitest.WithSecret), weft.Start(t, nil, "--dev")
	for _, c := range []struct {
		name, address, headers string
		atOnce                 bool
	}{
		{"plain request", s.Listen, "", true},
		{"refused upgrade", s.Listen, upgrade, true},
		{"playground", dev.Listen, "", false}, // a browser goes on to fetch the page's assets
	} {
		t.Run(c.name, func(t *testing.T) {
			conn, err := net.DialTimeout("tcp", c.address, poll.Timeout)
			if err != nil {
				t.Fatal(err)
			}
			defer conn.Close()
			_ = conn.SetDeadline(time.Now().Add(poll.Timeout))
			fmt.Fprintf(conn, "GET / HTTP/1.1\r\nHost: %s\r\n%s\r\n", c.address, c.headers)
			in := bufio.NewReader(conn)
			response, err := http.ReadResponse(in, nil)
			if err != nil {
				t.Fatal(err)
			}
			defer response.Body.Close()
			if _, err := io.Copy(io.Discard, response.Body); err != nil || response.Close != c.atOnce {
				t.Errorf("%s, %v: closed at once: %v, want %v", response.Status, err, response.Close, c.atOnce)
			}
			if _, err := in.ReadByte(); !errors.Is(err, io.EOF) {
				t.Errorf("reading from the idle connection: %v, want EOF", err)
			}
		})
	}
}

func TestConnectionWithAKeyOutlastsOthers(t *testing.T) {
	shortenTimeout(t, &nextRequestTimeout)
	_, env, key := onPlatform(t)
	s := weft.Start(t, env)
	ask := func(conn net.Conn, key string) {
		_ = conn.SetDeadline(time.Now().Add(poll.Timeout))
		fmt.Fprintf(conn, "GET /v1/rooms HTTP/1.1\r\nHost: weft\r\nAuthorization: Bearer %s\r\n\r\n", key)
		response, err := http.ReadResponse(bufio.NewReader(conn), nil)
		succeeds(t, err)
		succeeds(t, response.Body.Close())
	}
	proxy, err := net.DialTimeout("tcp", s.Listen, poll.Timeout)
	succeeds(t, err)
	defer proxy.Close()
	for _, shown := range []string{key, "", key} { // a proxy uses a connection for all its callers
		ask(proxy, shown)
		stranger, err := net.DialTimeout("tcp", s.Listen, poll.Timeout)
		succeeds(t, err)
		ask(stranger, "wrong")
		_, err = io.Copy(io.Discard, stranger) // until the server closes
		succeeds(t, errors.Join(err, stranger.Close()))
	}
}
