package wal

import (
	"fmt"
	"syscall"
)

// bootID changes when the machine restarts, after which writes that were not synced may be gone.
func bootID() string {
	id, _ := syscall.Sysctl("kern.bootsessionuuid")
	return id
}

// fileID differs between a file and its copy, which may have been made in the middle of a write.
func fileID(path string) string {
	var s syscall.Stat_t
	_ = syscall.Stat(path, &s) // zeros match no marker
	return fmt.Sprint(s.Ino, s.Birthtimespec.Sec, s.Birthtimespec.Nsec)
}
