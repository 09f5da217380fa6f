package owner

import (
	"context"
	"sync/atomic"
	"time"

	"github.com/weftsync/weft/internal/flow"
	"github.com/weftsync/weft/internal/observe/overload"
)

const (
	maxConcurrentHandOvers = 2
	// slowHandOverThreshold is the least time for which a handover runs alone. If it takes longer, a second may start
	// beside it. On a busy node, one that has rooms runs alone for its whole allowance.
	slowHandOverThreshold = 15 * time.Millisecond
	// maxHandOverTime is the most time that a partition's move gets before the next begins.
	maxHandOverTime = time.Second
)

// handOverSlots paces a node's handovers so that they do not overload the next owners. A slot is held until the
// next owner has loaded the rooms, and for a delay after that. If many handovers ran at once, each would take as
// long as all together, and would delay other traffic too.
type handOverSlots struct {
	running   *flow.Semaphore           // the slots; one is held for a whole handover
	headStart *flow.Semaphore           // held while a handover runs alone
	gauge     *overload.Gauge           // the node's CPU load
	left      func() int                // the partitions that the node still has
	finishBy  atomic.Pointer[time.Time] // nil unless the node must give all partitions away by a deadline
}

func newHandOverSlots(gauge *overload.Gauge, left func() int) *handOverSlots {
	return &handOverSlots{running: flow.NewSemaphore(maxConcurrentHandOvers), headStart: flow.NewSemaphore(1), gauge: gauge, left: left}
}

// allowance returns how long a handover that begins now may take, including the wait for the next owner. A partition gets up to twice its share of a
// drain's time, since most need less.
func (t *handOverSlots) allowance() time.Duration {
	by := t.finishBy.Load()
	if by == nil {
		return maxHandOverTime
	}
	return min(max(0, 2*time.Until(*by)/time.Duration(t.left()+1)), maxHandOverTime)
}

// delayAfter returns the pause after a move, which grows with the time that the next owner has needed for the rooms.
func (t *handOverSlots) delayAfter(loading time.Duration) time.Duration {
	if t.gauge.Idle() {
		return 0
	}
	return 2 * loading
}

// offer waits for a slot and sends the function that releases it. A partition that is too busy to receive
// it is queued again, so that it blocks no other. One without rooms costs its next owner nothing, and may move
// concurrently with another.
func (t *handOverSlots) offer(ctx context.Context, to chan<- func(), hasRooms bool) {
	for ; t.running.Acquire(ctx) == nil; t.running.Release() {
		if t.headStart.Acquire(ctx) != nil {
			continue
		}
		alone := slowHandOverThreshold
		if hasRooms && !t.gauge.Idle() {
			alone = max(alone, t.allowance())
		}
		end := flow.ReleaseWithin(alone, t.headStart.Release)
		select {
		case to <- func() { end(); t.running.Release() }:
			return
		case <-time.After(slowHandOverThreshold):
		case <-ctx.Done():
		}
		end()
	}
}
