package owner

import (
	"context"
	"errors"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/weftsync/weft/cluster/internal/nodeenv"
	"github.com/weftsync/weft/cluster/internal/replog"
	"github.com/weftsync/weft/internal/flow"
	"github.com/weftsync/weft/internal/memory/budget"
)

const (
	// loadPollInterval is how often the queue checks whether memory has become free.
	loadPollInterval = 250 * time.Millisecond
	// minGCInterval limits the garbage collections that confirm a shortage.
	minGCInterval = 5 * time.Second
	// recheckValidity is how long a new measure of memory justifies refusals. It outlasts an edge's backoff.
	recheckValidity = 2 * time.Second
)

var errLoadCanceled = errors.New("the load is no longer needed")

// memoryQueue is the queue in which a node's rooms wait for memory. With memory to spare it is empty. A room that
// does not fit beside the open ones is refused, and is loaded only as a victim: to apply its items, be saved and
// be evicted. It is safe for concurrent use.
type memoryQueue struct {
	config     *Config
	env        *nodeenv.Env
	partitions func() []*partitionMemory // of all partitions
	woken      chan struct{}
	victim     atomic.Pointer[waitingLoad] // the refused room that is being loaded, or nil
	work       workClaims

	// owned by run
	collectedAt time.Time // when it last forced a garbage collection
	movedAt     time.Time // when a load last left the queue

	recheckWanted atomic.Bool

	mu          sync.Mutex
	queue       []*waitingLoad // by priority; one per awaited room at most
	recheckedAt time.Time
}

// waitingLoad is a room in a [memoryQueue].
type waitingLoad struct {
	partition *partitionMemory
	room      string
	bytes     int // that it will take once it is loaded
	priority  replog.Priority
	since     time.Time         // when it entered the queue
	granted   chan *reservation // receives at most one
	refused   atomic.Bool       // the room does not fit, so its sessions are closed
	refusedAt time.Time         // owned by the queue's run
	moderated atomic.Bool       // an operator's request waits for it
	givingWay atomic.Bool       // it is refused, and lets other rooms leave first: see [memoryQueue.givesWay]
}

// required reports whether the load must happen even if open rooms have to be closed for it.
func (w *waitingLoad) required() bool { return w.moderated.Load() || w.partition.urgent.Load() }

func newMemoryQueue(c *Config, env *nodeenv.Env, demands func() []*partitionMemory) *memoryQueue {
	return &memoryQueue{config: c, env: env, partitions: demands, woken: make(chan struct{}, 1), work: workClaims{budget: env.Memory}}
}

func (q *memoryQueue) wake() { flow.Wake(q.woken) }

// tryReserve reserves memory for a room that will stay, or says why not. It does not wait.
func (q *memoryQueue) tryReserve(bytes int) (*reservation, error) {
	return q.reserve(budget.Ask{Class: budget.Optional, Bytes: bytes, Freeing: func() int64 { return q.freeable().idle }})
}

// reserve returns the reservation for a room, which wakes the queue when it is freed.
func (q *memoryQueue) reserve(ask budget.Ask) (*reservation, error) {
	ask.For = budget.Opening
	grant, err := q.env.Memory.Acquire(q.env.Ctx, ask)
	if err != nil {
		return nil, err
	}
	r := newReservation(func() {
		if ask.Class == budget.GoesAhead { // only a victim does, and one at a time
			q.victim.Store(nil)
		}
		grant.Release()
		q.wake()
	})
	r.bytes, r.victim = ask.Bytes, ask.Class == budget.GoesAhead
	return r, nil
}

// awaitMemory waits in the queue for the memory of a room. It fails only if the context ends.
func (q *memoryQueue) awaitMemory(ctx context.Context, d *partitionMemory, room string, bytes int, p replog.Priority) (*reservation, error) {
	w := &waitingLoad{partition: d, room: room, bytes: bytes, priority: p, since: time.Now(), granted: make(chan *reservation, 1)}
	q.mu.Lock()
	at := len(q.queue)
	for at > 0 && q.queue[at-1].priority < p {
		at--
	}
	q.queue = slices.Insert(q.queue, at, w)
	d.waiting = append(d.waiting, w)
	q.mu.Unlock()
	q.wake()
	select {
	case r := <-w.granted:
		return r, nil
	case <-ctx.Done():
	}
	q.mu.Lock()
	waited := q.removeLocked(w)
	q.mu.Unlock()
	if !waited {
		(<-w.granted).free()
	}
	return nil, errLoadCanceled
}

// removeLocked reports whether the load was still queued.
func (q *memoryQueue) removeLocked(w *waitingLoad) bool {
	is := func(x *waitingLoad) bool { return x == w }
	before := len(q.queue)
	q.queue = slices.DeleteFunc(q.queue, is)
	w.partition.waiting = slices.DeleteFunc(w.partition.waiting, is)
	return len(q.queue) < before
}

// waitingOf returns a partition's loads that are queued.
func (q *memoryQueue) waitingOf(d *partitionMemory) []*waitingLoad {
	q.mu.Lock()
	defer q.mu.Unlock()
	return slices.Clone(d.waiting)
}

