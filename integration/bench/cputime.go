package main

import (
	"fmt"
	"os"
	"slices"
	"strconv"
	"strings"
	"time"
)

// CPU times come from /proc, where they are columns of ticks; see proc_pid_stat(5) and proc_stat(5).

const tick = time.Second / 100

// The columns of /proc/PID/stat, counted from the one after the program's name.
const (
	ownUser = 11 + iota
	ownSystem
	endedChildrenUser
	endedChildrenSystem
)

// The columns of a line of /proc/stat, counted from the one after its label.
const (
	coreUser = iota
	coreNice
	coreSystem
	coreIdle
	coreWaitingForIO
)

// sumTicks adds up some columns of a line.
func sumTicks(line string, columns ...int) (total time.Duration) {
	for column, field := range strings.Fields(line) {
		if slices.Contains(columns, column) {
			ticks, _ := strconv.ParseInt(field, 10, 64) // 0 on error
			total += time.Duration(ticks) * tick
		}
	}
	return total
}

// processTimes returns a process's line, without its name, which may have spaces.
func processTimes(pid int) string {
	stat := readProc(fmt.Sprint(pid, "/stat"))
	return stat[strings.LastIndexByte(stat, ')')+1:]
}

// coreTimes returns the line of a core, such as "cpu0", or with "cpu" that of all cores.
func coreTimes(label string) string {
	_, line, _ := strings.Cut("\n"+readProc("stat"), "\n"+label+" ")
	return line
}

// cpuTime returns a process's user and system time so far.
func cpuTime(pid int) time.Duration { return sumTicks(processTimes(pid), ownUser, ownSystem) }

// treeCPUTime returns the CPU time so far of a process and all its descendants, including those that have ended.
func treeCPUTime(pid int) time.Duration {
	total := sumTicks(processTimes(pid), ownUser, ownSystem, endedChildrenUser, endedChildrenSystem)
	threads, _ := os.ReadDir(fmt.Sprint("/proc/", pid, "/task")) // a process that has ended has none
	for _, thread := range threads {
		for field := range strings.FieldsSeq(readProc(fmt.Sprint(pid, "/task/", thread.Name(), "/children"))) {
			child, _ := strconv.Atoi(field) // the kernel writes only numbers
			total += treeCPUTime(child)
		}
	}
	return total
}

// idleTime returns the time so far in which the machine's cores had nothing to run, and the number of those cores.
func idleTime() (idle time.Duration, cores int) {
	return sumTicks(coreTimes("cpu"), coreIdle, coreWaitingForIO), strings.Count(readProc("stat"), "\ncpu")
}

// idleTimeOf returns the time so far in which one core had nothing to run.
func idleTimeOf(core int) time.Duration {
	return sumTicks(coreTimes(fmt.Sprint("cpu", core)), coreIdle, coreWaitingForIO)
}

// busyTime returns the machine's total user, nice and system time so far. Like process times, it
// excludes interrupts.
func busyTime() time.Duration { return sumTicks(coreTimes("cpu"), coreUser, coreNice, coreSystem) }
