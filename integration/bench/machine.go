package main

import (
	"cmp"
	"fmt"
	"os"
	"runtime"
	"strings"
	"syscall"
	"time"
)

// readProc returns a file below /proc. Without the file it returns "", so that figures are 0 or "unknown".
func readProc(name string) string {
	text, _ := os.ReadFile("/proc/" + name)
	return string(text)
}

// numberAfter returns the number that follows a label, or 0.
func numberAfter(text, label string) (n float64) {
	_, rest, _ := strings.Cut(text, label)
	_, _ = fmt.Sscan(rest, &n) // n stays 0 on error
	return n
}

// residentMemory returns a process's resident memory in bytes.
func residentMemory(pid int) float64 {
	return 1024 * numberAfter(readProc(fmt.Sprint(pid, "/status")), "VmRSS:")
}

// peakResidentMemory returns the most that residentMemory has been.
func peakResidentMemory(pid int) float64 {
	return 1024 * numberAfter(readProc(fmt.Sprint(pid, "/status")), "VmHWM:")
}

// kernelMemory returns the bytes in kernel slabs and socket buffers.
func kernelMemory() float64 {
	_, tcp, _ := strings.Cut(readProc("net/sockstat"), "TCP:")
	return 1024*numberAfter(readProc("meminfo"), "Slab:") + float64(os.Getpagesize())*numberAfter(tcp, " mem")
}

// loadAverage returns the one-minute load average.
func loadAverage() string {
	load, _, _ := strings.Cut(readProc("loadavg"), " ")
	return cmp.Or(load, "unknown")
}

func cpuModel() string {
	for line := range strings.Lines(readProc("cpuinfo")) {
		if name, model, ok := strings.Cut(line, ":"); ok && strings.TrimSpace(name) == "model name" {
			return strings.TrimSpace(model)
		}
	}
	return "unknown"
}

func describeMachine() string {
	return fmt.Sprintf("%d cores (%s), %s", runtime.NumCPU(), cpuModel(), runtime.Version())
}

// noisy is the background load, in cores, that makes a measurement unreliable.
const noisy = 0.15

// otherCPU returns the CPU time so far of everything but this process, its exited children and the trial's servers.
func (t *trial) otherCPU() time.Duration {
	other := busyTime() - t.serverCPU()
	for _, who := range []int{syscall.RUSAGE_SELF, syscall.RUSAGE_CHILDREN} {
		var u syscall.Rusage
		t.check(syscall.Getrusage(who, &u))
		other -= time.Duration(u.Utime.Nano() + u.Stime.Nano())
	}
	return other
}

// otherCoresDuring runs a measurement, and returns the cores that unrelated programs used meanwhile.
func (t *trial) otherCoresDuring(measure func()) float64 {
	began, before := time.Now(), t.otherCPU()
	measure()
	return max(0, (t.otherCPU()-before).Seconds()/time.Since(began).Seconds())
}

// needOpenFiles fails the trial if the hard limit on open files is below n and cannot be raised.
func (t *trial) needOpenFiles(n uint64) {
	var limit syscall.Rlimit
	t.check(syscall.Getrlimit(syscall.RLIMIT_NOFILE, &limit))
	if limit.Max < n && syscall.Setrlimit(syscall.RLIMIT_NOFILE, &syscall.Rlimit{Cur: n, Max: n}) != nil {
		t.failf("needs %d open files, the hard limit is %d: raise it with ulimit -Hn", n, limit.Max)
	}
}
