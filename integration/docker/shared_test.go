package docker

import (
	"context"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"
)

// sharedTests lists the parent directory's tests that must also pass on three nodes sharing a
// Redis, with a room's clients on different nodes.
var sharedTests = []string{
	"TestDifferential",
	"TestBetterConcurrentFirstJoinsShareOneRoom",
	"TestBetterHalfOpenSocketIsDropped",
	"TestBetterLateCloseKeepsPresence",
	"TestBetterLongestDeltaIsStillAccepted",
	"TestBetterMalformedMessageClosesOnlyItsSocket",
	"TestBetterSlowConsumerIsClosedAlone",
	"TestExpiredTokenEndsTheSessionUnlessRefreshed",
	"TestFramesSentWithTheHandshakeAreKept",
	"TestRefusalsSayWhy",
}

// TestSharedRoomsBehaveLikeSingleNode runs sharedTests. The parent directory itself runs the published
// client's tests on three nodes.
func TestSharedRoomsBehaveLikeSingleNode(t *testing.T) {
	t.Parallel()
	r := startRedis(t)
	program := filepath.Join(t.TempDir(), "integration.test")
	build := exec.Command("go", "test", "-c", "-o", program, ".")
	build.Dir = ".."
	if out, err := build.CombinedOutput(); err != nil {
		t.Fatalf("building the tests: %v\n%s", err, out)
	}
	ctx, cancel := context.WithTimeout(t.Context(), 15*time.Minute)
	defer cancel()
	run := exec.CommandContext(ctx, program, "-test.v", "-test.parallel", "1",
		"-test.run", "^("+strings.Join(sharedTests, "|")+")$", "-sequences", "120")
	run.Dir = ".."
	run.Env = append(os.Environ(), "WEFT_TEST_REDIS="+r.URL(), "WEFT_BIN="+needBinary(t))
	// The tests start servers. A separate process group lets cancellation kill those too.
	run.SysProcAttr = &syscall.SysProcAttr{Setpgid: true}
	run.Cancel = func() error { return syscall.Kill(-run.Process.Pid, syscall.SIGKILL) }
	out, err := run.CombinedOutput()
	t.Logf("%s", out)
	if err != nil {
		t.Fatal(err)
	}
	var passed []string
	for line := range strings.Lines(string(out)) {
		if name, ok := strings.CutPrefix(line, "--- PASS: "); ok {
			name, _, _ = strings.Cut(name, " ")
			passed = append(passed, name)
		}
	}
	for _, name := range sharedTests {
		if !slices.Contains(passed, name) {
			t.Errorf("%s did not run", name)
		}
	}
}
