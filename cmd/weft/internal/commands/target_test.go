package commands

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/weftsync/weft/authz/apikeys"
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

func TestKeyFromAFileOfSecrets(t *testing.T) {
	t.Parallel()
	key, hash := apikeys.New()
	url := weft.Start(t, clitest.WithSecret, "--api-keys", "[{id: ci, sha256: "+hash+", scopes: [rooms:read]}]").Admin
	for _, saved := range []string{key + "\n", key + "\r\n", "\ufeff" + key + "\r", ` "` + key + `" `} {
		if code, _, stderr := weft.Run(t, map[string]string{"WEFT_API_KEY": saved}, "rooms", "--api-url", url); code != 0 || stderr != "" {
			t.Errorf("%q: status %d, %s", saved, code, stderr)
		}
	}
	code, _, stderr := weft.Run(t, map[string]string{"WEFT_API_KEY": "The key is shown only once:\n" + key}, "rooms", "--api-url", url)
	if code != cli.ExitSetting || !strings.Contains(stderr, "api-key: the value has several lines") || strings.Contains(stderr, key) {
		t.Errorf("status %d, %s", code, stderr)
	}
}

func TestURLsAndAddressesMayEndInALineBreak(t *testing.T) {
	t.Parallel()
	for _, auth := range []string{"WEFT_AUTH_JWKS_URL", "WEFT_AUTH_WEBHOOK_URL"} {
		env := map[string]string{
			auth: "https://app.example/auth", "WEFT_WEBHOOK_URL": "https://app.example/hook", "WEFT_WEBHOOK_SECRET": clitest.HookSecret,
			"WEFT_REDIS_URL": "redis://127.0.0.1:1", "WEFT_GOSSIP_KEY": strings.Repeat("A", 32), "WEFT_GOSSIP_ADVERTISE": "10.0.0.1", "WEFT_PEER_ADVERTISE": "10.0.0.1",
		}
		for name := range env {
			env[name] += "\r\n"
		}
		if code, _, stderr := weft.Run(t, env, "config", "check"); code != 0 || stderr != "" {
			t.Errorf("status %d, %s", code, stderr)
		}
	}
}
