package main

import (
	"os"
	"testing"
	"time"
)

func TestOwnCPUIsMeasured(t *testing.T) {
	if _, err := os.Stat("/proc/self/stat"); err != nil {
		t.Skip("no /proc here")
	}
	before, machineBefore := cpuTime(os.Getpid()), busyTime()
	for end := time.Now().Add(5 * time.Second); cpuTime(os.Getpid())-before < 50*time.Millisecond; {
		if time.Now().After(end) {
			t.Fatalf("used %v of CPU in 5 s", cpuTime(os.Getpid())-before)
		}
	}
	if busyTime()-machineBefore < 20*time.Millisecond {
		t.Errorf("the machine used %v meanwhile", busyTime()-machineBefore)
	}
}
