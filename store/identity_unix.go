//go:build unix

package store

import (
	"fmt"

	"golang.org/x/sys/unix"
)

// identity returns something that no copy of a folder shares, and that changes whenever the folder
// is moved or gains or loses an entry. No program can set these values, and they are only ever
// compared for equality. It is nil if the folder cannot be examined.
func identity(dir string) []byte {
	var s unix.Stat_t
	if unix.Stat(dir, &s) != nil {
		return nil
	}
	return fmt.Append(nil, s.Ino, s.Ctim.Sec, s.Ctim.Nsec)
}
