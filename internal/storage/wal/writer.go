package wal

import (
	"context"
	"errors"
	"math"
	"sync"

	"github.com/weftsync/weft/internal/engine/document"
	"github.com/weftsync/weft/internal/engine/meta"
	"github.com/weftsync/weft/internal/flow"
)

// ErrMissed means that the log lacks a change of the room, which is therefore safe only after a save.
var ErrMissed = errors.New("the write-ahead log lacks a change")

// Writer adds the records of one loaded room. Append, Last and Position need the room's lock. The methods of a nil
// Writer, which a room without a log has, do nothing.
type Writer struct {
	log   *Log
	room  string
	files bool // see [StorageInfo.Files]

	// These fields describe the room after its last entry, so that the next entry has only what is new.
	timestamp       int64
	metadataVersion *document.ExtrasVersion // nil before the first entry
	loggedKeys      []meta.KeyedWrite       // the room's idempotency keys

	// These fields are written with log.mu held.
	last   int64       // the sequence number of the last entry
	stored fingerprint // of the room as its storage has it
}

// bodies has buffers in which entries are encoded.
var bodies = sync.Pool{New: func() any { return new([]byte) }}

// Append adds the event that has just changed d. If changes is not the whole event, the log gets the whole document.
// It does not wait for the write.
func (w *Writer) Append(d *document.Document, changes []document.Change) {
	if w == nil {
		return
	}
	e := entry{before: w.timestamp, after: d.Timestamp(), changes: changes, receipt: d.LastReceipt()}
	needsSnapshot := !e.isReplayable()
	if needsSnapshot || w.metadataVersion == nil || d.ExtrasVersion() != *w.metadataVersion {
		w.addMetadata(&e, d, needsSnapshot)
	}
	w.timestamp = e.after
	body, _ := bodies.Get().(*[]byte)
	*body = e.appendTo((*body)[:0])

	l := w.log
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.unsaved[w.room] == 0 { // a tail begins with the state that it continues
		l.unsaved[w.room] = l.seq + 1
		l.appendLocked(kindCheckpoint, w.room, checkpoint{l.seq, w.stored}.body())
	}
	l.appendLocked(kindEntry, w.room, *body)
	w.last = l.seq
	if cap(*body) <= maxReusedBuffer {
		bodies.Put(body)
	}
}

// addMetadata adds the room's metadata to an entry, and the whole document if withSnapshot is set.
func (w *Writer) addMetadata(e *entry, d *document.Document, withSnapshot bool) {
	s := d.Snapshot()
	e.setMetadata(s, w.loggedKeys)
	if withSnapshot {
		e.snapshot, _ = s.MarshalJSON() // it cannot fail
	}
	w.metadataVersion = new(d.ExtrasVersion())
	w.loggedKeys = d.Record().Writes
}

// Last returns the sequence number of the room's last change, or 0.
func (w *Writer) Last() int64 {
	if w == nil {
		return 0
	}
	return w.last
}

// Safe returns the sequence number up to which the room's changes outlive the process, so that clients may be sent them.
func (w *Writer) Safe() int64 {
	if w == nil {
		return math.MaxInt64
	}
	if safe := w.log.safe.Load(); !w.log.hasMissed.Load() {
		return safe
	}
	w.log.mu.Lock()
	defer w.log.mu.Unlock()
	return w.safeLocked()
}

func (w *Writer) safeLocked() int64 {
	safe := w.log.safe.Load()
	if missed, ok := w.log.missed[w.room]; ok {
		return min(safe, missed.first-1)
	}
	return safe
}

// IsSlow reports whether changes may take long to become safe: in a database, or on a disk that stalls or has missed them.
func (w *Writer) IsSlow() bool {
	if w == nil {
		return false
	}
	l := w.log
	if isSlow := l.folder == nil || l.stalled.Load(); isSlow || !l.hasMissed.Load() {
		return isSlow
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	_, isMissed := l.missed[w.room]
	return isMissed
}

// AwaitFolder waits until a folder has the room's changes, unless the disk stalls.
func (w *Writer) AwaitFolder() {
	if w != nil {
		w.log.awaitFolder(w.last)
	}
}

// AwaitSafe waits until [Writer.Safe] has reached seq.
func (w *Writer) AwaitSafe(ctx context.Context, seq int64) error {
	if w.Safe() >= seq {
		return nil
	}
	flow.Wake(w.log.awaited)
	return w.log.await(ctx, func() bool { return w.safeLocked() >= seq })
}

// AwaitWrite is [Writer.AwaitSafe], but does not wait for the save that a missed record needs.
func (w *Writer) AwaitWrite(ctx context.Context, seq int64) error {
	if w == nil || w.log.safe.Load() >= seq {
		return nil
	}
	return w.log.await(ctx, func() bool { return w.log.safe.Load() >= seq })
}

// Sync waits until the room's changes up to seq survive a power cut. It may return [ErrMissed].
func (w *Writer) Sync(ctx context.Context, seq int64) error {
	if w == nil {
		return ErrMissed
	}
	err := w.log.syncUpto(ctx, seq)
	w.log.mu.Lock()
	defer w.log.mu.Unlock()
	_, missed := w.log.missed[w.room]
	if err == nil && missed || errors.Is(err, errClosed) {
		return ErrMissed
	}
	return err
}

// Position returns the end of the log, for [Writer.Checkpoint].
func (w *Writer) Position() int64 {
	if w == nil {
		return 0
	}
	w.log.mu.Lock()
	defer w.log.mu.Unlock()
	return w.log.seq
}

// Checkpoint announces a save of s, which is the room at a position. Call saved if the save succeeds.
func (w *Writer) Checkpoint(s *document.Snapshot, position int64) (saved func()) {
	if w == nil {
		return func() {}
	}
	c := checkpoint{position, fingerprintOf(s, w.files)}
	w.appendSaving(c)
	return func() { w.appendCheckpoint(c) }
}

// appendSaving records that the storage may hold a state, if a replay would need to know that.
func (w *Writer) appendSaving(c checkpoint) {
	l := w.log
	l.mu.Lock()
	defer l.unlockAndAwaitWrite(l.seq)
	replayCompares := w.files || c.bansChecksum != w.stored.bansChecksum
	if replayCompares && l.unsaved[w.room] != 0 {
		l.appendLocked(kindSaving, w.room, c.body())
	}
}

// appendCheckpoint records that the storage holds a state. The room's tail then begins after that state.
func (w *Writer) appendCheckpoint(c checkpoint) {
	l := w.log
	l.mu.Lock()
	defer l.unlockAndAwaitWrite(l.seq)
	w.stored = c.fingerprint
	if l.unsaved[w.room] == 0 {
		return
	}
	l.tails.remove(w.room)
	allSaved := w.last <= c.upto
	if allSaved {
		delete(l.unsaved, w.room)
	} else {
		l.unsaved[w.room] = c.upto + 1
	}
	if missed := l.missed[w.room]; allSaved || missed.last <= c.upto {
		delete(l.missed, w.room)
	} else {
		l.missed[w.room] = span{first: max(missed.first, c.upto+1), last: missed.last}
	}
	b := l.appendLocked(kindCheckpoint, w.room, c.body())
	b.saves = append(b.saves, Save{w.room, c.timestamp})
	flow.Wake(l.needsTrim)
}
