package wal

import (
	"cmp"
	"context"
	"errors"
	"sync"
	"sync/atomic"

	"github.com/weftsync/weft/internal/flow"
)

const (
	defaultSegmentBytes = 8 << 20
	// These limits are in multiples of the segment size.
	maxUncommitted      = 4  // edits wait while more is not written yet
	checkpointThreshold = 8  // the rooms with the oldest records are saved
	waitThreshold       = 32 // those rooms wait, and at twice the size all rooms do
)

var errClosed = errors.New("the write-ahead log is closed")

// Log is an open log. It is safe for concurrent use, and holds no lock during I/O that an append needs.
//
// A record waits in a batch until a task has written it, and so must its clients. A folder is synced soon afterwards.
// If a folder fails, the log goes on without the record, and the room's clients wait for an early save instead. A commit
// to a database is repeated until it succeeds.
type Log struct {
	config  Config
	folder  *Folder  // nil for a database
	ballast *ballast // may be nil
	tails   *Tails   // of earlier processes; a room is removed when it is saved

	// These channels wake the tasks.
	appended  chan struct{} // for writeLoop: a record is queued
	awaited   chan struct{} // for writeLoop: someone waits for the write
	written   chan struct{} // for syncLoop: a folder has records that are not synced
	urgent    chan struct{} // for syncLoop: someone waits for the sync
	needsTrim chan struct{} // for trimLoop
	busy      chan struct{} // for monitorLoop: records are in flight

	stop     context.CancelFunc // ends the tasks
	tasks    sync.WaitGroup
	trimming *flow.Semaphore // held while segments are rewritten or quarantined
	adopting *flow.Semaphore // held while restored segments are read
	marking  sync.Mutex      // held while a folder's marker changes; taken before mu
	closing  sync.Once

	safe      atomic.Int64 // the records up to this sequence number outlive the process, or are missed
	synced    atomic.Int64 // the records up to this sequence number outlive a power cut, or are missed
	stalled   atomic.Bool  // a folder's writes are so slow that no room waits for them, and cursors overtake edits
	hasMissed atomic.Bool  // a record has ever been missed, so [Writer.Safe] must look at missed
	wentBack  atomic.Bool  // a database may have segments that this log does not know

	// mu guards the fields below.
	mu      sync.Mutex
	seq     int64            // the sequence number of the last record
	unsaved map[string]int64 // for each room with a tail, the sequence number at which the tail begins
	missed  map[string]span  // for each room, the records that could not be written, until the room is saved

	segments    []*segment // oldest first
	current     *segment   // takes the next record; nil if that record begins a segment
	lastSegment int64      // the highest number that a segment has had
	size        int64      // the bytes of all segments, with the queued records

	batches  []*batch // the queue, oldest first
	spare    *batch   // one that has been written
	buffer   []byte   // reused to encode a record
	lag      lag
	progress chan struct{} // closed after each write, sync and trim; nil unless someone waits

	diskFull bool // edits wait until the ballast fits again

	failure  error // nil while the log works; in a folder, the marker is absent while it is set
	failures int64 // how many there have been
	marked   bool  // the marker says that the log is whole
	closed   bool
}

// segmentsWorth returns the bytes of n full segments.
func (l *Log) segmentsWorth(n int64) int64 {
	return n * cmp.Or(l.config.segmentBytes, defaultSegmentBytes)
}

// failLocked records a failure, and wakes the task that recovers from it.
func (l *Log) failLocked(err error) {
	l.failure = err
	l.failures++
	flow.Wake(l.needsTrim)
}

// advanceLocked wakes the callers of [Log.await].
func (l *Log) advanceLocked() {
	if l.progress != nil {
		close(l.progress)
		l.progress = nil
	}
}

// await returns once done reports true. It calls done with l.mu held.
func (l *Log) await(ctx context.Context, done func() bool) error {
	for {
		l.mu.Lock()
		ok := done()
		closed := l.closed
		if !ok && l.progress == nil {
			l.progress = make(chan struct{})
		}
		progress := l.progress
		l.mu.Unlock()
		switch {
		case ok:
			return nil
		case closed:
			return errClosed
		case !flow.Until(ctx, progress):
			return ctx.Err()
		}
	}
}

// syncUpto starts a sync at once, and waits until the records up to seq are durable or missed.
func (l *Log) syncUpto(ctx context.Context, seq int64) error {
	if l.synced.Load() >= seq {
		return nil
	}
	flow.Wake(l.urgent)
	return l.await(ctx, func() bool { return l.synced.Load() >= seq })
}
