// Package osfile has the file operations that differ between Unix and Windows: creating a file for its folder's owner,
// locking, replacing or removing one, and syncing a folder.
package osfile

import (
	"errors"
	"fmt"
	"io"
	"os"
	"runtime"
)

// TryLock locks an open file until it is closed or the process ends for any reason. It returns false
// if someone else holds the lock. The lock keeps nobody from reading or writing the file. On a system
// without locks, the error is [errors.ErrUnsupported].
//
// gofrs/flock cannot replace this. It opens a path itself, so neither inside an [os.Root] nor for the folder's owner. On
// Windows it locks the first byte, which makes the file unreadable and does not exclude a running release 0.9.
func TryLock(file *os.File) (bool, error) { return tryLock(file) }

// Rename gives a file another name, and replaces any file that has this name. Windows
// refuses that while either file is open, so there it waits up to two seconds for readers, such as a
// virus scanner. The caller must have closed both files.
func Rename(from, to string) error {
	return WhenFree(func() error { return os.Rename(from, to) })
}

// SyncFolder makes the entries of a folder survive a power failure. open is [os.Open] or the method of
// an [os.Root]. Windows has no way to ask for that.
func SyncFolder(open func(string) (*os.File, error), dir string) error {
	if runtime.GOOS == "windows" {
		return nil
	}
	folder, err := open(dir)
	if err != nil {
		return err
	}
	return errors.Join(folder.Sync(), folder.Close())
}

// Remove removes a file in a root. Like [Rename], it waits for readers on Windows.
func Remove(root *os.Root, name string) error {
	return WhenFree(func() error { return remove(root, name) })
}

// ReadLimited reads a file of at most limit bytes. Its error continues a sentence that names the file.
func ReadLimited(path string, limit int64) ([]byte, error) {
	file, err := os.Open(path)
	if err != nil {
		return nil, unreadable(err)
	}
	defer func() { _ = file.Close() }() // it was only read
	return ReadAllLimited(file, limit)
}

// ReadAllLimited is [ReadLimited] for a file that is open.
func ReadAllLimited(file io.Reader, limit int64) ([]byte, error) {
	data, err := io.ReadAll(io.LimitReader(file, limit+1))
	switch {
	case err != nil:
		return nil, unreadable(err)
	case int64(len(data)) > limit:
		return nil, fmt.Errorf("is larger than %d bytes", limit)
	}
	return data, nil
}

func unreadable(err error) error {
	if named, ok := errors.AsType[*os.PathError](err); ok {
		err = named.Err // the caller names the file
	}
	return fmt.Errorf("cannot be read: %w", err)
}
