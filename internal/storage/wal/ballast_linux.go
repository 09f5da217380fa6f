package wal

import (
	"os"

	"golang.org/x/sys/unix"
)

// openBallast opens a file on a folder's disk that exists until it is closed, or the process ends.
func openBallast(dir string) (*os.File, error) {
	return os.OpenFile(dir, unix.O_TMPFILE|os.O_WRONLY, 0o600)
}

func allocate(file *os.File, size int64) error { return unix.Fallocate(int(file.Fd()), 0, 0, size) }
