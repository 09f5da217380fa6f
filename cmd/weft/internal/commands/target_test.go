package commands

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/weftsync/weft/cmd/weft/internal/cli"
	"github.com/weftsync/weft/cmd/weft/internal/clitest"
	"github.com/weftsync/weft/cmd/weft/internal/settings"
)

func TestEveryCommandThatCallsAServerReadsItsSettings(t *testing.T) {
	t.Parallel()
	for _, c := range All(new(cli.Program)) {
		calls := slices.ContainsFunc(c.Table.All(), func(s *settings.Setting) bool { return s.Name == "api-url" || s.Name == "url" })
		if calls && (c.InFile == nil || c.Locate == nil) {
			t.Errorf("weft %s does not find the server through --config", c.Name)
		}
	}
}

func TestCommandsFindTheServerInItsConfigFile(t *testing.T) {
	t.Parallel()
	s := weft.Start(t, clitest.WithSecret, "--api-listen", "127.0.0.1:0", "--rules", "{}")
	// The data folder is the server's, so no command may open it.
	config := clitest.WriteFile(t, fmt.Sprintf("listen: %s\nadmin-listen: %s\napi-listen: %s\nauth-jwt-secret: %s\ndata-dir: %s\n", s.Listen, s.Admin, s.API, clitest.Secret, t.TempDir()))
	expect := func(status int, want string, args ...string) {
		t.Helper()
		if code, out, stderr := weft.Run(t, nil, append(args, "--config", config)...); code != status || !strings.Contains(out+stderr, want) {
			t.Errorf("weft %s: status %d, %s%s; want %d, %q", args[0], code, out, stderr, status, want)
		}
	}
	dir := t.TempDir()
	expect(0, "ok", "canary", "--room", "plan")
	expect(0, "plan", "rooms")
	expect(0, "1 exported", "export", "--dir", dir)
	expect(0, "no rooms", "export", "--dir", t.TempDir(), "--data-dir", t.TempDir())
	expect(0, "deleted", "delete", "plan")
	expect(0, "no client was refused", "doctor") // only the admin address knows that
	expect(0, "connected   1 clients", "load", "--clients", "1", "--components", "1", "--warmup", "0s", "--duration", "1ms")

	elsewhere := clitest.FreeAddr(t)
	expect(1, elsewhere+" does not answer", "rooms", "--api-url", elsewhere)
	s.End(t)
	expect(1, s.API+" does not answer", "rooms")
	expect(2, s.Admin+" does not answer", "doctor")

	config = clitest.WriteFile(t, "admin-listen: ''\n")
	expect(1, "no fixed port", "rooms")
}
