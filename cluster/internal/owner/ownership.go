package owner

import (
	"context"
	"errors"
	"sync"
	"sync/atomic"
	"time"

	"golang.org/x/time/rate"

	"github.com/weftsync/weft/cluster/internal/nodeenv"
	"github.com/weftsync/weft/cluster/internal/replog"
	"github.com/weftsync/weft/cluster/internal/ring"
	"github.com/weftsync/weft/internal/driver"
	"github.com/weftsync/weft/internal/flow"
)

// Ownership decides which partitions this node owns. It claims unowned partitions that the ring
// assigns to it, and hands over those assigned to another node. The ring says who should own a
// partition; Redis says who does.
type Ownership struct {
	env               *nodeenv.Env
	config            Config
	readers           *readers
	verifier          *verifier
	loadFailureLog    rate.Sometimes // throttles the logging of rooms that cannot be loaded
	woken             chan struct{}
	offers            chan struct{}             // signals new offers
	verifyRequests    chan struct{}             // Redis may have lost writes
	rollbackSuspected atomic.Pointer[time.Time] // the last sign of that; nil if there was none
	savers            *flow.Semaphore           // limits the rooms that are being saved
	handOvers         *handOverSlots
	loadQueue         *loadQueue
	memoryQueue       *memoryQueue
	assigned          atomic.Pointer[assignment] // as of the last round of contend or Drain

	ringMu  sync.Mutex // comes before mu
	ring    *ring.Ring
	names   []string // of the nodes in the ring
	version int      // the format version for which the ring was built

	mu        sync.Mutex
	owned     map[int]*partition
	stopped   map[int]*stoppage
	offered   map[int]offer
	leaving   bool             // Drain has been called
	requested driver.NodeState // see SetState
	rounds    int              // rounds of contend
	since     time.Time        // when the ring last changed
}

// New returns an Ownership with no partitions, which is inactive until [Ownership.Start].
func New(l *nodeenv.Env, c Config) *Ownership {
	o := &Ownership{
		env: l, config: c, loadFailureLog: rate.Sometimes{First: 5, Interval: time.Second},
		woken: make(chan struct{}, 1), offers: make(chan struct{}, 1), verifyRequests: make(chan struct{}, 1), savers: flow.NewSemaphore(maxConcurrentSaves),
		loadQueue: newLoadQueue(l.Load, loadSlots()),
		verifier:  newVerifier(l),
		requested: driver.NodeActive, owned: map[int]*partition{}, stopped: map[int]*stoppage{}, offered: map[int]offer{},
	}
	o.handOvers = newHandOverSlots(l.Load, o.Partitions)
	o.readers = newReaders(l, c.Inbox, o.requestVerify)
	o.memoryQueue = newMemoryQueue(&o.config, l, func() (list []*partitionMemory) {
		for _, p := range o.list() {
			list = append(list, &p.memory.shared)
		}
		return list
	})
	return o
}

// Start claims this node's partitions and runs in the background until the incarnation ends. ctx
// applies only to the initial claims.
func (o *Ownership) Start(ctx context.Context) {
	l := o.env
	o.readers.start(l.Ctx)
	l.Tasks.Go(func() { o.memoryQueue.run(l.Ctx) })
	o.contend(ctx)
	l.Tasks.Go(func() { o.run(l.Ctx) })
	l.Tasks.Go(func() { o.watch(l.Ctx) })
}

// Stop interrupts blocking Redis reads. Call it after the incarnation has ended.
func (o *Ownership) Stop() { o.readers.wake() }

// Remove removes the readers' interrupters. Call it after the tasks have ended.
func (o *Ownership) Remove() { o.readers.removeInterrupters() }

// SetState sets the node's state. Only an active node accepts new partitions.
func (o *Ownership) SetState(requested driver.NodeState) {
	o.mu.Lock()
	defer o.mu.Unlock()
	o.requested = requested
}

// Partitions returns the number of partitions that this node owns.
func (o *Ownership) Partitions() int { return len(o.list()) }

// WakeUp triggers a check of which partitions this node should own.
func (o *Ownership) WakeUp() {
	flow.Wake(o.woken)
}

// WakeAll makes all partitions check for dead edges.
func (o *Ownership) WakeAll() {
	for _, p := range o.list() {
		p.wake()
	}
}

func (o *Ownership) list() []*partition {
	o.mu.Lock()
	defer o.mu.Unlock()
	list := make([]*partition, 0, len(o.owned))
	for _, p := range o.owned {
		list = append(list, p)
	}
	return list
}

// get returns a partition, nil if this node does not own it.
func (o *Ownership) get(n int) *partition {
	o.mu.Lock()
	defer o.mu.Unlock()
	return o.owned[n]
}

// Owns reports whether this node owns a partition.
func (o *Ownership) Owns(n int) bool { return o.get(n) != nil }

// ended removes a partition that has ended.
func (o *Ownership) ended(p *partition) {
	o.mu.Lock()
	if o.owned[p.number] == p {
		delete(o.owned, p.number)
	}
	o.mu.Unlock()
	if p.fenced.Load() {
		o.markMoved(p.number)
	}
	o.config.Counts.Rooms.Set(p.number, 0)
	o.WakeUp()
}

// contendInterval is how often a node checks which partitions it should own.
const contendInterval = 500 * time.Millisecond

// ringSettleTime is how long the ring must be stable before it triggers handovers. Nodes learn of each
// other at different times, and partitions should not bounce between them.
const ringSettleTime = 300 * time.Millisecond

// run contends until the context ends.
func (o *Ownership) run(ctx context.Context) {
	tick := time.NewTicker(contendInterval)
	defer tick.Stop()
	for {
		select {
		case <-ctx.Done():
			return
		case <-o.offers:
			o.takeOffers(ctx)
			continue
		case <-o.woken:
		case <-tick.C:
		case <-o.config.Nodes.Changed():
		}
		o.contend(ctx)
	}
}

// contend claims and hands over partitions to match the assignment.
func (o *Ownership) contend(ctx context.Context) {
	s := o.assignment()
	o.assigned.Store(&s)
	if !o.env.Lease.Valid() {
		return
	}
	var wanted []int
	var others []int
	o.mu.Lock()
	o.rounds++
	settled := time.Since(o.since) >= ringSettleTime
	mayHandOver := settled && o.requested != driver.NodeCordoned && !s.lastResort
	strays := straysDue(o.rounds, o.since, o.rollbackSuspected.Load())
	for n := range replog.Partitions {
		should := s.owner(n, o.requiredVersionLocked(n))
		p := o.owned[n]
		switch {
		case p == nil && !o.leaving && should == o.env.ID:
			wanted = append(wanted, n)
		case p == nil && !o.leaving && strays:
			others = append(others, n)
		case p != nil && mayHandOver && p.log.latest.Load() != 0 && should != "" && should != o.env.ID: // its log's version is known
			p.handover.request(should)
		}
	}
	o.mu.Unlock()
	found, err := o.findClaimable(ctx, wanted, others)
	err = errors.Join(err, o.claim(ctx, found.candidates))
	if err != nil && ctx.Err() == nil {
		o.env.Outages.Failed("partitions cannot be claimed", err)
	}
}
