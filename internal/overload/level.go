package overload

import "time"

// Level says how much less a node does, in order to keep up.
type Level struct {
	from time.Duration // the lag at which the level begins

	// Batch is the least time between two round trips to Redis, and BatchPresence the same if only presence waits.
	Batch, BatchPresence time.Duration
	// Gather is the least time between two writes to a socket, and GatherPresence the same if only presence waits.
	Gather, GatherPresence time.Duration
	// Presence is the time between two cursor moves of a session. The moves in between are merged.
	Presence time.Duration
	// Edits is the time that the browser module is asked to leave between two steps of a gesture.
	Edits time.Duration
	// Overloaded means that users can tell.
	Overloaded bool
}

// QuickestPresence is the pace of both clients in a small room on a quiet node. SlowestPresence still lets a cursor move
// more than twice a second.
const (
	QuickestPresence = 30 * ms
	SlowestPresence  = 350 * ms
)

// levels are ordered by lag. Doing less lowers the lag, so a node settles at the first level at which it keeps up. An edit
// meets the lag about six times on its way, so it is batched only once that costs as much as the batch.
// `make bench-capacity` measures the outcome.
var levels = [...]Level{
	{BatchPresence: 8 * ms},
	{from: 100 * time.Microsecond, BatchPresence: 16 * ms, GatherPresence: ms},
	{from: 2 * ms, Batch: 16 * ms, BatchPresence: 32 * ms, Gather: ms, GatherPresence: ms},
	{from: 3 * ms, Batch: 24 * ms, BatchPresence: 24 * ms, Gather: ms, GatherPresence: 64 * ms, Presence: 85 * ms},
	{from: 12 * ms, Batch: 24 * ms, BatchPresence: 24 * ms, Gather: ms, GatherPresence: 100 * ms, Presence: 225 * ms, Overloaded: true},
	{from: 18 * ms, Batch: 24 * ms, BatchPresence: 24 * ms, Gather: ms, GatherPresence: 100 * ms, Presence: SlowestPresence, Edits: 100 * ms, Overloaded: true},
	{from: 22 * ms, Batch: 48 * ms, BatchPresence: 48 * ms, Gather: 32 * ms, GatherPresence: 100 * ms, Presence: SlowestPresence, Edits: 100 * ms, Overloaded: true},
	{from: 30 * ms, Batch: 96 * ms, BatchPresence: 96 * ms, Gather: 64 * ms, GatherPresence: 100 * ms, Presence: SlowestPresence, Edits: 100 * ms, Overloaded: true},
	{from: 60 * ms, Batch: 96 * ms, BatchPresence: 96 * ms, Gather: 150 * ms, GatherPresence: 150 * ms, Presence: SlowestPresence, Edits: 200 * ms, Overloaded: true},
}

// highestHeld is the highest level that the ladder holds. The levels above it make edits wait long, so they last only as long as their lag.
const highestHeld = 5

const ms = time.Millisecond

// levelFor returns the index of the level for a lag. A level that the lag has reached is left only well below its lag.
func levelFor(lag time.Duration, reached int) int {
	for n := len(levels) - 1; n > 0; n-- {
		if from := levels[n].from; lag >= from || n <= reached && lag >= from*2/3 {
			return n
		}
	}
	return 0
}
