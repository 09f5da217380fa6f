package wal

import (
	"errors"
	"fmt"
	"os"
	"sync"
	"time"

	"github.com/weftsync/weft/internal/storage/osfile"
)

// The ballast is a twentieth of the disk, up to maxBallastBytes. A disk with less than an eighth of that left counts as full.
const (
	ballastShare    = 20
	maxBallastBytes = 8 << 20
	minFreeShare    = 8
	// removalTime is how long the space that was freed for a deletion stays free.
	removalTime = 30 * time.Second
)

var errDiskFull = errors.New("the disk is full, so edits wait")

// ballast is a file without a name that reserves some of the disk that a log shares with its rooms. Once the disk is
// full, half of it is freed, so that the changes that have been applied still reach the log. The other half is for
// deleting rooms. Further edits are not applied until the whole ballast fits again, so every room stays readable.
//
// A nil ballast reserves nothing. A full disk is then like any other failure of a write.
type ballast struct {
	dir   string
	whole int64

	mu        sync.Mutex
	file      *os.File
	size      int64
	removalAt time.Time // when space was last freed for a deletion
}

// newBallast returns an empty ballast, or nil if the system cannot reserve space.
func newBallast(dir string) *ballast {
	file, err := openBallast(dir)
	if err != nil {
		return nil
	}
	_, all := osfile.Space(dir)
	return &ballast{dir: dir, file: file, whole: min(all/ballastShare, maxBallastBytes)}
}

// freeForEdits frees the first half. It reports whether that was still reserved.
func (b *ballast) freeForEdits() bool {
	if b == nil {
		return false
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.size > b.whole/2 && b.resizeLocked(b.whole/2) == nil
}

// freeForRemoval frees everything if the disk is full, and reports whether it is.
func (b *ballast) freeForRemoval() bool {
	if b == nil {
		return false
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	if free, _ := osfile.Space(b.dir); b.size == b.whole && free >= b.whole/minFreeShare {
		return false
	}
	b.removalAt = time.Now()
	return b.resizeLocked(0) == nil
}

// restore reserves the whole ballast, and reports whether the disk has space for that. Otherwise it reserves what it
// can for deletions.
func (b *ballast) restore() (fits bool) {
	if b == nil {
		return true
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.size == b.whole {
		return true
	}
	free, _ := osfile.Space(b.dir)
	available := b.size + free
	if available >= b.whole+b.whole/minFreeShare {
		return !osfile.IsDiskFull(b.resizeLocked(b.whole)) // the file system may not support it
	}
	if time.Since(b.removalAt) > removalTime {
		_ = b.resizeLocked(min(available, b.whole/2)) // the next call tries again
	}
	return false
}

func (b *ballast) resizeLocked(size int64) error {
	var err error
	if size > b.size {
		err = allocate(b.file, size)
	}
	if err == nil {
		b.size = size
	}
	return errors.Join(err, b.file.Truncate(b.size))
}

func (b *ballast) close() {
	if b != nil {
		_ = b.file.Close() // nothing was written
	}
}

// restoreBallast makes edits wait, or go on, depending on whether the ballast fits. It reports whether a wait has ended.
func (l *Log) restoreBallast() (resumed bool) {
	if !l.ballast.restore() {
		l.setDiskFull()
		return false
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	resumed = l.diskFull
	l.diskFull = false
	l.advanceLocked()
	return resumed
}

func (l *Log) setDiskFull() {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.diskFull = true
	l.advanceLocked()
	l.failLocked(fmt.Errorf("%w: free some space at %q, or erase rooms or delete files", errDiskFull, l.folder.dir))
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
