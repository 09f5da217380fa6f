//go:build darwin || linux

package osfile

import "syscall"

// Space returns the bytes available to this process on dir's file system, and the total size.
func Space(dir string) (free, all int64) {
	var s syscall.Statfs_t
	if syscall.Statfs(dir, &s) != nil {
		return 0, 0
	}
	block := int64(s.Bsize) //nolint:unconvert // on other systems it is not that
	return int64(s.Bavail) * block, int64(s.Blocks) * block
}
