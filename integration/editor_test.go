package integration

import (
	"encoding/json"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"os"
	"os/exec"
	"path/filepath"
	"sync"
	"testing"
	"time"

	"github.com/weftsync/weft/integration/local"
)

// TestEditor runs editor/src/editor.test.ts: three people use the Woven Canvas editor in headless
// Chromium, on two nodes. It saves images to screenshots/.
func TestEditor(t *testing.T) {
	t.Parallel()
	if *subjectFlag != "weft" {
		t.Fatal("only weft has a cluster: leave this test out with -run")
	}
	local.Need(t, "redis-server")
	browser := chromium(t)
	build := exec.CommandContext(t.Context(), "npm", "run", "--silent", "build")
	build.Dir = "editor"
	if out, err := build.CombinedOutput(); err != nil {
		t.Fatalf("integration/editor cannot be built; `make test-deps` installs its packages: %v\n%s", err, out)
	}
	dir := t.TempDir()
	secretFile := filepath.Join(dir, "secret")
	if err := os.WriteFile(secretFile, []byte(secret), 0o600); err != nil {
		t.Fatal(err)
	}
	cluster, err := local.Start(t.Context(), local.Config{
		Weft: need(t, weftBinary), Dir: dir, Nodes: 2, Args: []string{"--auth-jwt-secret-file", secretFile}, Log: t.Output(),
	})
	if err != nil {
		t.Fatal(err)
	}
	defer cluster.Close()
	const room = "board"
	site := httptest.NewServer(editorSite(cluster.Nodes[0], cluster.Nodes[1], room))
	defer site.Close()
	setup, err := json.Marshal(map[string]any{
		"site": site.URL, "room": room, "writerToken": token(room, true, time.Hour), "viewerToken": token(room, false, time.Hour),
		"urls": []string{"ws://" + cluster.Nodes[0].Addr, "ws://" + cluster.Nodes[1].Addr},
	})
	if err != nil {
		t.Fatal(err)
	}
	runNode(t, 8*time.Minute, []string{"CHROMIUM=" + browser, "WEFT_SETUP=" + string(setup)},
		"--test", "--test-force-exit", "--test-reporter", "spec", "../editor/dist/editor.test.js")
}

// editorSite serves the editor's page, and lets the test read the room at one node and kill and
// restart the other.
func editorSite(survivor, victim *local.Node, room string) http.Handler {
	var mu sync.Mutex // guards victim
	mux := http.NewServeMux()
	mux.Handle("GET /", http.FileServer(http.Dir("editor")))
	mux.Handle("GET /document", &httputil.ReverseProxy{Rewrite: func(r *httputil.ProxyRequest) {
		r.Out.URL.Scheme, r.Out.URL.Host, r.Out.Host = "http", survivor.Admin, survivor.Admin
		r.Out.URL.Path = "/v1/rooms/" + room + "/document"
	}})
	mux.HandleFunc("POST /kill", func(http.ResponseWriter, *http.Request) {
		mu.Lock()
		defer mu.Unlock()
		victim.Kill()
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
