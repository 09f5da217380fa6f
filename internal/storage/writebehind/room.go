// Package writebehind decides when a room is written to its storage, and when the copy in memory or in
// Redis may go. One node and a cluster share it. It does no I/O and reads no clock.
package writebehind

import (
	"cmp"
	"time"

	"github.com/weftsync/weft/internal/flow"
)

// State says how far a room is written.
//
//	Saved, Verified → Waiting    the room changes
//	Waiting, Failed → Due        its time has come, or someone waits for the write
//	any but Writing → Writing    a write begins
//	Writing → Saved              it had every change
//	Writing → Verified           likewise, and the room was read back
//	Writing → Waiting, Due       the room has changed meanwhile
//	Verified → Saved             the copy stays after all
//	Writing → Failed             there was an error
type State int

const (
	Saved    State = iota // the storage had every change when it was last asked
	Waiting               // changes wait for the write delay to pass
	Due                   // the write waits for a state that has them, such as a checkpoint
	Writing               // a write is under way
	Failed                // the write waits to be repeated
	Verified              // the room was read back and matches, so the copy may be evicted
)

// Position orders the states of a room.
type Position[P any] interface{ After(P) bool }

// Room is one room on its way to the storage. The zero value is a saved room.
// It is not safe for concurrent use.
type Room[P Position[P]] struct {
	Changes Changes

	state   State
	changed P // the latest change
	wanted  P // the changes up to here must not wait any longer

	since              time.Time // of the oldest change that the storage lacks; zero if there is none
	changedDuringWrite time.Time // of the first change since the last write began; zero if there is none
	retry              time.Time // when a Failed room is written again
	failures           int       // in a row
	recovered          int64
}

// State returns the room's state.
func (r *Room[P]) State() State { return r.state }

// Latest returns the position of the latest change.
func (r *Room[P]) Latest() P { return r.changed }

// Since returns the time of the oldest change that the storage lacks, and whether there is one.
func (r *Room[P]) Since() (time.Time, bool) { return r.since, !r.since.IsZero() }

// Changed notes that the room has changed at a time, and is now at a position.
func (r *Room[P]) Changed(at P, when time.Time) {
	if r.changed = at; r.since.IsZero() || when.Before(r.since) {
		r.since = when
	}
	if r.changedDuringWrite.IsZero() {
		r.changedDuringWrite = when
	}
	if r.state == Saved || r.state == Verified {
		r.state = Waiting
	}
}

// MarkDue makes the changes so far due.
func (r *Room[P]) MarkDue() {
	if r.wanted = r.changed; r.state == Waiting || r.state == Failed {
		r.state = Due
	}
}

// Rewind says that the room is at a position again, because the later ones were lost.
func (r *Room[P]) Rewind(to P) { r.changed, r.wanted = to, to }

// Wait returns how long the room stays as it is if nothing happens, given how long a change may wait.
// It makes the room [Due] if that time is over.
func (r *Room[P]) Wait(now time.Time, delay time.Duration) time.Duration {
	const forever = time.Hour
	var left time.Duration
	switch r.state {
	case Waiting:
		left = r.since.Add(delay).Sub(now)
	case Failed:
		left = r.retry.Sub(now)
	default:
		return forever
	}
	if left > 0 {
		return left
	}
	r.MarkDue()
	return forever
}

// Awaits reports whether the room is due, but cannot be written from a state at this position.
func (r *Room[P]) Awaits(at P) bool { return r.state == Due && r.wanted.After(at) }

// Begin starts a write, which the caller ends with [Room.Wrote] or [Room.Fail]. It reports false if
// one is under way.
func (r *Room[P]) Begin() bool {
	if r.state == Writing {
		return false
	}
	r.state, r.changedDuringWrite = Writing, time.Time{}
	return true
}

// Ahead notes that the storage had changes up to a timestamp which the room had lost, and has now been
// given. The next write tells the storage so, with [Room.Recovered].
func (r *Room[P]) Ahead(timestamp int64) { r.recovered = timestamp }

// Recovered returns the timestamp that was given to [Room.Ahead] since the last successful write, or 0.
func (r *Room[P]) Recovered() int64 { return r.recovered }

// Wrote ends a write of the room as it was at a position and a timestamp. verified says that the storage
// has returned it.
func (r *Room[P]) Wrote(now time.Time, at P, timestamp int64, verified bool) {
	r.Changes.DropUpto(timestamp)
	r.failures, r.recovered = 0, 0
	if !r.changed.After(at) {
		if r.state, r.since = Saved, (time.Time{}); verified {
			r.state = Verified
		}
		return
	}
	r.since = cmp.Or(r.changedDuringWrite, now)
	if r.state = Waiting; r.wanted.After(at) {
		r.state = Due
	}
}

// Stay turns a verified room back into a saved one, because a verification does not stay valid.
func (r *Room[P]) Stay() {
	if r.state == Verified {
		r.state = Saved
	}
}

// Fail ends a write that did not succeed. It returns how long the room waits for the next.
func (r *Room[P]) Fail(now time.Time, backoff flow.Backoff) time.Duration {
	r.failures++
	wait := backoff.Delay(r.failures)
	if r.state, r.retry = Failed, now.Add(wait); r.since.IsZero() {
		r.state = Saved // it was only being compared
	}
	return wait
}
