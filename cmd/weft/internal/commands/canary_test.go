package commands

import (
	"net"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"regexp"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/weftsync/weft/authz/jwtauth"
	"github.com/weftsync/weft/cmd/weft/internal/cli"
	"github.com/weftsync/weft/cmd/weft/internal/clitest"
	"github.com/weftsync/weft/internal/wire/canvas"
)

func TestCanary(t *testing.T) {
	s := weft.Start(t, clitest.WithSecret, "--store", "memory")
	secret := "--auth-jwt-secret-file=" + clitest.WriteFile(t, "\n"+clitest.Secret+"\nthe-one-before-which-is-not-used\n")
	for name, args := range map[string][]string{
		"through one URL": {"ws://" + s.Listen, secret},
		"through three":   {"http://" + s.Listen + "/a?x=1", "ws://" + s.Listen + "/b", "ws://" + s.Listen, secret, "--timeout", "20s"},
		"with a token":    {"--token", clitest.Mint(t, "other"), "ws://" + s.Listen, "--room", "other"},
		"with a secret":   {"ws://" + s.Listen, "--auth-jwt-secret", clitest.Secret},
		"every address":   {"--every-address", "ws://" + strings.Replace(s.Listen, "127.0.0.1", "localhost", 1), secret},
	} {
		t.Run(name, func(t *testing.T) {
			code, out, stderr := weft.Run(t, nil, append([]string{"canary"}, args...)...)
			if code != cli.ExitOK || stderr != "" || strings.Contains(out, "eyJ") {
				t.Fatalf("status %d: %s%s", code, out, stderr)
			}
			urls := max(2, strings.Count(strings.Join(args, " "), "://"))
			for hop, times := range map[string]int{"connect": urls, "ack": 1, "delete": 1, "broadcast": 2 * (urls - 1)} {
				if n := len(regexp.MustCompile(`(?m)^`+hop+` +ws://\S+.* [0-9.]+ ms$`).FindAllString(out, -1)); n != times {
					t.Errorf("%s %d times, want %d:\n%s", hop, n, times, out)
				}
			}
			if !strings.Contains(out, "\nok: ") {
				t.Errorf("no summary:\n%s", out)
			}
		})
	}
	// Only the tombstone remains.
	conn := s.Dial(t, "weft-canary", clitest.Mint(t, "weft-canary"))
	clitest.Send(t, conn, canvas.Hello)
	clitest.AwaitText(t, conn, `{"weft-canary/probe":{"_exists":false}}`)
}

// The error says what failed and where.
func TestCanaryFails(t *testing.T) {
	if testing.Short() {
		t.Skip("waits for seconds")
	}
	t.Parallel()
	s, other := weft.Start(t, clitest.WithSecret, "--store", "memory"), weft.Start(t, clitest.WithSecret, "--store", "memory")
	refusing := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set("Weft-Reason", "draining")
		http.Error(w, "server is restarting", http.StatusServiceUnavailable)
	}))
	defer refusing.Close()
	readonly, err := jwtauth.Mint([]byte(clitest.Secret), jwtauth.MintConfig{Room: "weft-canary", TTL: time.Hour})
	if err != nil {
		t.Fatal(err)
	}
	silent, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer silent.Close()
	secret := "--auth-jwt-secret=" + clitest.Secret
	for name, c := range map[string]struct {
		args []string
		want string
	}{
		"refused":       {[]string{secret, "ws://" + s.Listen, refusing.URL}, "connect " + strings.Replace(refusing.URL, "http", "ws", 1) + ": answered with 503 Service Unavailable (draining): server is restarting"},
		"another room":  {[]string{"ws://" + s.Listen, "--token", clitest.Mint(t, "elsewhere")}, "): answered with 403 Forbidden (wrong_room): token is for another room"},
		"no server":     {[]string{secret, "ws://" + clitest.FreeAddr(t)}, "no connection: connection refused"},
		"silence":       {[]string{secret, "ws://" + silent.Addr().String(), "--timeout", "100ms"}, "no connection: timeout after 100ms"},
		"not shared":    {[]string{secret, "ws://" + s.Listen, "ws://" + other.Listen, "--timeout", "2s"}, "broadcast ws://" + other.Listen + ": waiting for the edit"},
		"may not write": {[]string{"ws://" + s.Listen, "--token", readonly, "--timeout", "2s"}, "broadcast ws://" + s.Listen + " (2): waiting for the edit (which needs write access): timeout after 2s; the server refused the write"},
	} {
		t.Run(name, func(t *testing.T) {
			code, out, stderr := weft.Run(t, nil, append([]string{"canary"}, c.args...)...)
			if code != cli.ExitFailed || !strings.HasPrefix(stderr, "weft: ") || !strings.Contains(stderr, c.want) || strings.Count(stderr, "\n") != 1 {
				t.Errorf("status %d: %s\n%s\nwant %s", code, out, stderr, c.want)
			}
			if strings.Contains(stderr, "eyJ") || strings.Contains(out, "\nok: ") {
				t.Errorf("%s%s", out, stderr)
			}
		})
	}
}

