package docker

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/weftsync/weft/internal/program"
)

// releasedFormat is the newest format version that the last release writes.
const releasedFormat = 4

// lastRelease builds the last release.
func lastRelease(t *testing.T) build {
	t.Helper()
	list, err := os.ReadFile("../tools/compat/records/releases.txt")
	releases := strings.Fields(string(list))
	if len(releases) == 0 {
		t.Fatalf("no release is listed: %v", err)
	}
	return buildRelease(t, releases[len(releases)-1], releasedFormat)
}

// buildRelease builds a release from git history. Without that history the test is skipped, except
// in CI, where it fails.
func buildRelease(t *testing.T, release string, format int) build {
	t.Helper()
	source, archive := t.TempDir(), filepath.Join(t.TempDir(), "source.tar")
	if out, err := exec.CommandContext(t.Context(), "git", "-C", "../..", "archive", "--output", archive, release).CombinedOutput(); err != nil {
		stop := t.Skipf
		if program.InCI() {
			stop = t.Fatalf
		}
		stop("the upgrade from release %s is not tested, because this checkout lacks its history: use a full clone, or run `git fetch --unshallow --tags` (%v: %s)", release, err, out)
	}
	if out, err := exec.CommandContext(t.Context(), "tar", "-xf", archive, "-C", source).CombinedOutput(); err != nil {
		t.Fatalf("unpack release %s: %v: %s", release, err, out)
	}
	path, err := program.BuildFrom(source, t.TempDir())
	if err != nil {
		t.Fatalf("release %s: %v", release, err)
	}
	return build{path, format}
}
