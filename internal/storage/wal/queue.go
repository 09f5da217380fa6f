package wal

import (
	"context"
	"slices"
	"time"

	"github.com/weftsync/weft/internal/flow"
)

const (
	// batchBytes bounds one commit.
	batchBytes = 1 << 20
	// maxReusedBuffer is the capacity up to which a buffer is reused.
	maxReusedBuffer = 64 << 10
)

// batch is the records of one write.
type batch struct {
	segment *segment
	offset  int64 // of data in the segment
	data    []byte
	upto    int64     // the sequence number of the last record that ends in this batch or an earlier one
	began   time.Time // when the first record was queued
	sent    bool      // a write has begun, so no record may be added: a repeated commit must have the same data

	rooms []string // in a folder, the rooms of the records, with repetitions
	saves []Save   // the saves that the records confirm
}

// appendLocked queues a record, which gets the sequence number l.seq. It returns the batch with the record's end.
func (l *Log) appendLocked(kind int64, room string, body []byte) *batch {
	if l.closed {
		return new(batch)
	}
	l.seq++
	if l.current == nil || l.current.size >= l.segmentsWorth(1) {
		l.lastSegment++
		l.current = newSegment(l.lastSegment)
		l.segments = append(l.segments, l.current)
		flow.Wake(l.needsTrim)
	}
	l.current.note(room, l.seq)
	if kind == kindEntry {
		l.current.hasEdits = true
	}
	data := appendRecord(l.buffer[:0], kind, l.seq, room, body)
	if cap(data) <= maxReusedBuffer {
		l.buffer = data
	}
	var b *batch
	if l.folder == nil { // a commit that can never finish in time would block all rooms forever
		for part := range slices.Chunk(data, batchBytes) {
			b = l.batchLocked(part)
		}
	} else {
		b = l.batchLocked(data)
		b.rooms = append(b.rooms, room)
	}
	b.upto = l.seq
	flow.Wake(l.busy)
	flow.Wake(l.appended)
	return b
}

// batchLocked adds bytes of the last record to the current segment.
func (l *Log) batchLocked(data []byte) (b *batch) {
	if n := len(l.batches); n > 0 {
		b = l.batches[n-1]
	}
	if b == nil || b.sent || b.segment != l.current || len(b.data)+len(data) > batchBytes {
		if b, l.spare = l.spare, nil; b == nil {
			b = new(batch)
		}
		*b = batch{segment: l.current, offset: l.current.size, upto: l.seq - 1, began: time.Now(), data: b.data[:0], rooms: b.rooms[:0]}
		l.batches = append(l.batches, b)
	}
	if len(b.data) == 0 && len(data) > maxReusedBuffer { // nobody reuses such a record, so it needs no copy
		b.data = slices.Clip(data)
	} else {
		b.data = append(b.data, data...)
	}
	l.current.size += int64(len(data))
	l.size += int64(len(data))
	return b
}

// writeLoop writes whenever there are new records, until ctx ends. A raw system call from the room would be cheaper, but a
// stalled disk could then pause the whole process.
func (l *Log) writeLoop(ctx context.Context) {
	for flow.Until(ctx, l.appended) {
		// All edits wait for the retry, and there is only one at a time.
		retry := flow.Backoff{First: 20 * time.Millisecond, Max: 200 * time.Millisecond}
		for l.flush(ctx) != nil {
			if !retry.Wait(ctx) {
				return
			}
		}
		if l.folder != nil && l.config.Pause != nil && l.config.Pause() > 0 {
			flow.Sleep(ctx, l.config.Pause(), l.awaited)
		}
	}
}

// tellAdvanceLocked calls [Config.Advanced], for which it unlocks l.mu, and wakes the callers of [Log.await].
func (l *Log) tellAdvanceLocked() {
	l.advanceLocked()
	if l.config.Advanced != nil {
		l.mu.Unlock()
		defer l.mu.Lock()
		l.config.Advanced()
	}
}

// flush writes the batches, one at a time. A batch that fails stays in the queue.
func (l *Log) flush(ctx context.Context) error {
	write := l.commit
	if l.folder != nil {
		write = l.writeToFolder
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	for len(l.batches) > 0 {
		b := l.batches[0]
		b.sent = true
		l.mu.Unlock()
		err := write(ctx, b)
		l.mu.Lock()
		if err != nil {
			l.failLocked(err)
			return err
		}
		l.batches = slices.Delete(l.batches, 0, 1)
		l.safe.Store(b.upto)
		if l.folder == nil {
			l.failure = nil
			l.synced.Store(b.upto)
		} else if l.lag.unsynced.IsZero() {
			l.lag.unsynced = b.began
			flow.Wake(l.written)
		}
		if l.folder != nil && cap(b.data) <= maxReusedBuffer {
			l.spare = b
		}
		l.tellAdvanceLocked()
	}
	return nil
}
