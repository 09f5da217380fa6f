//go:build darwin || dragonfly || freebsd || linux || netbsd || openbsd

package store

import (
	"errors"
	"os"
	"syscall"
)

// carefully opens a file without following a symbolic link, and without waiting for the other end
// of a pipe.
const carefully = syscall.O_NOFOLLOW | syscall.O_NONBLOCK

// lock locks an open file until it is closed or the process exits for any reason. It returns
// errLocked if the lock is already held.
func lock(file *os.File) error {
	for {
		err := syscall.Flock(int(file.Fd()), syscall.LOCK_EX|syscall.LOCK_NB)
		switch {
		case err == nil:
			return nil
		case errors.Is(err, syscall.EWOULDBLOCK):
			return errLocked
		case !errors.Is(err, syscall.EINTR):
			return os.NewSyscallError("flock", err)
		}
	}
}
