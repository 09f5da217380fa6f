//go:build unix

package server

import (
	"math"
	"syscall"
)

// MaxFiles returns the process's file descriptor limit, or 0 if unlimited. Go has already raised it
// as far as possible.
func MaxFiles() int {
	var limit syscall.Rlimit
	if err := syscall.Getrlimit(syscall.RLIMIT_NOFILE, &limit); err != nil || limit.Cur > math.MaxInt32 {
		return 0
	}
	return int(limit.Cur)
}
