package server

import (
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/weftsync/weft/cmd/weft/internal/cli"
	"github.com/weftsync/weft/cmd/weft/internal/clitest"
	"github.com/weftsync/weft/internal/wire/canvas"
)

func TestDevAdmitsOnlyLocalPages(t *testing.T) {
	const other = "https://other.example.com"
	local, listed := weft.Start(t, nil, "--dev"), weft.Start(t, nil, "--dev", "--allowed-origins", other)
	for origin, want := range map[string]bool{
		"http://" + local.Listen: true, "http://localhost:5173": true, "https://app.localhost": true, "http://[::1]:3000": true,
		"http://192.168.1.7:5173": true, "http://10.0.0.2": true, "capacitor://localhost": true,
		other: false, "null": false, "http://localhost.example.com": false, "http://10.0.0.2.example.com": false, "http://203.0.113.9": false,
	} {
		if got := joinStatus(t, local.Listen, "any", http.Header{"Origin": {origin}}); (got == http.StatusSwitchingProtocols) != want {
			t.Errorf("%s: status %d", origin, got)
		}
		if got := joinStatus(t, listed.Listen, "any", http.Header{"Origin": {origin}}); (got == http.StatusSwitchingProtocols) != (origin == other) {
			t.Errorf("%s, with a list: status %d", origin, got)
		}
	}
}

func TestDevAdmitsItsOwnOrigin(t *testing.T) {
	for _, c := range []struct {
		flags, origin string
		want          bool
	}{
		{"--listen :8080", "http://box.example.com:8080", true},
		{"", "https://tunnel.example.com", true},
		{"", "http://rebound.example.com:8080", false},
		{"--admin-known-hosts box.example.com", "http://box.example.com:8080", true},
	} {
		r := httptest.NewRequest(http.MethodGet, c.origin, nil)
		r.Header.Set("Origin", c.origin)
		if got := readServer(t, io.Discard, strings.Fields("--dev "+c.flags)...).isDevOrigin(r); got != c.want {
			t.Errorf("%+v: got %v", c, got)
		}
	}
}

func TestDevLeavesTheArchiveToARunningNode(t *testing.T) {
	archive := t.TempDir()
	running := weft.Start(t, nil, "--dev", "--archive-url", archive)
	page := running.Join(t, "r")
	dev := weft.Launch(t, nil, "--dev", "--archive-url", archive, "--data-dir", t.TempDir())
	if status := dev.Wait(t); status != cli.ExitSetting || !strings.Contains(dev.Log.String(), "--dev never takes an archive over") {
		t.Errorf("status %d: %s", status, dev.Log)
	}
	clitest.Send(t, page, canvas.Hello)
	clitest.AwaitText(t, page, `"synced"`)
}
