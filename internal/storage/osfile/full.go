package osfile

import (
	"errors"
	"syscall"
)

// IsDiskFull reports whether a write has failed for lack of space, on the disk or in the user's quota.
func IsDiskFull(err error) bool {
	return errors.Is(err, syscall.ENOSPC) || errors.Is(err, syscall.EDQUOT)
}

// HasSpace reports whether 5% of a folder's disk would stay free after the given bytes. An unknown disk has space.
func HasSpace(dir string, bytes int64) bool {
	free, all := Space(dir)
	return all == 0 || free-bytes >= all/20
}
