package program

import (
	"os"
	"os/exec"
	"testing"
)

// Need returns the path of a program in the PATH. If there is none, Need calls [Missing].
func Need(t testing.TB, name string) string {
	t.Helper()
	path, err := exec.LookPath(name)
	if err != nil {
		Missing(t, name)
	}
	return path
}

// Missing ends a test that lacks a program. The test fails if CI is set, and is skipped otherwise.
func Missing(t testing.TB, name string) {
	t.Helper()
	stop := t.Skipf
	if os.Getenv("CI") != "" {
		stop = t.Fatalf
	}
	stop("%s is not installed: see integration/install.sh", name)
}
