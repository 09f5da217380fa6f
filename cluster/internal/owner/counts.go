package owner

import (
	"sync/atomic"

	"github.com/weftsync/weft/cluster/internal/replog"
	"github.com/weftsync/weft/room"
)

// Counts holds counters since process start. Times are in nanoseconds.
type Counts struct {
	Applied    atomic.Int64 // log entries
	Duplicates atomic.Int64 // entries whose batch had been applied before
	Unreadable atomic.Int64 // stopped partitions, and large messages that were missing
	Panics     atomic.Int64 // of the engine
	StaleEdits atomic.Int64
	Hung       atomic.Int64 // items that the engine never finished

	Claims       atomic.Int64 // partitions that this node has got
	Takeovers    atomic.Int64 // those among them whose owner was dead
	HandOvers    atomic.Int64 // partitions that it has given away
	HandOverTime atomic.Int64
	Fenced       atomic.Int64 // partitions that another node has taken from it
	Restored     atomic.Int64 // restores after Redis had lost writes
	Replayed     atomic.Int64 // entries that were in a log at its claim
	ReplayTime   atomic.Int64

	Loads        atomic.Int64 // of rooms
	LoadFailures atomic.Int64
	Saves        atomic.Int64 // of rooms
	SaveFailures atomic.Int64
	SaveTime     atomic.Int64
	StaleSaves   atomic.Int64 // saves that the fence has refused
	SaveChecks   atomic.Int64 // by partitions that had rooms and were not saving
	Rooms        RoomCounts

	// These get durations, and are nil if nobody measures them.
	Lag         room.Observer // from an entry's append until it is applied
	Saving      room.Observer // of one room
	TakingOver  room.Observer // from an owner's death until its partition is served
	HandingOver room.Observer
}

// RoomCounts is the number of rooms in memory, by partition.
type RoomCounts [replog.Partitions]atomic.Int64

// Set records the count for a partition.
func (c *RoomCounts) Set(partition, rooms int) { c[partition].Store(int64(rooms)) }

// Sum returns the total for all partitions.
func (c *RoomCounts) Sum() (n int64) {
	for p := range c {
		n += c[p].Load()
	}
	return n
}
