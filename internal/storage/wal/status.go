package wal

import (
	"cmp"
	"context"
	"errors"
	"time"

	"golang.org/x/time/rate"

	"github.com/weftsync/weft/internal/flow"
)

const (
	// watchInterval is the time between two checks of a busy log. A disk that begins to stall blocks a room for at most
	// two intervals.
	watchInterval = 100 * time.Millisecond
	// slowLag is the lag from which a log counts as slow, and slowFor is for how long it then does.
	slowLag = 2 * time.Second
	slowFor = 10 * time.Second
	// stuckLag is the lag from which a log counts as failing.
	stuckLag = 5 * time.Second
)

// Status describes a log.
type Status struct {
	Bytes    int64         // the size of all segments
	Failures int64         // how many writes and syncs have failed
	Lag      time.Duration // the age of the oldest record that a power cut would lose
	Slow     time.Duration // the maximum lag while the log is slow, or 0
	Err      error         // why the log does not work now, or nil
}

// lag follows how long records take to become durable.
type lag struct {
	syncing  time.Time // when the oldest record in a folder's running sync was appended; zero if no sync runs
	unsynced time.Time // the same for the records that were written since that sync began

	peak      time.Duration // the highest lag since the log became slow
	slowUntil time.Time     // until when the log counts as slow
}

// Status returns the log's status. It does not wait for a disk or a database.
func (l *Log) Status() Status {
	l.mu.Lock()
	defer l.mu.Unlock()
	s := Status{Bytes: l.size, Failures: l.failures, Lag: l.lagLocked(), Err: l.failure}
	if time.Now().Before(l.lag.slowUntil) {
		s.Slow = l.lag.peak
	}
	switch {
	case s.Err != nil || s.Lag <= stuckLag: // it has failed outright, or is not stuck
	case l.folder == nil:
		s.Err = errors.New("the database does not commit")
	default:
		s.Err = errors.New("the disk does not finish a write or a sync")
	}
	return s
}

// lagLocked returns the age of the oldest record that is not synced.
func (l *Log) lagLocked() time.Duration {
	if oldest := cmp.Or(l.lag.syncing, l.lag.unsynced); !oldest.IsZero() {
		return time.Since(oldest)
	}
	if len(l.batches) > 0 {
		return time.Since(l.batches[0].began)
	}
	return 0
}

func (l *Log) observeSync(began time.Time) {
	if l.config.Synced != nil {
		l.config.Synced(time.Since(began).Seconds())
	}
}

// monitorLoop checks the log for as long as records are in flight, and warns if they are slow, until ctx ends.
func (l *Log) monitorLoop(ctx context.Context) {
	warning := "the write-ahead log is slow, and edits wait for it; check the database"
	if l.folder != nil {
		warning = "the write-ahead log is slow; edits may wait, and a power cut would lose more of them than usual; check the disk"
	}
	warnings := rate.Sometimes{Interval: time.Minute}
	for flow.Until(ctx, l.busy) {
		if !flow.Sleep(ctx, watchInterval, nil) {
			return
		}
		if lag := l.checkLag(); lag >= slowLag {
			warnings.Do(func() { l.config.Logger.Warn(warning, "by", lag.Round(watchInterval)) })
		}
	}
}

// checkLag releases the rooms that wait for a stalled disk, and records and returns the lag.
func (l *Log) checkLag() time.Duration {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.folder != nil && len(l.batches) > 0 && time.Since(l.batches[0].began) >= watchInterval {
		l.stalled.Store(true)
		l.tellAdvanceLocked()
	}
	lag := l.lagLocked()
	if lag > 0 {
		flow.Wake(l.busy)
	}
	if lag >= slowLag {
		if time.Now().After(l.lag.slowUntil) {
			l.lag.peak = 0
		}
		l.lag.peak = max(l.lag.peak, lag)
		l.lag.slowUntil = time.Now().Add(slowFor)
	}
	return lag
}
