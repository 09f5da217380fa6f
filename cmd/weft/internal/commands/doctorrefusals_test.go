package commands

import (
	"fmt"
	"net/http"
	"strings"
	"testing"

	"github.com/coder/websocket"

	"github.com/weftsync/weft/cmd/weft/internal/clitest"
	"github.com/weftsync/weft/internal/wire/canvas"
)

func TestDoctorNamesWhyPagesAreRefused(t *testing.T) {
	for _, c := range []struct {
		name    string
		flags   []string
		admit   bool   // one page gets in first
		token   string // of the others, if it is a wrong one
		refused int    // how many of them are refused before the doctor is asked
		want    []string
	}{
		{name: "nothing", admit: true, want: []string{"OK refusals: no client was refused"}},
		{name: "connections", flags: []string{"--max-connections", "1"}, admit: true, want: []string{"WARNING refusals: every new page is refused", "--max-connections"}},
		{name: "rate", flags: []string{"--accept-rate", "1"}, admit: true, refused: 1, want: []string{"WARNING refusals", "--accept-rate"}},
		{name: "origin", flags: []string{"--allowed-origins", "https://other.example"}, refused: 3, want: []string{"WARNING refusals: no page has got in", "--allowed-origins"}},
		{name: "every token", token: "wrong-token", refused: 3, want: []string{"WARNING refusals: no page has got in", "bad_token, 3 times", "malformed"}},
		{name: "one token", token: "wrong-token", refused: 1, want: []string{"OK refusals: pages were refused as bad_token"}},
		{name: "some tokens", admit: true, token: "wrong-token", refused: 3, want: []string{"OK refusals: pages were refused as bad_token"}},
	} {
		t.Run(c.name, func(t *testing.T) {
			s := weft.Start(t, clitest.WithSecret, c.flags...)
			if c.admit {
				defer s.Join(t, "r").CloseNow()
			}
			if c.token == "" {
				c.token = clitest.Mint(t, "r")
			}
			for n, refused := 0, 0; refused < c.refused; n++ {
				if n == 100 {
					t.Fatal("no page is refused")
				}
				options := &websocket.DialOptions{HTTPHeader: http.Header{"Origin": {"https://app.example"}}}
				conn, _, err := websocket.Dial(t.Context(), canvas.URL("ws://"+s.Listen, "r", fmt.Sprint("page", n), c.token), options)
				if err != nil {
					refused++
					continue
				}
				_ = conn.CloseNow()
			}
			_, out, _ := weft.Run(t, nil, "doctor", "--format", "nagios", "--api-url", s.Admin)
			contains(t, out, c.want...)
			status, verbose, _ := clitest.Get(t, s.Admin, "/readyz?verbose")
			if status != http.StatusOK || strings.Contains(verbose, c.token) {
				t.Errorf("/readyz?verbose: %d %s", status, verbose)
			}
		})
	}
}

func TestDoctorNamesFailedNodes(t *testing.T) {
	out := doctorOf(t, map[string]string{"/readyz": "ok\nnodes: \"a\" died at 10:00: check its log"})
	contains(t, out, `WARNING node failures: "a" died at 10:00: check its log`)
}

func TestDoctorNamesAnOutageOfRedis(t *testing.T) {
	out := doctorOf(t, map[string]string{"/readyz": "ok\nredis: Redis was away at 10:00: check its log"})
	contains(t, out, "WARNING redis failures: Redis was away at 10:00: check its log")
}

func TestDoctorSaysThatItCannotSeeRefusals(t *testing.T) {
	s := weft.Start(t, clitest.WithSecret, "--api-listen", "127.0.0.1:0")
	for _, address := range []string{s.API, s.Listen} {
		_, out, _ := weft.Run(t, nil, "doctor", "--format", "nagios", "--api-url", address)
		contains(t, out, "SKIPPED refusals and node failures")
	}
}