// When tokens are bound to a client, commands that mint their own connect as that client.
func TestCommandsWithAClientClaim(t *testing.T) {
	env := map[string]string{"WEFT_AUTH_JWT_SECRET": clitest.Secret, "WEFT_AUTH_CLIENT_CLAIM": "user"}
	url := "ws://" + weft.Start(t, env, "--store", "memory", "--ping-interval", "100ms").Listen
	_, alice, _ := weft.Run(t, env, "token", "--room", "studio", "--write", "--client", "alice")
	for name, args := range map[string][]string{
		"canary":              {"canary", url},
		"canary with a token": {"canary", url, "--room", "studio", "--client", "alice", "--token", strings.TrimSpace(alice)},
		"doctor":              {"doctor", "--url", url},
		"load":                {"load", "--url", url, "--clients", "2", "--duration", "10ms", "--warmup", "0s"},
	} {
		if code, out, stderr := weft.Run(t, env, args...); code != cli.ExitOK {
			t.Errorf("%s: status %d: %s%s", name, code, out, stderr)
		}
	}
}

func TestLoadSaysThatItsWritesAreRefused(t *testing.T) {
	url := "ws://" + weft.Start(t, nil, "--dev", "--store", "memory").Listen
	code, _, stderr := weft.Run(t, nil, "load", "--url", url, "--token", "reader", "--clients", "2", "--duration", "200ms", "--warmup", "0s", "--drain", "200ms")
	if code != cli.ExitFailed || !strings.Contains(stderr, "refused writes") || !strings.Contains(stderr, "--role") {
		t.Errorf("status %d: %s", code, stderr)
	}
}

func TestCommandsUnderRoles(t *testing.T) {
	rules := clitest.WriteFile(t, "roles: {teacher: {create: true, change: all, delete: all}}")
	url := "ws://" + weft.Start(t, clitest.WithSecret, "--store", "memory", "--rules-file", rules).Listen
	for _, args := range [][]string{{"canary", url}, {"load", "--url", url, "--clients", "2", "--duration", "200ms", "--warmup", "0s"}} {
		if code, out, stderr := weft.Run(t, clitest.WithSecret, append(args, "--role", "teacher")...); code != cli.ExitOK {
			t.Errorf("%s: status %d: %s%s", args[0], code, out, stderr)
		}
	}
}

// No page of the browser module can join through a proxy that drops its header, in either direction.
func TestCanarySendsItsTokenAsPagesDo(t *testing.T) {
	t.Parallel()
	const header = "Sec-WebSocket-Protocol"
	s := weft.Start(t, nil, "--dev", "--store", "memory")
	for _, drops := range []string{"", "request", "response"} {
		var logged atomic.Bool
		proxy := httptest.NewServer(&httputil.ReverseProxy{
			Rewrite: func(r *httputil.ProxyRequest) {
				r.SetURL(&url.URL{Scheme: "http", Host: s.Listen})
				logged.Store(r.In.URL.Query().Has("token"))
				if drops == "request" {
					r.Out.Header.Del(header)
				}
			},
			ModifyResponse: func(r *http.Response) error {
				if drops == "response" {
					r.Header.Del(header)
				}
				return nil
			},
		})
		defer proxy.Close()
		for _, token := range []string{"plain", `{"sub": "zoë"}`} {
			code, _, stderr := weft.Run(t, nil, "canary", proxy.URL, "--token", token)
			if fails := drops != ""; (code != cli.ExitOK) != fails || strings.Contains(stderr, header) != fails || logged.Load() {
				t.Errorf("dropped from %q: status %d, token in the URL %t: %s", drops, code, logged.Load(), stderr)
			}
		}
		if code, _, stderr := weft.Run(t, nil, "canary", proxy.URL, "--token", "plain", "--token-in-url"); code != cli.ExitOK {
			t.Errorf("dropped from %q, with the token in the URL: status %d: %s", drops, code, stderr)
		}
		if drops == "" {
			continue
		}
		if code, out, _ := weft.Run(t, nil, "doctor", "--api-url", s.Admin, "--url", proxy.URL, "--token", "plain"); code != 2 || !strings.Contains(out, header) {
			t.Errorf("dropped from %q: the doctor exits with %d: %s", drops, code, out)
		}
	}
}
