package main

import (
	"math"
	"os"
	"path"
	"strconv"
	"strings"
)

// machineMemory returns the bytes available to this process under its cgroups and the machine's
// memory. It returns 0 if unknown, as on systems without /proc.
func machineMemory() int64 { return memoryOf("/") }

// memoryOf is machineMemory for a file system mounted at root.
func memoryOf(root string) int64 {
	least := int64(math.MaxInt64)
	note := func(text string, unit int64) {
		if n, err := strconv.ParseInt(strings.TrimSpace(text), 10, 64); err == nil && n > 0 && n < math.MaxInt64/unit {
			least = min(least, n*unit)
		}
	}
	read := func(elements ...string) string {
		content, _ := os.ReadFile(path.Join(append([]string{root}, elements...)...)) // a missing file sets no limit
		return string(content)
	}
	for line := range strings.Lines(read("proc/meminfo")) {
		if kib, ok := strings.CutPrefix(line, "MemTotal:"); ok {
			note(strings.TrimSuffix(strings.TrimSpace(kib), " kB"), 1<<10)
		}
	}
	for line := range strings.Lines(read("proc/self/cgroup")) {
		_, rest, _ := strings.Cut(strings.TrimSpace(line), ":")
		controllers, group, _ := strings.Cut(rest, ":")
		folder, file := "sys/fs/cgroup", "memory.max" // version 2
		if controllers == "memory" {
			folder, file = "sys/fs/cgroup/memory", "memory.limit_in_bytes"
		} else if controllers != "" {
			continue
		}
		// A container sees its own cgroup at the root, whatever its name is on the host.
		for dir := path.Clean("/" + group); ; dir = path.Dir(dir) {
			note(read(folder, dir, file), 1)
			if dir == "/" {
				break
			}
		}
	}
	if least == math.MaxInt64 {
		return 0
	}
	return least
}
