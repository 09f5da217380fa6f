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
	buildOrdinary(t)
	archive := t.TempDir()
	archiveCommand(t, "init", archive)
	setup := startOrdinary(t, archive, "--max-file-bytes", "2097152")
	firefox := "FIREFOX=" + local.Need(t, "firefox-esr", "firefox")
	for _, name := range []string{"editing", "together", "keeping", "images", "album", "tablet", "recipes", "sequences", "careless"} {
		t.Run(name, func(t *testing.T) { runOrdinary(t, name, setup, firefox) })
	}
	t.Run("safety", func(t *testing.T) {
		archive := t.TempDir()
		archiveCommand(t, "init", archive)
		runOrdinary(t, "safety", startOrdinary(t, archive, "--rules-file", fileWith(t, "extends: woven-canvas\nmode: report")))
	})
	t.Run("words", func(t *testing.T) {
		const roles = `extends: woven-canvas
defaultRole: teacher
roles:
  teacher: {create: true, change: all, delete: all}
  student: {create: true, change: own, delete: own}`
		archive := t.TempDir()
		archiveCommand(t, "init", archive)
		runOrdinary(t, "words", startOrdinary(t, archive, "--rules-file", fileWith(t, roles)))
	})
	t.Run("tabs", func(t *testing.T) {
		local.Need(t, "Xvfb")
		runOrdinary(t, "tabs", setup)
	})
	t.Run("webkit", func(t *testing.T) {
		local.Need(t, "WebKitWebDriver")
		local.Need(t, "Xvfb")
		runOrdinary(t, "webkit", setup)
	})
}

func buildOrdinary(t *testing.T) {
	t.Helper()
	build := exec.CommandContext(t.Context(), "npm", "--prefix", "editor", "run", "--silent", "build:ordinary")
	if out, err := build.CombinedOutput(); err != nil {
		t.Fatalf("the tests cannot be built; `make test-deps` installs their packages: %v\n%s", err, out)
	}
	if err := os.MkdirAll("screenshots", 0o750); err != nil {
		t.Fatal(err)
	}
}

// startOrdinary runs three nodes until the test ends, and returns the variable that describes them to site.ts.
func startOrdinary(t *testing.T, archive string, args ...string) string {
	t.Helper()
	local.Need(t, "redis-server")
	cluster, err := local.Start(t.Context(), local.Config{Weft: need(t, weftBinary), Dir: t.TempDir(), Log: t.Output(), Args: append([]string{
		"--auth-jwt-secret-file", fileWith(t, secret), "--rules-file", fileWith(t, "extends: woven-canvas"), "--archive-url", archive, "--files",
	}, args...)})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(cluster.Close)

	var ports []uint16
	controls := http.NewServeMux()
	for n, node := range cluster.Nodes {
		ports = append(ports, netip.MustParseAddrPort(node.Addr).Port())
		prefix := fmt.Sprint("/", n)
		controls.Handle(prefix+"/", http.StripPrefix(prefix, nodeControl(node)))
	}
	control := httptest.NewServer(controls)
	t.Cleanup(control.Close)
	setup, err := json.Marshal(map[string]any{"control": control.URL, "ports": ports, "api": "http://" + cluster.Nodes[0].Admin, "secret": secret})
	if err != nil {
		t.Fatal(err)
	}
	return "WEFT_SETUP=" + string(setup)
}

// runOrdinary runs one file of tests.
func runOrdinary(t *testing.T, name string, env ...string) {
	t.Helper()
	limit := time.Hour
	if deadline, ok := t.Deadline(); ok {
		limit = time.Until(deadline) * 3 / 4
	}
	runNode(t, limit, append(env, "CHROMIUM="+chromium(t)), "--test", "--test-force-exit", "--test-reporter", "spec", "../editor/dist/ordinary/"+name+".test.js")
}

// archiveCommand runs a command of `weft archive`, which must succeed.
func archiveCommand(t *testing.T, name, archive string, args ...string) {
	t.Helper()
	args = append([]string{"archive", name, "--archive-url", archive}, args...)
	if out, err := exec.CommandContext(t.Context(), need(t, weftBinary), args...).CombinedOutput(); err != nil {
		t.Fatalf("weft archive %s: %v\n%s", name, err, out)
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
