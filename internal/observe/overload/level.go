package overload

import "time"

// Level says how much a node throttles its work in order to keep up.
type Level struct {
	// Batch is the minimum time between two round trips to Redis, and BatchPresence the same if only presence waits.
	Batch, BatchPresence time.Duration
	// Gather is the minimum time between two writes to a socket, and GatherPresence the same if only presence waits.
	Gather, GatherPresence time.Duration
	// Log is the minimum time between two writes to a write-ahead log in a folder.
	Log time.Duration
	// Presence is the time between two cursor moves of a session. The moves in between are merged.
	Presence time.Duration
	// Edits is the time that the browser module is asked to leave between two steps of a gesture.
	Edits time.Duration
	// Overloaded means that users can notice the throttling.
	Overloaded bool
}

// QuickestPresence is the pace of both clients in a small room on a quiet node. SlowestPresence still lets a cursor move
// more than twice a second.
const (
	QuickestPresence = 30 * ms
	SlowestPresence  = 350 * ms
)

const ms = time.Millisecond

// The lag thresholds at which each further kind of throttling begins. `make bench-scale` measures the outcome.
const (
	busyLag     = ms / 10 // it batches presence for longer
	batchLag    = ms / 5  // it batches edits, and gathers what it writes to a socket
	mergeLag    = 2 * ms  // it merges cursor moves
	overloadLag = 11 * ms // users can notice
	slowestLag  = 18 * ms // cursors have their slowest pace, and edits begin to wait long
	refuseLag   = 60 * ms // no further throttling is possible
)

var idleLevel = levelFor(0, 0)

// levelFor returns the waits for a smoothed lag. Each grows in proportion to it. Those that make edits wait long follow the
// current lag instead, so that they end with it.
//
// Gathering comes first, since it saves most: a write to a socket costs about as much as the engine's work on a move, and each
// move has a write for every session in its room.
func levelFor(smoothed, current time.Duration) Level {
	l := Level{
		Batch:         ramp(smoothed, batchLag, mergeLag, 12*ms),
		BatchPresence: 8*ms + ramp(smoothed, busyLag/2, busyLag, 8*ms),
		Gather:        ramp(smoothed, batchLag, mergeLag, 24*ms),
		Overloaded:    smoothed >= overloadLag,
	}
	l.Log = l.Gather / 5
	l.GatherPresence = ramp(smoothed, busyLag, mergeLag, 80*ms) // a cursor still moves twelve times a second
	// Steps of 10 ms avoid sending the pages a new pace for every small change.
	if slower := ramp(smoothed, mergeLag, slowestLag, SlowestPresence-QuickestPresence).Truncate(10 * ms); slower > 0 {
		l.Presence = QuickestPresence + slower
		l.GatherPresence = max(l.GatherPresence, min(l.Presence*3/4, 100*ms))
	}
	l.Edits = ramp(smoothed, overloadLag, slowestLag, 100*ms).Truncate(10 * ms)
	if l.Presence == SlowestPresence {
		l.Batch += ramp(current, slowestLag, refuseLag/2, 64*ms)
		l.Gather = max(l.Gather, ramp(current, slowestLag, refuseLag, 150*ms))
		l.GatherPresence = max(l.GatherPresence, l.Gather)
		l.Edits += ramp(current, slowestLag, refuseLag, 100*ms).Truncate(10 * ms)
	}
	l.BatchPresence = max(l.BatchPresence, l.Batch)
	return l
}

// ramp returns whole milliseconds that rise from 0 at one lag to maxWait at another.
func ramp(lag, from, to, maxWait time.Duration) time.Duration {
	share := min(max(float64(lag-from)/float64(to-from), 0), 1)
	return time.Duration(share * float64(maxWait)).Truncate(ms)
}
