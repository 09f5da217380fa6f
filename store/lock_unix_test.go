//go:build unix

package store

import (
	"errors"
	"os"
	"strings"
	"syscall"
	"testing"
)

// A file system without locks is refused with advice. That advice would mislead after an I/O error.
func TestUnsupportedLocksAreExplained(t *testing.T) {
	for cause, wantAdvice := range map[syscall.Errno]bool{
		syscall.ENOLCK: true, syscall.ENOSYS: true, syscall.EOPNOTSUPP: true, syscall.EINVAL: true, syscall.EIO: false,
	} {
		f := &File{dir: t.TempDir(), disk: osDisk}
		f.disk.lock = func(*os.File) error { return os.NewSyscallError("flock", cause) }
		err := f.open()
		f.lock.Close()
		if !errors.Is(err, cause) || !strings.Contains(err.Error(), f.dir) || strings.Contains(err.Error(), "local disk") != wantAdvice {
			t.Errorf("%v: got %v; want the folder and the cause, with advice: %v", cause, err, wantAdvice)
		}
	}
}
