package integration

import (
	"encoding/json"
	"net/url"
	"os/exec"
	"testing"
	"time"

	"github.com/weftsync/weft/integration/local"
)

// TestTimeline runs editor/src/timeline.test.ts: the admin page's timeline, the playground's slider and
// the README's demonstration in headless Chromium, on two nodes. It saves images to screenshots/.
func TestTimeline(t *testing.T) {
	t.Parallel()
	if *subjectFlag != "weft" {
		t.Fatal("only weft has a history: leave this test out with -run")
	}
	local.Need(t, "redis-server")
	browser := chromium(t)
	build := exec.CommandContext(t.Context(), "npm", "run", "--silent", "build:timeline")
	build.Dir = "editor"
	if out, err := build.CombinedOutput(); err != nil {
		t.Fatalf("integration/editor cannot be built; `make test-deps` installs its packages: %v\n%s", err, out)
	}
	archive := url.URL{Scheme: "file", Path: t.TempDir()}
	weft := need(t, weftBinary)
	cluster, err := local.Start(t.Context(), local.Config{
		Weft: weft, Dir: t.TempDir(), Nodes: 2, Args: []string{"--dev", "--archive-url", archive.String()}, Log: t.Output(),
	})
	if err != nil {
		t.Fatal(err)
	}
	defer cluster.Close()
	a, b := cluster.Nodes[0], cluster.Nodes[1]
	setup, err := json.Marshal(map[string]any{"binary": weft, "admin": "http://" + a.Admin, "playgrounds": []string{"http://" + a.Addr, "http://" + b.Addr}})
	if err != nil {
		t.Fatal(err)
	}
	runNode(t, 6*time.Minute, []string{"CHROMIUM=" + browser, "WEFT_SETUP=" + string(setup)},
		"--test", "--test-force-exit", "--test-reporter", "spec", "../editor/dist/timeline.test.js")
}
