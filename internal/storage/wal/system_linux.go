package wal

import (
	"fmt"
	"os"
	"strings"

	"golang.org/x/sys/unix"

	"github.com/weftsync/weft/internal/storage/osfile"
)

// bootID changes whenever the machine starts. It is empty if it is not known.
func bootID() string {
	id, _ := os.ReadFile("/proc/sys/kernel/random/boot_id")
	return strings.TrimSpace(string(id))
}

// fileID tells a file from its copies. It outlasts the chown with which many containers start.
func fileID(path string) string {
	var s unix.Statx_t
	if unix.Statx(unix.AT_FDCWD, path, 0, unix.STATX_INO|unix.STATX_BTIME, &s) != nil {
		return string(osfile.Identity(path))
	}
	return fmt.Sprint(s.Ino, s.Btime.Sec, s.Btime.Nsec)
}
