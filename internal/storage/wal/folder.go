package wal

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"syscall"

	"github.com/weftsync/weft/internal/storage/osfile"
)

// markerName is the file of the [marker].
const markerName = "wal-whole"

// Suffix ends the name of a segment's file. A job that cleans up *.log must not match it.
const Suffix = ".wal"

// Owns reports whether a file has a name that a log's folder uses.
func Owns(name string) bool {
	isSegment := strings.HasPrefix(name, "wal-") && strings.HasSuffix(name, Suffix)
	return isSegment || name == markerName || name == lockName
}

// Folder keeps each segment in a file.
type Folder struct {
	dir         string
	log         osfile.Series // the names of the log's segments
	quarantined osfile.Series // the names of the quarantined segments
	lock        *lock         // nil until a Log uses the folder

	mu      sync.Mutex
	open    map[int64]*osfile.Log // the files that have been appended to, by segment
	last    int64                 // the segment that was created last, whose file stays open after a sync
	created bool                  // a file was created since the last sync
}

// NewFolder returns the segments in a folder. It does no I/O.
func NewFolder(dir string) *Folder {
	series := func(prefix string) osfile.Series { return osfile.Series{Dir: dir, Prefix: prefix, Suffix: Suffix} }
	return &Folder{dir: dir, log: series("wal-"), quarantined: series("wal-aside-"), open: map[int64]*osfile.Log{}}
}

// Is reports whether other is the same existing folder, under any path.
func (f *Folder) Is(other Segments) bool {
	o, ok := other.(*Folder)
	if !ok {
		return false
	}
	a, errA := os.Stat(f.dir)
	b, errB := os.Stat(o.dir)
	return errA == nil && errB == nil && os.SameFile(a, b)
}

// Prepare implements [Segments].
func (f *Folder) Prepare(context.Context) error {
	if err := f.createAndProbe(); err != nil {
		return fmt.Errorf("%w: the folder %q cannot be written: %w", ErrUnfit, f.dir, err)
	}
	_ = osfile.SyncLogFolder(filepath.Dir(f.dir)) // the parent need not be readable
	return nil
}

// createAndProbe creates the folder, and checks that a file can be created in it.
func (f *Folder) createAndProbe() error {
	if err := osfile.MkdirAll(osfile.Host, f.dir, 0o700); err != nil {
		return err
	}
	probe, err := osfile.CreateTemp(f.dir, "wal-*"+osfile.TempSuffix)
	if err != nil {
		return err
	}
	return errors.Join(probe.Close(), os.RemoveAll(probe.Name()))
}

// Name implements [Segments].
func (f *Folder) Name(segment int64) string {
	switch {
	case segment > 0:
		return f.log.Path(segment)
	case isQuarantined(segment):
		return f.quarantined.Path(-segment)
	}
	return filepath.Join(f.dir, markerName)
}

// List implements [Segments].
func (f *Folder) List(context.Context) ([]int64, error) {
	numbers, err := f.log.List()
	if errors.Is(err, fs.ErrNotExist) || errors.Is(err, syscall.ENOTDIR) {
		return nil, nil
	} else if err != nil {
		return nil, err
	}
	quarantined, err := f.quarantined.List()
	for _, n := range quarantined {
		numbers = append(numbers, -n)
	}
	if _, err := os.Lstat(f.Name(marker)); err == nil {
		numbers = append(numbers, marker)
	}
	return numbers, err
}

// Read implements [Segments].
func (f *Folder) Read(_ context.Context, segment int64) ([]byte, error) {
	return readRegular(f.Name(segment))
}

// checkRegular fails for a link or a pipe, but not for a missing file.
func checkRegular(path string) error {
	if info, err := os.Lstat(path); err == nil && !info.Mode().IsRegular() {
		return fmt.Errorf("%w: %s is not a regular file: put the file itself there, or remove it", ErrUnfit, path)
	}
	return nil
}

// readRegular follows no link and opens no pipe. It returns nil for a missing file.
func readRegular(path string) ([]byte, error) {
	if err := checkRegular(path); err != nil {
		return nil, err
	}
	data, err := os.ReadFile(path)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	return data, err
}

// Append implements [Segments].
func (f *Folder) Append(_ context.Context, segment, _ int64, data []byte) error {
	if err := f.lock.checkAfterPause(); err != nil {
		return err
	}
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.open[segment] == nil {
		if err := f.create(segment); err != nil {
			return err
		}
	}
	if err := f.open[segment].Append(data); err != nil {
		return err
	}
	return f.lock.checkAfterPause()
}

func (f *Folder) create(segment int64) error {
	if err := f.lock.check(); err != nil {
		return err
	}
	file, err := osfile.CreateLog(f.Name(segment))
	if err == nil {
		f.open[segment] = file
		f.last = segment
		f.created = true
	}
	return err
}

// sync makes all appends so far survive a power cut. It does not block appends.
func (f *Folder) sync() (err error) {
	f.mu.Lock()
	files := maps.Clone(f.open)
	last := f.last
	created := f.created
	f.created = false
	f.mu.Unlock()
	for segment, file := range files {
		err = errors.Join(err, file.Sync())
		if segment != last {
			f.closeFile(segment)
		}
	}
	if created {
		err = errors.Join(err, osfile.SyncLogFolder(f.dir))
	}
	return errors.Join(err, f.lock.check())
}

func (f *Folder) closeFile(segment int64) {
	f.mu.Lock()
	file := f.open[segment]
	delete(f.open, segment)
	f.mu.Unlock()
	if file != nil {
		_ = file.Close() // a sync has come first, and has reported any failure
	}
}

// Replace implements [Segments]. A removal needs no free space.
func (f *Folder) Replace(_ context.Context, segment int64, data []byte) error {
	if err := f.lock.check(); err != nil {
		return err
	}
	f.closeFile(segment)
	if len(data) > 0 {
		return osfile.ReplaceLog(f.Name(segment), data)
	}
	if err := osfile.WhenFree(func() error { return os.Remove(f.Name(segment)) }); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	return osfile.SyncLogFolder(f.dir)
}

// renewFiles replaces each segment by a copy, so that the late appends of a fenced process reach no reader.
func (f *Folder) renewFiles(ctx context.Context) error {
	numbers, err := f.log.List()
	if err != nil {
		return err
	}
	for _, number := range numbers {
		data, err := f.Read(ctx, number)
		if err != nil {
			return err
		}
		if err := f.Replace(ctx, number, data); err != nil {
			return err
		}
	}
	return nil
}

// removeLeftovers removes the temporary files of a process that has died, since an erasure would miss them.
func (f *Folder) removeLeftovers() error {
	entries, err := os.ReadDir(f.dir)
	for _, e := range entries {
		if strings.HasPrefix(e.Name(), f.log.Prefix) && strings.HasSuffix(e.Name(), osfile.TempSuffix) && e.Type().IsRegular() {
			err = errors.Join(err, os.RemoveAll(filepath.Join(f.dir, e.Name())))
		}
	}
	return err
}

// close closes the files and releases the lock. It must follow the last append and the last sync.
func (f *Folder) close() {
	for segment := range maps.Clone(f.open) {
		f.closeFile(segment)
	}
	f.lock.release()
}
