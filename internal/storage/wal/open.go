package wal

import (
	"cmp"
	"context"
	"errors"
	"log/slog"
	"path/filepath"
	"strings"
	"time"

	"github.com/weftsync/weft/internal/flow"
	"github.com/weftsync/weft/internal/storage/osfile"
)

// Config configures a [Log].
type Config struct {
	StorageInfo // with the Segments to use
	Logger      *slog.Logger
	// RequestCheckpoint asks for a checkpoint of a room soon, because the log is large or failing. It must not wait for it.
	RequestCheckpoint func(room string)
	// Resume says that the disk has space again, so held edits and failed saves can go on. It must not wait for saves.
	Resume func()
	// SaveAll makes sure that the storage has every loaded room, after [ErrLost]. Clients wait meanwhile.
	SaveAll func(context.Context)
	// HasSaves reports whether the storage still has some saves, after [ErrRestarted].
	HasSaves func(context.Context, []Save) bool
	// Advanced is called when [Writer.Safe] or [Writer.IsSlow] may have changed. It must not wait for a room. It may be nil.
	Advanced func()
	// Pause returns the time between two writes to a folder, so that a busy node writes many records at once. It may be nil.
	Pause func() time.Duration
	// Synced gets the duration of each sync or commit. It may be nil.
	Synced func(seconds float64)
	// SharesDisk says that a folder is on the storage's disk, so that no room can be saved once it is full.
	SharesDisk bool
	// Memory bounds the bytes of records that wait in memory for their replay. 0 means no bound.
	Memory int64

	segmentBytes int64 // 0 means defaultSegmentBytes
}

// Preflight fails if [Open] would fail once the caller has taken an archive over. It does not disturb the present holder.
// archive is the archive's id.
func Preflight(ctx context.Context, s Segments, archive string) error {
	if err := s.Prepare(ctx); err != nil {
		return err
	}
	t, err := readWithin(ctx, s, 0)
	if errors.Is(err, ErrUnreadable) {
		return nil
	}
	f, ok := s.(*Folder)
	if err != nil || !ok {
		return err
	}
	path := filepath.Join(f.dir, lockName)
	switch owner, err := readRegular(path); {
	case err != nil:
		return err
	case !strings.HasPrefix(string(owner), archive) && isLocked(path):
		return errInUse(f.dir)
	case isForeign(owner, archive) && len(t.rooms) > 0:
		return errForeign(f.dir)
	}
	return nil
}

// Open reads a log and continues it. The caller holds the storage's lock or lease, and must close the result.
func Open(ctx context.Context, c Config) (_ *Log, err error) {
	if err := c.Segments.Prepare(ctx); err != nil {
		return nil, err
	}
	signal := func() chan struct{} { return make(chan struct{}, 1) }
	l := &Log{
		config: c, trimming: flow.NewSemaphore(1), adopting: flow.NewSemaphore(1), unsaved: map[string]int64{}, missed: map[string]span{},
		appended: signal(), written: signal(), urgent: signal(), needsTrim: signal(), busy: signal(), awaited: signal(),
	}
	l.folder, _ = c.Segments.(*Folder)
	used := l.folder == nil || wasUsed(ctx, l.folder)
	memory := cmp.Or(c.Memory, unbounded)
	if l.folder == nil {
		l.tails, err = readWithin(ctx, c.Segments, memory)
	} else {
		l.tails, err = l.folder.lockAndRead(ctx, c.StorageInfo, memory)
		if err != nil {
			l.folder.close()
		}
	}
	if err != nil {
		return nil, err
	}
	l.tails.repair(ctx, c.Segments, c.Logger)
	// A restore, or a backup into a used folder, mixes the segments of two processes. Those of the earlier process must
	// come first, though its clean stop has left no number to continue from.
	if used {
		l.seq = time.Now().UnixMicro()
		l.lastSegment = l.seq
	}
	l.continueLocked(l.tails)
	if err := l.mark(ctx, markedOpen); err != nil && l.folder == nil { // a node starts on a full disk
		return nil, err
	}
	if l.folder != nil && c.SharesDisk {
		l.ballast = newBallast(l.folder.dir)
		l.restoreBallast()
	}
	ctx, l.stop = context.WithCancel(context.WithoutCancel(ctx))
	for _, task := range []func(context.Context){l.writeLoop, l.syncLoop, l.monitorLoop, l.trimLoop} {
		l.tasks.Go(func() { task(ctx) })
	}
	flow.Wake(l.needsTrim)
	return l, nil
}

// lockAndRead takes a folder over from the last process, and reads its log. After an error, the caller closes the folder.
func (f *Folder) lockAndRead(ctx context.Context, storage StorageInfo, memory int64) (t *Tails, err error) {
	if f.lock, err = takeLock(f.dir, storage); err != nil {
		return nil, err
	}
	if f.lock.seized {
		if err := f.renewFiles(ctx); err != nil {
			return nil, err
		}
	}
	if t, err = readWithin(ctx, f, memory); err != nil {
		return nil, err
	}
	if f.lock.foreign {
		if len(t.rooms) > 0 {
			return nil, errForeign(f.dir)
		}
		t.Whole = false // the marker speaks of another storage
	}
	if err := f.removeLeftovers(); err != nil {
		return nil, err
	}
	for _, s := range t.segments { // later records are useless after a power cut unless these records survive too
		if err := osfile.SyncLog(f.Name(s.number)); err != nil {
			return nil, err
		}
	}
	return t, f.lock.writeOwner(storage)
}

// continueLocked takes over the segments of an earlier process. The next record follows all of them.
func (l *Log) continueLocked(t *Tails) {
	l.segments = append(l.segments, t.segments...)
	l.current = nil
	l.seq = max(l.seq, t.seq)
	for _, s := range t.segments {
		s.inherited = true
		l.size += s.size
		l.lastSegment = max(l.lastSegment, s.number)
	}
	for room, tail := range t.rooms {
		l.unsaved[room] = cmp.Or(l.unsaved[room], tail.first)
	}
}

// closeTimeout bounds the last writes of a log.
const closeTimeout = 5 * time.Second

// Close syncs the log and removes the records that are saved. No append may follow. Close may be called again.
func (l *Log) Close(ctx context.Context) (err error) {
	l.closing.Do(func() {
		l.stop()
		l.tasks.Wait()
		ctx, cancel := context.WithTimeout(ctx, closeTimeout)
		defer cancel()
		err = l.finish(ctx)
		l.mu.Lock()
		defer l.mu.Unlock()
		l.closed = true
		l.advanceLocked()
		if l.folder != nil {
			l.folder.close()
		}
		l.ballast.close()
	})
	return err
}

// finish writes what is queued, trims the log, and marks it as closed.
func (l *Log) finish(ctx context.Context) error {
	if err := l.flush(ctx); err != nil {
		return err
	}
	if l.folder != nil {
		if err := l.sync(ctx); err != nil {
			return err
		}
	}
	if err := l.trim(ctx, trimNow); err != nil {
		return err
	}
	return l.mark(ctx, markedClosed)
}
