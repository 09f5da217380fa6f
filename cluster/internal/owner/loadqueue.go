package owner

import (
	"cmp"
	"context"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/weftsync/weft/cluster/internal/replog"
	"github.com/weftsync/weft/internal/flow"
	"github.com/weftsync/weft/internal/observe/overload"
)

// loadQueue decides which room a node reads and parses next, when many are to be loaded, as after a takeover. Rooms with
// waiting edits go first. The others follow with delays in between, which leave CPU to the rooms that run. A room that
// takes only one call to read needs no slot. It is safe for concurrent use.
type loadQueue struct {
	gauge *overload.Gauge // the node's CPU load

	mu           sync.Mutex
	free         int           // slots, each of which lets one load run
	leadingLoads int           // loads under way for which edits waited when they began
	waiting      []*loadTicket // one per awaited room at most
	lastEnd      time.Time     // when a slot was last released
	lastTook     time.Duration // how long it had been held
	delayTimer   *time.Timer   // nil before the first delay
}

// loadTicket is one room's place in a [loadQueue].
type loadTicket struct {
	urgent  *atomic.Bool    // its partition's other rooms depend on the load; see [admission.publishUrgency]
	waiting replog.Priority // of the items that wait for the room; guarded by the queue's mu
	begin   chan struct{}   // closed when the ticket gets a slot
	endLead func()          // see leadLocked; set before begin is closed
}

const (
	// maxLoadSlotTime releases the slot of a room that is very large, or whose Redis is slow.
	maxLoadSlotTime = 100 * time.Millisecond
	// maxLeadTime is how long a room with waiting edits keeps the rooms without any from starting. On a node that is short of
	// CPU, every load outlasts its slot.
	maxLeadTime = 2 * time.Second
)

// loadSlots lets one room be read from Redis for each that the node's [flow.CPU] can parse.
func loadSlots() int { return 2 * flow.HalfOfProcessors() }

func newLoadQueue(gauge *overload.Gauge, slots int) *loadQueue {
	return &loadQueue{gauge: gauge, free: slots}
}

func (t *loadTicket) priority() replog.Priority {
	if t.urgent.Load() {
		return replog.EditWaits
	}
	return t.waiting
}

// priorityOf returns a ticket's priority.
func (q *loadQueue) priorityOf(t *loadTicket) replog.Priority {
	q.mu.Lock()
	defer q.mu.Unlock()
	return t.priority()
}

// raise raises a ticket's priority when an item starts to wait for its room.
func (q *loadQueue) raise(t *loadTicket, p replog.Priority) {
	q.mu.Lock()
	defer q.mu.Unlock()
	if p > t.waiting {
		t.waiting = p
		q.dispatchLocked()
	}
}

// await returns once the ticket has a slot, which the caller must release. It does not wait once ctx is done.
func (q *loadQueue) await(ctx context.Context, t *loadTicket) (end func()) {
	q.mu.Lock()
	t.begin = make(chan struct{})
	q.waiting = append(q.waiting, t)
	q.dispatchLocked()
	q.mu.Unlock()
	if !flow.Until(ctx, t.begin) && q.leave(t) {
		return func() {}
	}
	began := time.Now()
	releaseSlot := flow.ReleaseWithin(maxLoadSlotTime, func() {
		q.mu.Lock()
		defer q.mu.Unlock()
		q.free++
		q.lastEnd = time.Now()
		q.lastTook = time.Since(began)
		q.dispatchLocked()
	})
	return func() {
		releaseSlot()
		t.endLead()
	}
}

// leadLocked keeps loads of a lower priority from starting, if edits wait for this one.
func (q *loadQueue) leadLocked(t *loadTicket) (end func()) {
	if t.priority() < replog.EditWaits {
		return func() {}
	}
	q.leadingLoads++
	return flow.ReleaseWithin(maxLeadTime, func() {
		q.mu.Lock()
		defer q.mu.Unlock()
		q.leadingLoads--
		q.dispatchLocked()
	})
}

// leave reports whether the ticket was still waiting.
func (q *loadQueue) leave(t *loadTicket) bool {
	q.mu.Lock()
	defer q.mu.Unlock()
	at := slices.Index(q.waiting, t)
	if at >= 0 {
		q.waiting = slices.Delete(q.waiting, at, at+1)
	}
	return at >= 0
}

func (q *loadQueue) dispatchLocked() {
	for q.free > 0 && len(q.waiting) > 0 {
		next := slices.MaxFunc(q.waiting, func(a, b *loadTicket) int { return cmp.Compare(a.priority(), b.priority()) })
		if q.leadingLoads > 0 && next.priority() < replog.EditWaits {
			q.dispatchAfterLocked(maxLoadSlotTime) // a ticket may become urgent without notice
			return
		}
		if left := q.delayBefore(next.priority()) - time.Since(q.lastEnd); left > 0 {
			q.dispatchAfterLocked(left)
			return
		}
		q.free--
		q.waiting = slices.DeleteFunc(q.waiting, func(t *loadTicket) bool { return t == next })
		next.endLead = q.leadLocked(next)
		close(next.begin)
	}
}

// delayBefore grows with the time for which the last slot was held, which is longer on a node that is short of CPU. A user
// whose join waits is offline, so such a room yields only once the other rooms' users notice the load.
func (q *loadQueue) delayBefore(p replog.Priority) time.Duration {
	switch {
	case p == replog.NobodyWaits && !q.gauge.Idle():
		return 2 * q.lastTook
	case p == replog.JoinWaits && q.gauge.Level().Overloaded:
		return q.lastTook
	}
	return 0
}

func (q *loadQueue) dispatchAfterLocked(d time.Duration) {
	if q.delayTimer != nil {
		q.delayTimer.Stop()
	}
	q.delayTimer = time.AfterFunc(d, func() {
		q.mu.Lock()
		defer q.mu.Unlock()
		q.dispatchLocked()
	})
}
