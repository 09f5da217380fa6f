package overload

import "time"

// Level says how much less a node does, in order to keep up.
type Level struct {
	from time.Duration // the lag at which the level begins

	// Batch is the least time between two round trips to Redis.
	Batch time.Duration
	// Gather is the least time between two writes to a socket, and GatherPresence the same if only presence waits.
	Gather, GatherPresence time.Duration
	// Presence is the least time between two cursor moves of a session. The moves in between are merged.
	Presence time.Duration
	// Edits is the time that the browser module is asked to leave between two steps of a gesture.
	Edits time.Duration
	// Overloaded means that users can tell.
	Overloaded bool
}

// SlowestPresence still lets a cursor move twice a second.
const SlowestPresence = 330 * time.Millisecond

// levels are ordered by lag. Doing less lowers the lag, so a node settles at the first level at which it keeps up.
// `make bench-capacity` measures the outcome.
var levels = []Level{
	{},
	{from: 80 * time.Microsecond, Batch: 8 * ms, Gather: ms, GatherPresence: ms},
	{from: 150 * time.Microsecond, Batch: 16 * ms, Gather: ms, GatherPresence: ms},
	{from: 2 * ms, Batch: 24 * ms, Gather: ms, GatherPresence: 64 * ms, Presence: 65 * ms},
	{from: 12 * ms, Batch: 24 * ms, Gather: ms, GatherPresence: 100 * ms, Presence: 200 * ms, Overloaded: true},
	{from: 18 * ms, Batch: 48 * ms, Gather: 32 * ms, GatherPresence: 100 * ms, Presence: SlowestPresence, Edits: 100 * ms, Overloaded: true},
	{from: 28 * ms, Batch: 96 * ms, Gather: 64 * ms, GatherPresence: 100 * ms, Presence: SlowestPresence, Edits: 100 * ms, Overloaded: true},
	{from: 60 * ms, Batch: 96 * ms, Gather: 150 * ms, GatherPresence: 150 * ms, Presence: SlowestPresence, Edits: 200 * ms, Overloaded: true},
}

// lastSmooth is the last level at which cursors keep every move.
const lastSmooth = 2

// firstOverloaded is the last level that costs edits nothing more. A garbage collection may bring a node this far, but no further.
const firstOverloaded = 4

const ms = time.Millisecond

// levelFor returns the index of the level for a lag. A node leaves its current level only well below that level's lag,
// so that it does not go back and forth.
func levelFor(lag time.Duration, current int) int {
	for n := len(levels) - 1; n > 0; n-- {
		if from := levels[n].from; lag >= from || n <= current && lag >= from*2/3 {
			return n
		}
	}
	return 0
}
