//go:build platform

package platform

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/weftsync/weft/internal/testutil/poll"
	"github.com/weftsync/weft/internal/testutil/program"
)

// memoryParent returns the folder in which a cgroup with a memory limit can be created. mount is where the cgroups are
// mounted, and memberships is the text of /proc/self/cgroup.
func memoryParent(mount, memberships string) (dir string, isV2 bool, err error) {
	own, isV2 := "/", true
	for line := range strings.Lines(memberships) {
		_, rest, _ := strings.Cut(strings.TrimSpace(line), ":")
		controllers, path, _ := strings.Cut(rest, ":")
		if controllers == "memory" {
			mount, own, isV2 = filepath.Join(mount, "memory"), path, false
			break
		}
		if controllers == "" {
			own = path
		}
	}
	// A container may see only its own cgroup, at the root. In version 2, a cgroup with processes cannot limit its
	// children, so the new one becomes a sibling.
	for ; ; own = filepath.Dir(own) {
		dir = filepath.Join(mount, own)
		_, err := os.Stat(dir)
		delegated, _ := os.ReadFile(filepath.Join(dir, "cgroup.subtree_control"))
		if err == nil && (!isV2 || slices.Contains(strings.Fields(string(delegated)), "memory")) {
			return dir, isV2, nil
		}
		if own == "/" {
			return "", false, fmt.Errorf("no cgroup in %s passes the memory controller on", mount)
		}
	}
}

// limitMemory creates a cgroup without swap, which is removed after the test. It returns a command that enters the
// cgroup, and then replaces itself with its arguments.
func limitMemory(t *testing.T, bytes int) (launcher []string) {
	t.Helper()
	launcher, err := tryLimitMemory(t, bytes)
	if err != nil {
		stop := t.Skipf
		if program.InCI() {
			stop = t.Fatalf
		}
		stop("a memory limit needs Linux and root: %v", err)
	}
	return launcher
}

// tryLimitMemory is like limitMemory, but returns an error if no cgroup can be created.
func tryLimitMemory(t *testing.T, bytes int) (launcher []string, err error) {
	t.Helper()
	memberships, err := os.ReadFile("/proc/self/cgroup")
	var dir string
	var isV2 bool
	if err == nil {
		dir, isV2, err = memoryParent("/sys/fs/cgroup", string(memberships))
	}
	if err == nil {
		dir, err = os.MkdirTemp(dir, "weft-test-")
	}
	if err != nil {
		return nil, err
	}
	t.Cleanup(func() { poll.Until(t, "the cgroup to be removed", func() bool { return os.Remove(dir) == nil }) })
	limit, swap, noSwap := "memory.limit_in_bytes", "memory.memsw.limit_in_bytes", bytes
	if isV2 {
		limit, swap, noSwap = "memory.max", "memory.swap.max", 0
	}
	must(t, os.WriteFile(filepath.Join(dir, limit), fmt.Append(nil, bytes), 0o600))
	if _, err := os.Stat(filepath.Join(dir, swap)); !errors.Is(err, fs.ErrNotExist) { // the kernel counts swap
		must(t, os.WriteFile(filepath.Join(dir, swap), fmt.Append(nil, noSwap), 0o600))
	}
	return []string{"sh", "-c", `echo $$ >"$0" && exec "$@"`, filepath.Join(dir, "cgroup.procs")}, nil
}

// A machine has the memory controller in only one version.
func TestMemoryParentInBothVersions(t *testing.T) {
	mount := t.TempDir()
	must(t, os.MkdirAll(filepath.Join(mount, "memory/job"), 0o700))
	must(t, os.MkdirAll(filepath.Join(mount, "slice/job"), 0o700))
	must(t, os.WriteFile(filepath.Join(mount, "slice/cgroup.subtree_control"), []byte("cpu memory\n"), 0o600))
	for memberships, want := range map[string]string{
		"4:memory:/job\n0::/\n": "memory/job",
		"4:memory:/hidden/id\n": "memory",
		"0::/slice/job\n":       "slice",
	} {
		dir, isV2, err := memoryParent(mount, memberships)
		if err != nil || dir != filepath.Join(mount, want) || isV2 != (want == "slice") {
			t.Errorf("%q: %s, version 2: %v, %v", memberships, dir, isV2, err)
		}
	}
	if dir, _, err := memoryParent(mount, "0::/\n"); err == nil {
		t.Errorf("without the controller: %s", dir)
	}
}
