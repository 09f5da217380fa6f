package wal

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"time"

	"github.com/weftsync/weft/internal/storage/osfile"
)

// lockName is the file that is locked. Its text is [ownerText].
const lockName = "wal-lock"

var errTaken = errors.New("another node has taken the log's folder over")

// lock keeps other processes out of a log's folder. Its file names the storage to which the log belongs.
//
// A node that has fenced an archive's frozen holder cannot get that holder's lock, so it replaces the file. The
// former holder notices that before it acknowledges another change. The methods do nothing on a nil lock.
type lock struct {
	file    *os.File
	info    fs.FileInfo // identifies file, so that a replacement is noticed
	seized  bool        // the lock was taken from a process that still runs
	foreign bool        // the folder was last used with another storage

	since   time.Time    // when the lock was taken
	checked atomic.Int64 // the time from since to the last successful check; 0 after a failure
}

// ownerText names a storage in the lock's file.
func ownerText(storage StorageInfo) string {
	return strings.TrimSpace(storage.ID + " " + storage.Location)
}

// isForeign reports whether the text of a lock's file names another storage.
func isForeign(owner []byte, id string) bool {
	named, _, _ := strings.Cut(string(owner), " ")
	return named != "" && named != id
}

func errInUse(dir string) error {
	return fmt.Errorf("%w: another process uses the folder %q: give each server its own data folder or log folder, also a server on a copy of the rooms", ErrUnfit, dir)
}

func errForeign(dir string) error {
	return fmt.Errorf("%w: the folder %q has unsaved changes of another archive or data folder, which its file %s names: "+
		"start a node with that storage and stop it cleanly, or remove that file if the storage has only moved", ErrUnfit, dir, lockName)
}

// takeLock locks a folder for a storage.
func takeLock(dir string, storage StorageInfo) (*lock, error) {
	path := filepath.Join(dir, lockName)
	owner, err := readRegular(path)
	if err != nil {
		return nil, err
	}
	// A copy of an archive has the id of its original, so the location must match too.
	seized := storage.ID != "" && string(owner) == ownerText(storage) && isLocked(path)
	if seized {
		if err := os.Remove(path); err != nil {
			return nil, err
		}
	}
	file, err := osfile.OpenFile(osfile.Host, path, os.O_CREATE|os.O_RDWR, 0o600)
	if err != nil {
		return nil, err
	}
	if got, err := osfile.TryLock(file); err == nil && !got { // without locks, the storage's own lock or lease must do
		return nil, errors.Join(errInUse(dir), file.Close())
	}
	info, err := file.Stat()
	if err != nil {
		return nil, errors.Join(err, file.Close())
	}
	return &lock{file: file, info: info, seized: seized, foreign: isForeign(owner, storage.ID), since: time.Now()}, nil
}

// writeOwner writes the owner into the file, unless it is there, so that a restart needs no free space.
func (l *lock) writeOwner(storage StorageInfo) error {
	if owner, err := readRegular(l.file.Name()); err != nil || string(owner) == ownerText(storage) {
		return err
	}
	if err := osfile.WriteFile(l.file.Name(), []byte(ownerText(storage)), 0o600); err != nil {
		return err
	}
	return osfile.SyncLog(l.file.Name()) // after a power cut, the log must still be recognized
}

// isLocked reports whether a process holds the lock on a file.
func isLocked(path string) bool {
	file, err := os.OpenFile(path, os.O_RDWR, 0)
	if err != nil {
		return false
	}
	defer file.Close() //nolint:errcheck // nothing was written
	got, err := osfile.TryLock(file)
	return err == nil && !got
}

// check fails unless the folder's path still leads to this lock.
func (l *lock) check() error {
	if l == nil {
		return nil
	}
	began := time.Since(l.since)
	if now, err := os.Stat(l.file.Name()); err == nil && os.SameFile(l.info, now) {
		l.checked.Store(int64(began))
		return nil
	}
	l.checked.Store(0)
	if isLocked(l.file.Name()) {
		return errTaken
	}
	return fmt.Errorf("the folder %q was removed, replaced or unmounted: restart this node", filepath.Dir(l.file.Name()))
}

// checkAfterPause is check, unless a check has just succeeded. A takeover needs seconds of silence.
func (l *lock) checkAfterPause() error {
	if l == nil {
		return nil
	}
	if at := l.checked.Load(); at != 0 && time.Since(l.since)-time.Duration(at) < time.Second {
		return nil
	}
	return l.check()
}

func (l *lock) release() {
	if l != nil {
		_ = l.file.Close() // nothing was written through it
	}
}
