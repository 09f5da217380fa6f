package wal

import "context"

// Admit waits until the log has space for another change of the room.
func (w *Writer) Admit(ctx context.Context) error {
	if w == nil {
		return nil
	}
	l := w.log
	return l.await(ctx, func() bool { return !l.isQueueFullLocked() && !l.diskFull && !l.isAtSizeLimitLocked(w.room) })
}

// AdmitOrHold is [Writer.Admit] for a caller that holds the change itself while [Writer.IsDiskFull].
func (w *Writer) AdmitOrHold(ctx context.Context) error {
	if w == nil {
		return nil
	}
	l := w.log
	return l.await(ctx, func() bool { return l.diskFull || !l.isQueueFullLocked() && !l.isAtSizeLimitLocked(w.room) })
}

// AdmitRemoval is [Writer.Admit] for a deletion or a ban, which does not wait for space. If the disk is full, it frees the ballast.
func (w *Writer) AdmitRemoval(ctx context.Context) error {
	if w == nil {
		return nil
	}
	l := w.log
	if l.ballast.freeForRemoval() {
		l.setDiskFull()
	}
	return l.await(ctx, func() bool { return !l.isQueueFullLocked() })
}

func (l *Log) isQueueFullLocked() bool {
	var waiting int64
	for _, b := range l.batches {
		waiting += int64(len(b.data))
	}
	return waiting >= l.segmentsWorth(maxUncommitted)
}

// isAtSizeLimitLocked reports whether a room may add no more. A room that cannot be saved waits before its neighbours.
func (l *Log) isAtSizeLimitLocked(room string) bool {
	limit := l.segmentsWorth(waitThreshold)
	if l.size <= limit {
		return false
	}
	if l.size > 2*limit {
		return true
	}
	tailStart := l.unsaved[room]
	return tailStart != 0 && tailStart <= l.segments[0].last // the room keeps the oldest segment from being trimmed
}
