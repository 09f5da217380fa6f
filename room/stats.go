package room

import (
	"sync/atomic"
	"time"

	"github.com/weftsync/weft/internal/driver"
)

// stats counts what a manager's rooms do.
type stats struct {
	driver.Traffic
	sessions, panics, staleEdits, loads, loadFailures, saves, saveFailures, saveNanos atomic.Int64
	changeBytes                                                                       atomic.Int64 // of the changes that wait for an archive
}

// Stats holds a manager's current gauges and its totals since it started.
type Stats struct {
	Rooms, Sessions int64 // current; hidden sessions, such as streams of changes, do not count
	// Received counts patches and reconnects. Deliveries counts messages sent, once per receiving
	// session.
	Received, Deliveries int64
	// Violations counts malformed messages, Slow counts sessions closed while waiting for a diff,
	// and Panics counts messages that made the engine panic. Each of these ended a session.
	Violations, Slow, Panics int64
	StaleEdits               int64 // edits whose conditions have failed, and which their pages merge and send again
	Loads, LoadFailures      int64
	Saves, SaveFailures      int64
	SaveTime                 time.Duration // total for all successful saves
	// OldestChange is the time of the oldest unsaved change, or zero if everything is saved.
	OldestChange time.Time
	// Unsaved lists the rooms whose last save failed.
	Unsaved []UnsavedRoom
	// LoadErr says why the last load of a room failed, or is nil if it succeeded.
	LoadErr error
	// WALBytes is the size of the write-ahead log, and WALFailures counts its failed writes. WALErr says why the log
	// does not work now, or is nil.
	WALBytes, WALFailures int64
	WALErr                error
	// WALLag is the age of the oldest change that the log has not synced or committed. WALSlow is the longest such age
	// if one has reached two seconds within the last ten, and otherwise zero.
	WALLag, WALSlow time.Duration
}

// UnsavedRoom is a room whose last save failed. Without a write-ahead log, its changes are in memory only.
type UnsavedRoom struct {
	Room     string
	Err      error
	Failures int // consecutive
	Since    time.Time
}

// Stats returns the current statistics.
func (m *Manager) Stats() Stats {
	s := &m.stats
	out := Stats{
		Sessions: s.sessions.Load(), Received: s.Received.Load(), Deliveries: s.Deliveries.Load(),
		Violations: s.Violations.Load(), Slow: s.Slow.Load(), Panics: s.panics.Load(),
		StaleEdits: s.staleEdits.Load(), Loads: s.loads.Load(), LoadFailures: s.loadFailures.Load(),
		Saves: s.saves.Load(), SaveFailures: s.saveFailures.Load(), SaveTime: time.Duration(s.saveNanos.Load()),
	}
	if err := m.loadErr.Load(); err != nil {
		out.LoadErr = *err
	}
	if log := m.wal.log.Load(); log != nil {
		status := log.Status()
		out.WALBytes, out.WALFailures, out.WALErr = status.Bytes, status.Failures, status.Err
		out.WALLag, out.WALSlow = status.Lag, status.Slow
	}
	for _, r := range m.live() {
		out.Rooms++
		if at := r.saver.oldest.Load(); at != nil && (out.OldestChange.IsZero() || at.Before(out.OldestChange)) {
			out.OldestChange = *at
		}
		if u := r.saver.failure.Load(); u != nil { // avoid the room's lock: a message may hold it for a long time
			out.Unsaved = append(out.Unsaved, *u)
		}
	}
	return out
}

func (m *Manager) saved(r *Room, took time.Duration) {
	if o := r.config.Timings.Save; o != nil {
		o.Observe(took.Seconds())
	}
	m.stats.saves.Add(1)
	m.stats.saveNanos.Add(int64(took))
}
