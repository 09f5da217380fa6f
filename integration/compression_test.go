package integration

import (
	"encoding/json"
	"os/exec"
	"testing"
	"time"
)

// TestCompression runs editor/src/compression.test.ts: Chromium and npm's ws use permessage-deflate.
func TestCompression(t *testing.T) {
	t.Parallel()
	if *subjectFlag != "weft" {
		t.Fatal("only weft compresses: leave this test out with -run")
	}
	browser := chromium(t)
	build := exec.CommandContext(t.Context(), "npm", "run", "--silent", "build:compression")
	build.Dir = "editor"
	if out, err := build.CombinedOutput(); err != nil {
		t.Fatalf("integration/editor cannot be built; `make test-deps` installs its packages: %v\n%s", err, out)
	}
	s := startNodes(t, newData(t), "--compression", "--max-message-bytes", "1MiB").all[0]
	setup, err := json.Marshal(map[string]any{
		"server": s.addr,
		"tokens": map[string]string{"ws": token("ws", true, time.Hour), "chromium": token("chromium", true, time.Hour)},
	})
	if err != nil {
		t.Fatal(err)
	}
	runNode(t, 3*time.Minute, []string{"CHROMIUM=" + browser, "WEFT_SETUP=" + string(setup)},
		"--test", "--test-force-exit", "--test-reporter", "spec", "../editor/dist/compression.test.js")
}
