package integration

import (
	"cmp"
	"os"
	"os/exec"
	"testing"
	"time"

	"github.com/weftsync/weft/integration/local"
)

// TestJudge runs judge/: seeded stories of whole published clients and a backend, held against a
// model. CONTRIBUTING.md lists the variables that choose the seeds.
func TestJudge(t *testing.T) {
	t.Parallel()
	if testing.Short() {
		t.Skip("it takes most of a minute")
	}
	local.Need(t, "redis-server")
	build := exec.CommandContext(t.Context(), "npm", "run", "--silent", "build")
	build.Dir = "judge"
	if out, err := build.CombinedOutput(); err != nil {
		t.Fatalf("cannot build the judge; run `make test-deps`: %v\n%s", err, out)
	}
	env := []string{"JUDGE_SEEDS=" + cmp.Or(os.Getenv("JUDGE_SEEDS"), "8"), "JUDGE_MODE=" + cmp.Or(os.Getenv("JUDGE_MODE"), "single,cluster")}
	runNode(t, 15*time.Minute, env, "../judge/dist/main.js")
}
