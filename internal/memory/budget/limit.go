package budget

import (
	"cmp"
	"fmt"
	"math"
	"os"
	"runtime/debug"
	"strings"

	"github.com/KimMachineGun/automemlimit/memlimit"
)

// ProcessLimit returns the memory that a node may use: the given bytes, or else Go's limit, or else three quarters of
// the machine's or container's memory. It returns 0 if none is known, as on systems without /proc.
func ProcessLimit(set int64) int64 {
	inherited := debug.SetMemoryLimit(-1) // only reads the limit
	if inherited == math.MaxInt64 {
		inherited = 0
	}
	return cmp.Or(set, inherited, MachineMemory()/4*3)
}

// MachineMemory returns the bytes available to this process, or 0 if that is unknown. That is the lowest limit of its cgroup
// and the cgroups above it, or the machine's memory if that is less.
func MachineMemory() int64 {
	installed := installedMemory()
	limit, err := memlimit.FromCgroup()
	if err != nil || limit > math.MaxInt64 { // there is no limit, or none that can be read
		return installed
	}
	if installed == 0 {
		return int64(limit)
	}
	return min(int64(limit), installed)
}

// installedMemory returns the machine's memory in bytes, or 0 on a system without /proc.
func installedMemory() int64 {
	content, _ := os.ReadFile("/proc/meminfo")
	_, rest, _ := strings.Cut(string(content), "MemTotal:")
	var kib int64
	_, _ = fmt.Sscan(rest, &kib) // it stays 0 without a number
	return kib << 10
}