// refusedOf returns a partition's rooms that were refused and are not in memory yet.
func (q *memoryQueue) refusedOf(d *partitionMemory) []*waitingLoad {
	refused := slices.DeleteFunc(q.waitingOf(d), func(w *waitingLoad) bool { return !w.refused.Load() })
	if w := q.victim.Load(); w != nil && w.partition == d && !slices.Contains(refused, w) {
		refused = append(refused, w)
	}
	return refused
}

// pause sets whether a partition's loads stay queued even if there is memory.
func (q *memoryQueue) pause(d *partitionMemory, paused bool) {
	q.mu.Lock()
	defer q.mu.Unlock()
	d.paused = paused
}

// hasPrecedence reports whether a queued load should get free memory before a new room does.
func (q *memoryQueue) hasPrecedence() bool {
	q.mu.Lock()
	defer q.mu.Unlock()
	return slices.ContainsFunc(q.queue, func(w *waitingLoad) bool { return w.required() && !w.givingWay.Load() || !w.refused.Load() })
}

// run serves the queue until the context ends.
func (q *memoryQueue) run(ctx context.Context) {
	defer q.work.close()
	for flow.Until(ctx, q.woken) {
		for q.recheck(); q.dispatch() && flow.Sleep(ctx, loadPollInterval, q.woken); q.recheck() {
		}
	}
}

// requestRecheck has memory measured anew, since a shortage may only be garbage. That happens in the background, because a
// partition must not wait. It reports false if the measure is recent, or if there is none.
func (q *memoryQueue) requestRecheck() bool {
	q.mu.Lock()
	defer q.mu.Unlock()
	if q.env.Memory.Live() == 0 || time.Since(q.recheckedAt) < recheckValidity {
		return false
	}
	q.recheckWanted.Store(true)
	q.wake()
	return true
}

// recheck does what [memoryQueue.requestRecheck] has asked for.
func (q *memoryQueue) recheck() {
	if !q.recheckWanted.Load() {
		return
	}
	q.env.Memory.Recheck()
	q.mu.Lock()
	defer q.mu.Unlock()
	q.recheckedAt = time.Now()
	q.recheckWanted.Store(false)
}

// inOrder returns the loads that may be granted, the required ones first.
func (q *memoryQueue) inOrder() []*waitingLoad {
	q.mu.Lock()
	defer q.mu.Unlock()
	var required []*waitingLoad
	var others []*waitingLoad
	for _, w := range q.queue {
		switch {
		case w.partition.paused:
		case w.required():
			required = append(required, w)
		default:
			others = append(others, w)
		}
	}
	return append(required, others...)
}

// isEmpty reports whether no load waits, not even a paused one.
func (q *memoryQueue) isEmpty() bool {
	q.mu.Lock()
	defer q.mu.Unlock()
	return len(q.queue) == 0
}

// dispatch grants what memory there is, and refuses the rooms that do not fit. It reports false if the queue is empty.
func (q *memoryQueue) dispatch() bool {
	queue := q.inOrder()
	if len(queue) == 0 {
		return !q.isEmpty()
	}
	total := q.freeable()
	var refused []*waitingLoad
	for _, w := range queue {
		r, err := q.reserve(budget.Ask{Class: budget.Optional, Bytes: w.bytes, Awaited: w.required(), Freeing: func() int64 { return total.idle }})
		w.givingWay.Store(errors.Is(err, budget.ErrShort) && q.givesWay(w))
		if err == nil {
			q.grant(w, r)
			continue
		}
		if errors.Is(err, budget.ErrBusy) {
			break
		}
		if !w.refused.Load() && q.collectGarbage() { // it may only be garbage
			return true
		}
		refused = append(refused, w)
	}
	for _, w := range refused {
		wasRefused := w.refused.Swap(true)
		if !wasRefused {
			w.refusedAt = time.Now()
			flow.Wake(w.partition.woken)
		}
	}
	if len(refused) > 0 {
		q.env.NoteRefusal(q.env.Log, refused[0].room)
		q.loadOneAsVictim(refused, total)
	}
	q.triggerEvictions()
	return true
}

// collectGarbage measures the memory anew, unless that was done lately. It reports whether it did, and wakes the queue then.
func (q *memoryQueue) collectGarbage() bool {
	if time.Since(q.collectedAt) < minGCInterval {
		return false
	}
	q.env.Memory.Collect()
	q.collectedAt = time.Now()
	q.wake()
	return true
}

// grant ends a load's wait. It frees the reservation if the load no longer wants it.
func (q *memoryQueue) grant(w *waitingLoad, r *reservation) {
	q.mu.Lock()
	defer q.mu.Unlock()
	if w.partition.paused || !q.removeLocked(w) {
		r.free()
		return
	}
	q.movedAt = time.Now()
	w.granted <- r
}

// freeable returns the bytes that the partitions are about to free.
func (q *memoryQueue) freeable() (freeable usage) {
	for _, d := range q.partitions() {
		if u := d.usage.Load(); u != nil && !d.stuck.Load() {
			freeable.idle += u.idle
			freeable.victims += u.victims
		}
	}
	return freeable
}

// triggerEvictions wakes the partitions that have rooms to evict, if memory is short.
func (q *memoryQueue) triggerEvictions() {
	if !q.env.Memory.IsShort() {
		return
	}
	for _, d := range q.partitions() {
		if u := d.usage.Load(); u != nil && u.idle+u.victims > 0 {
			flow.Wake(d.woken)
		}
	}
}
