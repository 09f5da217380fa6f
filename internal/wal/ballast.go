package wal

import (
	"errors"
	"fmt"

	"github.com/weftsync/weft/internal/osfile"
)

// A folder's log reserves some of its disk in a file without a name, the ballast. Once the disk is full, the log frees the
// ballast. The changes that have been applied then still reach the log, and there is space to delete rooms. Further edits
// are not applied until the ballast fits again, so every room stays readable.
//
// Where the system cannot reserve space, a full disk is like any other failure of a write.

var errDiskFull = errors.New("the disk is full, so edits wait")

// dropBallast frees the ballast, because the disk is full. It reports whether there was one.
func (l *Log) dropBallast() bool {
	l.mu.Lock()
	ballast := l.ballast
	if ballast != nil {
		l.ballast = nil
		l.setDiskFullLocked()
	}
	l.mu.Unlock()
	return ballast != nil && ballast.Close() == nil
}

// restoreBallast reserves the ballast if a folder's log has none. It reports whether that has ended a wait for space.
func (l *Log) restoreBallast() (resumed bool) {
	l.mu.Lock()
	needed := l.folder != nil && l.ballast == nil
	l.mu.Unlock()
	if !needed {
		return false
	}
	ballast, err := allocateBallast(l.folder.dir)
	l.mu.Lock()
	defer l.mu.Unlock()
	if osfile.IsDiskFull(err) {
		l.setDiskFullLocked()
		return false
	}
	l.ballast = ballast // nil if the system cannot reserve space
	resumed = l.diskFull
	l.diskFull = false
	l.advanceLocked()
	return resumed
}

func (l *Log) setDiskFullLocked() {
	l.diskFull = true
	l.failLocked(fmt.Errorf("%w: free some space at %q, or delete rooms or files", errDiskFull, l.folder.dir))
}

// IsDiskFull reports whether edits wait for space on the log's disk.
func (w *Writer) IsDiskFull() bool {
	if w == nil {
		return false
	}
	w.log.mu.Lock()
	defer w.log.mu.Unlock()
	return w.log.diskFull
}
