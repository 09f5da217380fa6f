package wal

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"time"

	"github.com/weftsync/weft/internal/flow"
)

// commitTimeout bounds one attempt to commit.
const commitTimeout = time.Minute

// Save is a state of a room that its storage has taken.
type Save struct {
	Room      string
	Timestamp int64 // the room's, in that state
}

// commit sends a batch to a database, and recovers from any loss of commits in the database.
func (l *Log) commit(ctx context.Context, b *batch) error {
	ctx, cancel := context.WithTimeout(ctx, commitTimeout)
	defer cancel()
	began := time.Now()
	err := l.config.Segments.Append(ctx, b.segment.number, b.offset, b.data)
	if err != nil && !errors.Is(err, ErrRestarted) && !errors.Is(err, ErrLost) {
		return err
	}
	l.observeSync(began)
	if err == nil {
		return nil
	}
	if errors.Is(err, ErrRestarted) && l.config.HasSaves(ctx, l.queuedSaves()) { // the restart has lost nothing
		return nil
	}
	// A record that follows a hole cannot be replayed.
	l.config.Logger.Warn("the rooms in use are saved before further edits are acknowledged", "reason", err)
	l.WentBack()
	_ = l.Adopt(ctx) // the next load tries again
	l.config.SaveAll(ctx)
	l.mu.Lock()
	defer l.mu.Unlock()
	l.marked = false // the marker may be lost too
	flow.Wake(l.needsTrim)
	return nil
}

// queuedSaves returns the saves that are later than the last commit, which therefore says nothing about them.
func (l *Log) queuedSaves() (saves []Save) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, b := range l.batches {
		saves = append(saves, b.saves...)
	}
	return saves
}

// WentBack notifies the log that its storage was rolled back. It does no I/O. l may be nil.
func (l *Log) WentBack() {
	if l != nil && l.folder == nil {
		l.wentBack.Store(true)
	}
}

// Adopt takes over the segments that a restore or a failover has brought back, as [Open] takes over those of a crash.
// Their rooms become pending, unless they have later changes. It does nothing without a [Log.WentBack]. l may be nil.
func (l *Log) Adopt(ctx context.Context) error {
	if l == nil || l.folder != nil {
		return nil
	}
	if err := l.adopting.Acquire(ctx); err != nil {
		return err
	}
	defer l.adopting.Release()
	if !l.wentBack.Swap(false) {
		return nil
	}
	found, err := readChosen(ctx, l.config.Segments, 0, l.isUnknown)
	if err != nil {
		l.wentBack.Store(true)
		return err
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	for room, t := range found.rooms {
		if l.unsaved[room] == 0 {
			l.tails.put(t)
		}
	}
	l.continueLocked(found)
	slices.SortFunc(l.segments, func(a, b *segment) int { return cmp.Compare(a.number, b.number) })
	flow.Wake(l.needsTrim)
	return nil
}

// isUnknown reports whether the log does not track a segment.
func (l *Log) isUnknown(number int64) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	return !slices.ContainsFunc(l.segments, func(s *segment) bool { return s.number == number })
}
