package integration

import (
	"cmp"
	"os"
	"os/exec"
	"strings"
	"testing"
	"time"

	"github.com/weftsync/weft/integration/local"
)

// TestJudge runs judge/: seeded stories of whole published clients and a backend, held against a
// model. CONTRIBUTING.md lists the variables that choose the seeds.
func TestJudge(t *testing.T) {
	t.Parallel()
	if testing.Short() {
		t.Skip("it takes about a minute")
	}
	local.Need(t, "redis-server")
	build := exec.CommandContext(t.Context(), "npm", "run", "--silent", "build")
	build.Dir = "judge"
	if out, err := build.CombinedOutput(); err != nil {
		t.Fatalf("cannot build the judge; run `make test-deps`: %v\n%s", err, out)
	}
	// The modes spend most of their time waiting for nodes, so they run side by side.
	for mode := range strings.SplitSeq(cmp.Or(os.Getenv("JUDGE_MODE"), "single,cluster,archive,roles"), ",") {
		t.Run(mode, func(t *testing.T) {
			t.Parallel()
			seeds := cmp.Or(map[string]string{"archive": "3", "roles": "2"}[mode], "8")
			runNode(t, 15*time.Minute, []string{"JUDGE_SEEDS=" + cmp.Or(os.Getenv("JUDGE_SEEDS"), seeds), "JUDGE_MODE=" + mode}, "../judge/dist/main.js")
		})
	}
}
