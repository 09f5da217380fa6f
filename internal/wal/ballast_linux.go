package wal

import (
	"errors"
	"os"

	"golang.org/x/sys/unix"
)

// The ballast is a twentieth of the disk, up to maxBallastBytes. A disk with less than an eighth of that left counts as full.
const (
	ballastShare    = 20
	maxBallastBytes = 8 << 20
	minFreeShare    = 8
)

// allocateBallast reserves space on a folder's disk until the file is closed, or the process ends. It fails if that would
// leave the disk full.
func allocateBallast(dir string) (*os.File, error) {
	file, err := os.OpenFile(dir, unix.O_TMPFILE|os.O_WRONLY, 0o600)
	if err != nil {
		return nil, err
	}
	size, _ := measureDisk(dir)
	err = unix.Fallocate(int(file.Fd()), 0, 0, size)
	if err == nil && isDiskFull(dir) {
		err = unix.ENOSPC
	}
	if err != nil {
		return nil, errors.Join(err, file.Close())
	}
	return file, nil
}

func isDiskFull(dir string) bool {
	ballast, free := measureDisk(dir)
	return free < ballast/minFreeShare
}

// measureDisk returns the size of a disk's ballast, and its free space. Both are 0 if they are unknown.
func measureDisk(dir string) (ballast, free int64) {
	var disk unix.Statfs_t
	if unix.Statfs(dir, &disk) != nil {
		return 0, 0
	}
	bytesOf := func(blocks uint64) int64 { return int64(blocks * uint64(disk.Bsize)) }
	return min(bytesOf(disk.Blocks/ballastShare), maxBallastBytes), bytesOf(disk.Bavail)
}
