package integration

import (
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"net/url"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/weftsync/weft/integration/local"
	"github.com/weftsync/weft/internal/testutil/program"
)

// TestAdminPage runs node/admin.test.mjs: the admin page's panels, with one node and with three.
func TestAdminPage(t *testing.T) { t.Parallel(); testAdminPage(t, "admin.test.mjs") }

// TestAdminPageInUse runs node/admin-use.test.mjs: moderation, moving between views, keys and the search.
func TestAdminPageInUse(t *testing.T) { t.Parallel(); testAdminPage(t, "admin-use.test.mjs") }

// TestAdminPageInTrouble runs node/admin-trouble.test.mjs: what the pages say while Redis is full, hangs or is gone.
func TestAdminPageInTrouble(t *testing.T) {
	t.Parallel()
	testAdminPage(t, "admin-trouble.test.mjs", "WEFT_MAX_CONNECTIONS=1")
}

// adminKeys are the API keys of a node that requires one. Each key is also its own id.
var adminKeys = map[string]string{
	"key-of-all":   "scopes: [rooms:read, rooms:write, sessions, nodes, admin]",
	"key-of-tutor": `scopes: [sessions], rooms: ["class-*"]`,
}

// testAdminPage runs a test file in headless Chromium against three nodes with an archive. The second node has its API at
// an address of its own, which requires a key, and the third has the variables in thirdEnv. The tests save images to
// screenshots/.
func testAdminPage(t *testing.T, file string, thirdEnv ...string) {
	t.Helper()
	check := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	if *subjectFlag != "weft" {
		t.Fatal("only weft has an admin page: leave this test out with -run")
	}
	local.Need(t, "redis-server")
	browser := chromium(t)
	var keys strings.Builder
	for key, rights := range adminKeys {
		fmt.Fprintf(&keys, "- {id: %s, sha256: %x, %s}\n", key, sha256.Sum256([]byte(key)), rights)
	}
	keysFile := filepath.Join(t.TempDir(), "keys.yaml")
	check(os.WriteFile(keysFile, []byte(keys.String()), 0o600))
	api, err := program.FreeAddr()
	check(err)
	archive := url.URL{Scheme: "file", Path: t.TempDir()}
	cluster, err := local.Start(t.Context(), local.Config{
		Weft: need(t, weftBinary), Dir: t.TempDir(), Args: []string{"--dev", "--archive-url", archive.String()}, Log: t.Output(),
		Prepare: func(p *local.Program) {
			switch p.Name {
			case "node-2":
				p.Env = []string{"WEFT_API_LISTEN=" + api, "WEFT_API_KEYS_FILE=" + keysFile}
			case "node-3":
				p.Env = thirdEnv
			}
		},
	})
	check(err)
	defer cluster.Close()
	var nodes []map[string]any
	for _, n := range cluster.Nodes {
		nodes = append(nodes, map[string]any{"name": n.Name, "clients": n.Addr, "admin": n.Admin, "pid": n.PID()})
	}
	setup, err := json.Marshal(map[string]any{
		"nodes": nodes, "api": "http://" + api + "/", "redis": map[string]any{"url": "redis://" + cluster.Redis.Addr, "pid": cluster.Redis.PID()},
	})
	check(err)
	runNode(t, 8*time.Minute, []string{"CHROMIUM=" + browser, "WEFT_SETUP=" + string(setup)}, "--test", "--test-force-exit", "--test-reporter", "spec", file)
}
