package commands

import (
	"encoding/json"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"go.uber.org/goleak"

	"github.com/weftsync/weft/authz"
	"github.com/weftsync/weft/authz/jwtauth"
	"github.com/weftsync/weft/cmd/weft/internal/cli"
	"github.com/weftsync/weft/cmd/weft/internal/clitest"
	"github.com/weftsync/weft/cmd/weft/internal/load"
	"github.com/weftsync/weft/cmd/weft/internal/server"
	"github.com/weftsync/weft/cmd/weft/internal/settings"
	"github.com/weftsync/weft/room"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

var weft = clitest.Weft(func(p *cli.Program) []cli.Command { return append([]cli.Command{server.Command(p)}, All(p)...) })

func TestHelpHidesSecrets(t *testing.T) {
	env := map[string]string{"WEFT_AUTH_JWT_SECRET": clitest.Secret}
	code, help, stderr := weft.Run(t, env, "serve", "--auth-jwt-secret", clitest.Secret+"2", "--help")
	if code != 0 || stderr != "" || !strings.Contains(help, "--auth-jwt-secret SECRET") || strings.Contains(help, clitest.Secret) {
		t.Errorf("status %d: %s%s", code, help, stderr)
	}
}

func TestServerHelpIsShort(t *testing.T) {
	for _, command := range []string{"serve", "config check", "config print"} {
		_, help, _ := weft.Run(t, nil, append(strings.Fields(command), "--help")...)
		contains(t, help, "--listen ", "--redis-url ", "weft config reference")
		if n := strings.Count(help, "\n  --"); n != len(settings.Common)+1 { // and --config
			t.Errorf("%s: %d settings:\n%s", command, n, help)
		}
	}
}

func TestTopLevelHelp(t *testing.T) {
	if code, out, stderr := weft.Run(t, nil, "help", "config", "check"); code != 0 || stderr != "" || !strings.Contains(out, "weft config check - ") || !strings.Contains(out, "--data-dir FOLDER") {
		t.Errorf("status %d:\n%s%s", code, out, stderr)
	}
	for _, args := range [][]string{{"config", "--help"}, {"help", "config"}} {
		if code, out, stderr := weft.Run(t, nil, args...); code != 0 || stderr != "" || !strings.Contains(out, "weft config print") {
			t.Errorf("%q: status %d:\n%s%s", args, code, out, stderr)
		}
	}
	code, out, stderr := weft.Run(t, nil, "--help")
	for _, want := range []string{"serve", "config check", "config print", "token", "canary", "load", "version"} {
		if code != 0 || stderr != "" || !strings.Contains(out, want) {
			t.Errorf("status %d, %q not in:\n%s%s", code, want, out, stderr)
		}
	}
}

func TestToken(t *testing.T) {
	cases := []struct {
		name  string
		args  []string
		env   map[string]string
		yaml  string
		check jwtauth.Config
		want  room.Grant
		ttl   time.Duration
	}{
		{name: "readonly", env: clitest.WithSecret, want: room.Grant{Permission: room.ReadOnly}, ttl: time.Hour},
		{name: "all", env: clitest.WithSecret,
			args:  []string{"--write", "--role", "teacher", "--claim", "name=A=da", "--auth-role-claim", "as", "--ttl", "90s", "--metadata", `{"name":"Ada"}`, "--auth-issuer", "i", "--auth-audience", "a", "--auth-room-claim", "room", "--auth-write-claim", "w", "--auth-metadata-claim", "m"},
			check: jwtauth.Config{Issuer: "i", Audience: "a", Claims: jwtauth.ClaimNames{Room: "room", Write: "w", Metadata: "m", Role: "as"}},
			want:  room.Grant{Permission: room.ReadWrite, Role: "teacher", Claims: []byte(`"name":"A=da"`), Metadata: json.RawMessage(`{"name":"Ada"}`)}, ttl: 90 * time.Second},
		{name: "with the server's file",
			yaml:  "listen: :8080\nauth-jwt-secret: " + clitest.Secret + "\nauth-issuer: us\n",
			check: jwtauth.Config{Issuer: "us"},
			want:  room.Grant{Permission: room.ReadOnly}, ttl: time.Hour},
	}
	for _, c := range cases {
		t.Run(c.name, func(t *testing.T) {
			env := c.env
			if c.yaml != "" {
				env = map[string]string{"WEFT_CONFIG": clitest.WriteFile(t, c.yaml)}
			}
			before := time.Now().Truncate(time.Second)
			code, out, stderr := weft.Run(t, env, append([]string{"token", "--room", "a room"}, c.args...)...)
			if code != cli.ExitOK || stderr != "" {
				t.Fatalf("status %d: %s", code, stderr)
			}
			token, ok := strings.CutSuffix(out, "\n")
			if !ok || strings.ContainsAny(token, " \n") {
				t.Fatalf("printed %q", out)
			}
			c.check.Secret = []byte(clitest.Secret)
			verify, err := jwtauth.New(t.Context(), c.check)
			if err != nil {
				t.Fatal(err)
			}
			defer verify.Close()
			grant, err := verify.Authorize(t.Context(), authz.Info{RoomID: "a room", ClientID: "c", Token: token})
			if err != nil {
				t.Fatal(err)
			}
			if grant.Permission != c.want.Permission || string(grant.Metadata) != string(c.want.Metadata) ||
				grant.Role != c.want.Role || !strings.Contains(string(grant.Claims), string(c.want.Claims)) {
				t.Errorf("got %+v, want %+v", grant, c.want)
			}
			if earliest, latest := before.Add(c.ttl), time.Now().Add(c.ttl); grant.Expires.Before(earliest) || grant.Expires.After(latest) {
				t.Errorf("expires %v, want between %v and %v", grant.Expires, earliest, latest)
			}
		})
	}
}

func TestLoad(t *testing.T) {
	s := weft.Start(t, clitest.WithSecret, "--store", "memory")
	args := []string{"load", "--url", "ws://" + s.Listen, "--workload", "pen", "--rooms", "2", "--clients", "3", "--writers", "1", "--duration", "200ms", "--warmup", "0s"}
	code, out, stderr := weft.Run(t, clitest.WithSecret, append(args, "--json")...)
	if code != cli.ExitOK || stderr != "" {
		t.Fatalf("status %d: %s", code, stderr)
	}
	var report load.Report
	if err := json.Unmarshal([]byte(out), &report); err != nil {
		t.Fatal(err)
	}
	if report.Workload != load.Pen || report.Connected != 6 || report.WritersPerRoom != 1 || report.Sends == 0 || report.Delivered != 2*report.Sends {
		t.Errorf("got %+v", report)
	}
	code, out, _ = weft.Run(t, nil, append(args, "--token", clitest.Mint(t, "load-0"), "--rooms", "1")...)
	if code != cli.ExitOK || !strings.HasPrefix(out, "workload ") {
		t.Errorf("status %d:\n%s", code, out)
	}
}

func TestLoadWithoutServer(t *testing.T) {
	code, out, stderr := weft.Run(t, nil, "load", "--url", "ws://127.0.0.1:1", "--ramp-timeout", "300ms", "--duration", "10ms")
	if code != cli.ExitFailed || out != "" || strings.Count(stderr, "\n") != 1 || !strings.HasPrefix(stderr, "weft: ") {
		t.Errorf("status %d, output %q, error %q", code, out, stderr)
	}
}

func TestLoadWritesASnapshot(t *testing.T) {
	path := filepath.Join(t.TempDir(), "load-0.json")
	if code, _, stderr := weft.Run(t, nil, "load", "--write-snapshot", path, "--components", "7"); code != cli.ExitOK {
		t.Fatalf("status %d: %s", code, stderr)
	}
	text, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	var snapshot struct{ State map[string]any }
	if err := json.Unmarshal(text, &snapshot); err != nil || len(snapshot.State) != 7 {
		t.Errorf("%d components, %v", len(snapshot.State), err)
	}
}

func TestVersion(t *testing.T) {
	code, out, stderr := weft.Run(t, nil, "version")
	if code != cli.ExitOK || stderr != "" || !strings.HasPrefix(out, "weft ") || !strings.Contains(out, ", go1.") || strings.Count(out, "\n") != 1 {
		t.Errorf("status %d: %q %q", code, out, stderr)
	}
}

func TestKeysNew(t *testing.T) {
	entry := func(args ...string) (key, entry string) {
		t.Helper()
		status, out, errs := weft.Run(t, nil, append([]string{"keys", "new"}, args...)...)
		match := regexp.MustCompile(`^.*\n(\S+)\n$`).FindStringSubmatch(errs)
		if status != 0 || match == nil || strings.Contains(out, match[1]) {
			t.Fatalf("status %d: %s%s", status, out, errs)
		}
		return match[1], out
	}
	one, first := entry("--id", "one", "--scopes", "rooms:read", "--rooms", "team-*", "--ttl", "1h")
	two, second := entry()
	url := "http://" + weft.Start(t, clitest.WithSecret, "--api-keys-file", clitest.WriteFile(t, first+second)).Admin
	contains(t, asks(t, url, 1, "room", "team-1", "--api-key", one), "there is no such room")
	contains(t, asks(t, url, 1, "room", "other", "--api-key", one), "other rooms")
	contains(t, asks(t, url, 1, "patch", "team-1", "--file", clitest.WriteFile(t, "[]"), "--api-key", one), "rooms:write")
	contains(t, asks(t, url, 1, "room", "other", "--api-key", two), "there is no such room")
}
