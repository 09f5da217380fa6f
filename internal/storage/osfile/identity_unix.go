//go:build unix

package osfile

import (
	"fmt"

	"golang.org/x/sys/unix"
)

// Identity returns something that no copy of a file or folder shares, and that changes whenever it
// is moved or written, or gains or loses an entry. No program can set these values, and they are only ever
// compared for equality. It is nil if the path cannot be examined.
func Identity(path string) []byte {
	var s unix.Stat_t
	if unix.Stat(path, &s) != nil {
		return nil
	}
	return fmt.Append(nil, s.Ino, s.Ctim.Sec, s.Ctim.Nsec)
}
