package owner

import (
	"github.com/weftsync/weft/cluster/internal/checkpoint"
	"github.com/weftsync/weft/internal/memory/budget"
)

// loadRoom is the job for a room that is not in memory. If there is no memory for the room, it discards what it
// has read, waits in the memory queue, and retries.
func (l *loader) loadRoom(a *arrival) {
	for {
		attempt := loadAttempt{loader: l, result: a, releaseSlot: func() {}}
		attempt.run()
		if !attempt.lacksMemory {
			return
		}
		priority := l.queue.priorityOf(a.ticket)
		a.memory, a.err = l.memory.memoryQueue.awaitMemory(a.round, &l.memory.shared, a.room, attempt.neededBytes, priority)
		if a.err != nil {
			return
		}
	}
}

// loadAttempt is one attempt to read a room. It reserves memory as soon as the storage reports the room's size, and gives
// up if there is none. A room without a checkpoint comes from the archive, or starts empty.
type loadAttempt struct {
	loader *loader
	// result gets the room or the error, and holds the memory.
	result *arrival
	// releaseSlot gives back the slot in the loadQueue, if the attempt has one.
	releaseSlot func()
	// knowsSize means that the room's size has been reported.
	knowsSize bool
	// lacksMemory means that neededBytes could not be reserved.
	lacksMemory bool
	neededBytes int
}

func (x *loadAttempt) run() {
	defer func() { x.releaseSlot() }()
	l := x.loader
	a := x.result
	c, err := l.load(a.room, loadHooks{
		reserve:     x.reserveWithSlot,
		failed:      x.freeMemory, // other loads can use the memory until Redis is back
		reopensGone: !a.takeover,
		// A read from the archive needs no slot, since it mostly waits.
		thaw: func() (*checkpoint.Checkpoint, *checkpoint.Stored, error) {
			return x.unlessCanceled(l.archive.Thaw(a.round, a.room, a.before, x.reserve))
		},
		replace: func() (*checkpoint.Checkpoint, *checkpoint.Stored, error) {
			return x.unlessCanceled(l.replaceCorrupt(a.round, a.room, a.before, x.reserve))
		},
	})
	if err == nil && !x.knowsSize { // it came in one reply, or from a storage that does not report sizes
		stored := 0
		if c != nil {
			stored = c.Snapshot.Size()
		}
		err = x.reserve(stored)
	}
	a.err = err
	if err == nil {
		a.replica = l.replica.NewRoom(a.room, c)
	}
}

// reserve makes sure that there is memory for a room that has the given bytes in storage.
func (x *loadAttempt) reserve(stored int) error {
	x.knowsSize = true
	config := x.loader.config
	bytes := max(1, budget.LoadedSize(stored, config.MaxDocumentBytes))
	hasEnough := x.result.memory != nil && x.result.memory.bytes >= bytes
	if x.loader.env.Memory == nil || hasEnough {
		return nil
	}
	x.freeMemory()
	x.result.memory, _ = x.loader.memory.memoryQueue.tryReserve(bytes)
	if x.result.memory == nil {
		x.lacksMemory = true
		x.neededBytes = bytes
		return errLoadCanceled
	}
	return nil
}

// reserveWithSlot first waits for the room's turn to be read and parsed.
func (x *loadAttempt) reserveWithSlot(stored int) error {
	x.releaseSlot() // of a read that has failed
	x.releaseSlot = x.loader.queue.await(x.result.round, x.result.ticket)
	return x.reserve(stored)
}

func (x *loadAttempt) freeMemory() {
	x.result.memory.free()
	x.result.memory = nil
}

// unlessCanceled passes on the results of storing a new checkpoint. It replaces the error if a retry would be useless.
func (x *loadAttempt) unlessCanceled(c *checkpoint.Checkpoint, stored *checkpoint.Stored, err error) (*checkpoint.Checkpoint, *checkpoint.Stored, error) {
	if x.lacksMemory || x.result.round.Err() != nil || checkpoint.IsRolledBack(err) {
		err = errLoadCanceled // loadRoom or a restore loads the room again
	}
	return c, stored, err
}
