package docker

import (
	"testing"

	"github.com/weftsync/weft/internal/testutil/program"
)

// The last release, and the newest format version that it writes.
const (
	releasedCommit = "86c516a5"
	releasedFormat = 6
)

// lastRelease builds the last release.
func lastRelease(t *testing.T) build {
	t.Helper()
	return buildRelease(t, releasedCommit, releasedFormat)
}

func buildRelease(t *testing.T, release string, format int) build {
	t.Helper()
	return build{program.Release(t, "../..", release), format}
}
