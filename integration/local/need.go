package local

import (
	"os/exec"
	"testing"
)

// Need returns the path of a program that a test cannot do without, or of one of its other names.
// If there is none, the test fails.
func Need(t testing.TB, program string, otherNames ...string) string {
	t.Helper()
	for _, name := range append([]string{program}, otherNames...) {
		if path, err := exec.LookPath(name); err == nil {
			return path
		}
	}
	t.Fatalf("%s is not installed: run `make test-deps`", program)
	return ""
}
