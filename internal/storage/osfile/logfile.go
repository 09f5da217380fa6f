package osfile

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"runtime"
	"strconv"
	"strings"
	"sync/atomic"
	"syscall"
)

// This file has the append-only files of the write-ahead log and of the webhook queue. It knows no format.

// TempSuffix ends the name of a file that [ReplaceLog] has not finished.
const TempSuffix = ".tmp"

const logMode = 0o600

// Log is an append-only file. Sync may be called at any time; the caller serializes the other methods.
type Log struct {
	file     atomic.Pointer[os.File]
	size     int64
	unsynced atomic.Bool
}

// CreateLog creates an empty file, which must not exist. The name survives a power cut only after [SyncLogFolder].
func CreateLog(path string) (*Log, error) {
	file, err := OpenFile(Host, path, os.O_WRONLY|os.O_CREATE|os.O_EXCL, logMode)
	if err != nil {
		return nil, err
	}
	f := new(Log)
	f.file.Store(file)
	return f, nil
}

// Size returns the file's length.
func (f *Log) Size() int64 { return f.size }

// Append adds text, which then survives the end of the process. After an error the file is as it was.
func (f *Log) Append(text []byte) error {
	file := f.file.Load()
	if _, err := file.WriteAt(text, f.size); err != nil {
		_ = file.Truncate(f.size) // if this fails too, the next Append overwrites the rest
		return err
	}
	f.size += int64(len(text))
	f.unsynced.Store(true)
	return nil
}

// Sync makes the appended text survive a power cut, if the file system can.
func (f *Log) Sync() error {
	if !f.unsynced.Swap(false) {
		return nil
	}
	err := unlessUnsupported(f.file.Load().Sync())
	if err == nil || errors.Is(err, os.ErrClosed) { // Close has synced the file
		return nil
	}
	f.unsynced.Store(true)
	return err
}

// Close syncs and closes the file.
func (f *Log) Close() error {
	file := f.file.Load()
	if file == nil {
		return nil
	}
	return errors.Join(unlessUnsupported(file.Sync()), file.Close())
}

// Restart puts text at path as [ReplaceLog] does, and continues in that file. f may be the zero Log, and path may
// be its present path. After an error, f continues in its present file.
func (f *Log) Restart(path string, text []byte) error {
	if err := f.Sync(); err != nil {
		return err
	}
	old := f.file.Load()
	reopen := runtime.GOOS == "windows" && old != nil && old.Name() == path // Windows replaces no open file
	if reopen {
		_ = old.Close() // it is synced
	}
	failure := ReplaceLog(path, text)
	if failure != nil && !reopen {
		return failure
	}
	file, err := os.OpenFile(path, os.O_WRONLY, 0)
	if err != nil {
		return errors.Join(failure, err)
	}
	if f.file.Store(file); failure == nil {
		f.size = int64(len(text))
	}
	_ = old.Close() // it is synced, or nil
	return failure
}

// ReplaceLog durably gives a file a new content. A crash leaves the old content or the new.
func ReplaceLog(path string, text []byte) error {
	temp := path + TempSuffix
	_ = os.Remove(temp) // a leftover; Create reports it if it stays
	f, err := CreateLog(temp)
	if err != nil {
		return err
	}
	if err = errors.Join(f.Append(text), f.Close()); err == nil {
		err = Rename(temp, path)
	}
	if err != nil {
		return errors.Join(err, os.Remove(temp))
	}
	_ = SyncLogFolder(filepath.Dir(path)) // the new content is in place, and the caller must know that
	return nil
}

// SyncLog makes the text that another process has appended survive a power cut.
func SyncLog(path string) error {
	file, err := os.OpenFile(path, os.O_WRONLY, 0)
	if err != nil {
		return err
	}
	return errors.Join(unlessUnsupported(file.Sync()), file.Close())
}

// SyncLogFolder makes a folder's entries survive a power cut, if the file system can.
func SyncLogFolder(dir string) error { return unlessUnsupported(SyncFolder(os.Open, dir)) }

func unlessUnsupported(err error) error {
	if errors.Is(err, errors.ErrUnsupported) || errors.Is(err, syscall.EINVAL) || errors.Is(err, syscall.ENOTTY) {
		return nil
	}
	return err
}

// Series is the numbered files PREFIX00000000000000000001SUFFIX and so on in a folder.
type Series struct{ Dir, Prefix, Suffix string }

// Path returns the path of a file.
func (s Series) Path(number int64) string {
	return filepath.Join(s.Dir, fmt.Sprintf("%s%020d%s", s.Prefix, number, s.Suffix))
}

// List returns the numbers of the files in ascending order.
func (s Series) List() (numbers []int64, err error) {
	entries, err := os.ReadDir(s.Dir)
	for _, e := range entries {
		n, _ := strconv.ParseInt(strings.TrimPrefix(strings.TrimSuffix(e.Name(), s.Suffix), s.Prefix), 10, 64)
		if n > 0 && e.Name() == filepath.Base(s.Path(n)) {
			numbers = append(numbers, n)
		}
	}
	return numbers, err
}
