package integration

import (
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"net"
	"net/http"
	"net/http/httptest"
	"net/url"
	"os/exec"
	"path/filepath"
	"sync"
	"testing"
	"time"

	"github.com/weftsync/weft/integration/local"
	"github.com/weftsync/weft/internal/testutil/program"
)

// TestEditor runs editor/src/editor.test.ts: three people use docs/examples/editor in headless
// Chromium, on two nodes. Beside it run rules.test.ts and roles.test.ts. All use the preset
// woven-canvas, and save images to screenshots/.
func TestEditor(t *testing.T) {
	t.Parallel()
	if *subjectFlag != "weft" {
		t.Fatal("only weft has a cluster: leave this test out with -run")
	}
	local.Need(t, "redis-server")
	browser := chromium(t)
	weft := need(t, weftBinary)
	for _, dir := range []string{"../docs/examples/editor", "editor"} {
		build := exec.CommandContext(t.Context(), "npm", "run", "--silent", "build")
		build.Dir = dir
		if out, err := build.CombinedOutput(); err != nil {
			t.Fatalf("%s cannot be built; `make test-deps` installs its packages: %v\n%s", dir, err, out)
		}
	}
	backend, err := program.FreeAddr()
	if err != nil {
		t.Fatal(err)
	}
	_, port, _ := net.SplitHostPort(backend)
	const apiKey, webhookSecret = "the-key-of-the-example-backend", "whsec_MfKQ9r8GKYqrTwjUPD8ILPZIo2LaLaSwMfKQ9r8GKYqr"
	archive := url.URL{Scheme: "file", Path: t.TempDir()}
	archiveCommand(t, "init", archive.String())
	cluster, err := local.Start(t.Context(), local.Config{Weft: weft, Dir: t.TempDir(), Nodes: 2, Log: t.Output(), Args: []string{
		"--auth-jwt-secret-file", fileWith(t, secret), "--archive-url", archive.String(), "--files", "--rules-file", "../docs/examples/editor/rules.yaml",
		"--api-keys-file", fileWith(t, fmt.Sprintf("- {id: backend, sha256: '%x', scopes: ['rooms:read', 'rooms:write', sessions]}", sha256.Sum256([]byte(apiKey)))),
		"--webhook-url", "http://" + backend + "/webhook", "--webhook-secret-file", fileWith(t, webhookSecret), "--webhook-allow-private", "--webhook-interval", "1s",
	}})
	if err != nil {
		t.Fatal(err)
	}
	defer cluster.Close()
	control := httptest.NewServer(nodeControl(cluster.Nodes[1]))
	defer control.Close()
	setup, err := json.Marshal(map[string]any{
		"control": control.URL, "port": port,
		"env": map[string]string{
			"API_URL": "http://" + cluster.Nodes[0].Admin, "API_KEY": apiKey, "JWT_SECRET": secret, "WEBHOOK_SECRET": webhookSecret,
			"BOARDS_FILE": filepath.Join(t.TempDir(), "boards.json"),
		},
		"urls": []string{"ws://" + cluster.Nodes[0].Addr, "ws://" + cluster.Nodes[1].Addr},
	})
	if err != nil {
		t.Fatal(err)
	}
	runNode(t, 10*time.Minute, []string{"CHROMIUM=" + browser, "WEFT_SETUP=" + string(setup)},
		"--test", "--test-force-exit", "--test-concurrency", "2", "--test-reporter", "spec",
		"../editor/dist/editor.test.js", "../editor/dist/rules.test.js", "../editor/dist/roles.test.js", "../editor/dist/module.test.js",
		"../editor/dist/boards.test.js", "../editor/dist/class.test.js", "../editor/dist/agent.test.js", "../editor/dist/diagrams.test.js")
}

// nodeControl lets the test kill, stop and restart a node.
func nodeControl(victim *local.Node) http.Handler {
	var mu sync.Mutex // guards victim
	mux := http.NewServeMux()
	mux.HandleFunc("POST /kill", func(http.ResponseWriter, *http.Request) {
		mu.Lock()
		defer mu.Unlock()
		victim.Kill()
	})
	mux.HandleFunc("POST /stop", func(http.ResponseWriter, *http.Request) {
		mu.Lock()
		defer mu.Unlock()
		victim.Stop()
	})
	mux.HandleFunc("POST /restart", func(w http.ResponseWriter, r *http.Request) {
		mu.Lock()
		defer mu.Unlock()
		if err := victim.Start(r.Context()); err != nil {
			http.Error(w, err.Error(), http.StatusInternalServerError)
		}
	})
	return mux
}
