package local

import (
	"fmt"
	"os"
	"os/exec"
	"testing"
)

// Need returns the path of a program that a test cannot do without, or of one of its other names.
// If there is none, the test fails. Under `make test` outside CI it is skipped instead, and listed
// among what was left out.
func Need(t testing.TB, program string, otherNames ...string) string {
	t.Helper()
	for _, name := range append([]string{program}, otherNames...) {
		if path, err := exec.LookPath(name); err == nil {
			return path
		}
	}
	list := os.Getenv("TEST_LEFT_OUT")
	if list == "" {
		t.Fatalf("%s is not installed: run `make test-deps`", program)
	}
	f, err := os.OpenFile(list, os.O_WRONLY|os.O_CREATE|os.O_APPEND, 0o600)
	if err != nil {
		t.Fatal(err)
	}
	fmt.Fprintf(f, "%s, because %s is missing\n", t.Name(), program)
	if err := f.Close(); err != nil {
		t.Fatal(err)
	}
	t.Skipf("%s is not installed", program)
	return ""
}
