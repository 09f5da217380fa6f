package budget

import (
	"fmt"
	"os"
	"os/exec"
	"strings"
	"syscall"
	"testing"
	"testing/fstest"
)

// rootVariable names the folder that a child of TestMachineMemory takes for its root.
const rootVariable = "WEFT_TEST_ROOT"

func TestMachineMemory(t *testing.T) {
	if root := os.Getenv(rootVariable); root != "" {
		if err := syscall.Chroot(root); err != nil {
			t.Skip(err)
		}
		fmt.Printf("memory=%d.\n", MachineMemory())
		return
	}
	const (
		machine  = "MemFree: 5 kB\nMemTotal:       1000 kB\n"
		version2 = "1 1 0:1 / /sys/fs/cgroup rw - cgroup2 cgroup2 rw\n"
		version1 = "1 1 0:1 / /sys/fs/cgroup/memory rw - cgroup cgroup rw,memory\n"
		docker1  = "1 1 0:1 /docker/1 /sys/fs/cgroup/memory rw - cgroup cgroup rw,memory\n"
		noLimit1 = "9223372036854771712\n"
	)
	for name, c := range map[string]struct {
		meminfo, mounts, cgroup string
		files                   map[string]string // in /sys/fs/cgroup
		want                    int64
	}{
		"nothing":             {},
		"machine":             {machine, "", "", nil, 1000 << 10},
		"nested":              {machine, version2, "0::/a/b\n", map[string]string{"a/memory.max": "5000\n", "a/b/memory.max": "max\n"}, 5000},
		"container":           {"", version2, "0::/\n", map[string]string{"memory.max": "7000\n"}, 7000},
		"above the machine's": {machine, version2, "0::/\n", map[string]string{"memory.max": "9000000\n"}, 1000 << 10},
		"version 1":           {"", docker1, "3:cpu:/x\n2:memory:/docker/1\n", map[string]string{"memory/memory.limit_in_bytes": "6000\n"}, 6000},
		"version 1, no limit": {machine, version1, "2:memory:/\n", map[string]string{"memory/memory.limit_in_bytes": noLimit1}, 1000 << 10},
		"version 1, nested": {machine, version1, "2:memory:/a/b\n0::/\n", map[string]string{
			"memory/a/memory.limit_in_bytes": "4000\n", "memory/a/b/memory.limit_in_bytes": noLimit1, "memory/a/b/memory.stat": "hierarchical_memory_limit 4000\n",
		}, 4000},
	} {
		files := fstest.MapFS{"proc/meminfo": {Data: []byte(c.meminfo)}, "proc/self/mountinfo": {Data: []byte(c.mounts)}, "proc/self/cgroup": {Data: []byte(c.cgroup)}}
		for file, content := range c.files {
			files["sys/fs/cgroup/"+file] = &fstest.MapFile{Data: []byte(content)}
		}
		root := t.TempDir()
		if err := os.CopyFS(root, files); err != nil {
			t.Fatal(err)
		}
		child := exec.CommandContext(t.Context(), os.Args[0], "-test.run=^TestMachineMemory$", "-test.v") //nolint:gosec // this test's own program
		child.Env = append(os.Environ(), rootVariable+"="+root)
		out, err := child.CombinedOutput()
		if strings.Contains(string(out), "--- SKIP") {
			t.Skip("changing the root needs root's rights")
		}
		if err != nil || !strings.Contains(string(out), fmt.Sprintf("memory=%d.", c.want)) {
			t.Errorf("%s: %v, want %d bytes:\n%s", name, err, c.want, out)
		}
	}
}
