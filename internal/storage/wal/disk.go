package wal

import (
	"cmp"
	"context"
	"errors"
	"maps"
	"slices"
	"time"

	"github.com/weftsync/weft/internal/flow"
	"github.com/weftsync/weft/internal/storage/osfile"
)

const (
	// syncDelay is how long a record in a folder waits for its sync, unless someone waits for that. It leaves the
	// disk 60 ms of the 200 ms that a power cut may lose.
	syncDelay = 140 * time.Millisecond
	// slowWrite is far more than a copy into the page cache takes.
	slowWrite = 10 * time.Millisecond
)

// writeToFolder writes a batch. It fails only while another node has the folder. Other failures mark
// the records as missed.
func (l *Log) writeToFolder(ctx context.Context, b *batch) error {
	began := time.Now()
	err := l.folder.Append(ctx, b.segment.number, b.offset, b.data)
	if osfile.IsDiskFull(err) && l.ballast.freeForEdits() {
		l.setDiskFull()
		err = l.folder.Append(ctx, b.segment.number, b.offset, b.data)
	}
	if errors.Is(err, errTaken) {
		l.stalled.Store(true)
		return err
	}
	l.stalled.Store(time.Since(began) > slowWrite)
	if err != nil {
		l.mu.Lock()
		b.segment.size -= int64(len(b.data))
		l.size -= int64(len(b.data))
		l.mu.Unlock()
		l.markMissed(ctx, b.rooms, b.upto, err)
	}
	return nil
}

// unlockAndAwaitWrite unlocks l.mu. If records have followed the sequence number before, it calls [Log.awaitFolder].
func (l *Log) unlockAndAwaitWrite(before int64) {
	last := l.seq
	l.mu.Unlock()
	if last > before {
		l.awaitFolder(last)
	}
}

// awaitFolder waits until a folder has the records up to seq, unless the disk stalls.
func (l *Log) awaitFolder(seq int64) {
	if l.folder != nil && l.safe.Load() < seq {
		flow.Wake(l.awaited)
		_ = l.await(context.Background(), func() bool { return l.safe.Load() >= seq || l.stalled.Load() }) // the log may be closed
	}
}

// markMissed records that some rooms' records could not be written to a folder. Those rooms' changes are not safe
// until they are saved.
func (l *Log) markMissed(ctx context.Context, rooms []string, upto int64, why error) {
	l.marking.Lock()
	defer l.marking.Unlock()
	l.mu.Lock()
	l.hasMissed.Store(true)
	for _, room := range rooms {
		if l.unsaved[room] != 0 {
			was := l.missed[room]
			l.missed[room] = span{first: cmp.Or(was.first, l.safe.Load()+1), last: max(was.last, upto)}
		}
	}
	l.failLocked(why)
	wasMarked := l.marked
	l.marked = false
	l.mu.Unlock()
	if wasMarked {
		_ = l.folder.Replace(ctx, marker, nil) // rooms skip timestamps after a crash even if the marker stays
	}
}

// syncLoop syncs a folder whenever it has new records, until ctx ends.
func (l *Log) syncLoop(ctx context.Context) {
	var took time.Duration // a record may have arrived at the start of the last sync
	for flow.Until(ctx, l.written) {
		if !flow.Sleep(ctx, syncDelay-took, l.urgent) {
			return
		}
		began := time.Now()
		_ = l.sync(ctx) // the status has the error
		took = time.Since(began)
	}
}

// sync makes the records that a folder has survive a power cut.
func (l *Log) sync(ctx context.Context) error {
	l.mu.Lock()
	upto := l.safe.Load()
	l.lag.syncing = l.lag.unsynced
	l.lag.unsynced = time.Time{}
	l.mu.Unlock()
	began := time.Now()
	err := l.folder.sync()
	l.observeSync(began)
	if err != nil { // the system may have dropped any unsynced page, and a second sync would not say so
		l.mu.Lock()
		l.current = nil
		rooms := slices.Collect(maps.Keys(l.unsaved))
		last := l.seq
		l.mu.Unlock()
		l.markMissed(ctx, rooms, last, err)
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	l.lag.syncing = time.Time{}
	l.synced.Store(upto)
	l.advanceLocked()
	return err
}
