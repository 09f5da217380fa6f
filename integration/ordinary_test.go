package integration

import (
	"encoding/json"
	"fmt"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"os"
	"os/exec"
	"path/filepath"
	"testing"
	"time"

	"github.com/weftsync/weft/integration/local"
)

// TestOrdinaryUse runs the tests of editor/src/ordinary: real editors with the browser module, on three nodes.
func TestOrdinaryUse(t *testing.T) {
	local.Need(t, "redis-server")
	env := []string{"CHROMIUM=" + chromium(t), "FIREFOX=" + local.Need(t, "firefox-esr", "firefox")}
	build := exec.CommandContext(t.Context(), "npm", "--prefix", "editor", "run", "--silent", "build:ordinary")
	if out, err := build.CombinedOutput(); err != nil {
		t.Fatalf("the tests cannot be built; `make test-deps` installs their packages: %v\n%s", err, out)
	}
	if err := os.MkdirAll("screenshots", 0o750); err != nil {
		t.Fatal(err)
	}
	cluster, err := local.Start(t.Context(), local.Config{Weft: need(t, weftBinary), Dir: t.TempDir(), Log: t.Output(), Args: []string{
		"--auth-jwt-secret-file", fileWith(t, secret), "--rules-file", fileWith(t, "extends: woven-canvas"),
	}})
	if err != nil {
		t.Fatal(err)
	}
	defer cluster.Close()

	var ports []uint16
	controls := http.NewServeMux()
	for n, node := range cluster.Nodes {
		ports = append(ports, netip.MustParseAddrPort(node.Addr).Port())
		prefix := fmt.Sprint("/", n)
		controls.Handle(prefix+"/", http.StripPrefix(prefix, nodeControl(node)))
	}
	control := httptest.NewServer(controls)
	defer control.Close()
	setup, err := json.Marshal(map[string]any{"control": control.URL, "ports": ports, "api": "http://" + cluster.Nodes[0].Admin, "secret": secret})
	if err != nil {
		t.Fatal(err)
	}
	env = append(env, "WEFT_SETUP="+string(setup))
	limit := time.Hour
	if deadline, ok := t.Deadline(); ok {
		limit = time.Until(deadline) * 3 / 4
	}
	for _, name := range []string{"editing", "keeping", "sequences"} {
		t.Run(name, func(t *testing.T) {
			runNode(t, limit, env, "--test", "--test-force-exit", "--test-reporter", "spec", "../editor/dist/ordinary/"+name+".test.js")
		})
	}
}

// fileWith returns the name of a temporary file with a text.
func fileWith(t *testing.T, text string) string {
	t.Helper()
	name := filepath.Join(t.TempDir(), "file")
	if err := os.WriteFile(name, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	return name
}
