// Package edge is the socket-facing side of a node. It appends client messages to the logs of their
// rooms' partitions and delivers the owners' outputs to the sockets, whichever nodes the owners
// are.
//
// The path of a message: subscriber.go validates it, buffered.go counts it as in flight, edge.go
// queues it for the room's partition, and appender.go appends it to the log, one [replog.Batch] at
// a time. The owner's response arrives at [Edge.Receive]. Unconfirmed batches are appended again
// (see retransmit.go), and the owner skips duplicates.
//
// Each partition has three locks, taken in this order: receiving, mu, sending. Socket methods are
// called with mu held, so they must not call back into the session. A broadcast to thousands of
// sockets is slow, so the appender, which all partitions wait for, takes only sending.
package edge

import (
	"cmp"
	"context"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/weftsync/weft/cluster/internal/life"
	"github.com/weftsync/weft/cluster/internal/replog"
	"github.com/weftsync/weft/room"
	"github.com/weftsync/weft/room/protocol"
	"github.com/weftsync/weft/room/span"
)

// Edge is the edge of one incarnation. It is safe for concurrent use.
type Edge struct {
	life       *life.Life
	config     Config
	appender   *appender // the only one, except with Redis Cluster
	partitions [replog.Partitions]partition
	inbound    *room.Inbound
	closed     atomic.Bool
	refusing   atomic.Bool // refuses new sockets but keeps running

	masters   sync.Mutex
	appenders map[string]*appender // for Redis Cluster, by master address

	space    sync.Cond    // sessions wait here for buffer space
	waiters  int          // goroutines waiting on space
	buffered buffered     // total for all sessions
	count    atomic.Int64 // sessions

	larges atomic.Uint64 // large messages

	asking sync.Mutex
	asked  uint64
	asks   map[uint64]question
}

// question is a pending question that this edge has sent through a log.
type question struct {
	partition int
	answer    chan *replog.Reply
	reads     bool // reads a document, which a later owner will not resend
}

// partition is a partition as an edge sees it.
type partition struct {
	number   int
	buffered buffered // this partition's share of Edge.buffered
	// populated is the number of rooms.
	populated atomic.Int64
	unasked   atomic.Int64 // bytes of long messages since the owner last had memory

	// crowd queues bundles for a dedicated goroutine if the partition has, or had, a room with many
	// local sockets, so that its broadcasts do not delay other rooms. Otherwise it is nil.
	crowd     atomic.Pointer[chan *replog.Bundle]
	receiving sync.Mutex // serializes bundles

	mu       sync.Mutex
	receiver replog.Receiver
	rooms    map[string]*localRoom

	sending sync.Mutex // held only briefly
	sender  *replog.Sender
	owner   string    // the node that sent the latest bundle
	asks    bool      // probe the next owner for what it knows of this edge
	dirty   bool      // the appender knows that there is something to append
	full    bool      // the log or Redis was full at the last attempt
	later   bool      // kickLater has scheduled an append
	softAt  time.Time // time of the last presence-only append
	// These determine when unconfirmed batches are retransmitted.
	progress    time.Time
	retransmits int
}

// localRoom holds a room's sessions at this edge.
type localRoom struct {
	subscribers []*subscriber // in join order
	byID        map[string]*subscriber
	counts      room.Counts
}

// New returns an edge, which is inactive until [Edge.Start].
func New(l *life.Life, c Config) *Edge {
	e := &Edge{life: l, config: c, asks: map[uint64]question{}, appenders: map[string]*appender{}}
	e.appender = newAppender(e)
	e.space.L = new(sync.Mutex)
	e.inbound = room.NewInbound(l.Ctx, room.InboundConfig{
		FilterPatch: c.FilterPatch, Limits: c.Limits.Limits, AuthorizeTimeout: c.AuthorizeTimeout, Logger: l.Log, Violations: &c.Counts.Violations,
	})
	for n := range e.partitions {
		e.partitions[n] = partition{number: n, sender: replog.NewSender(l.ID, c.Limits)}
	}
	return e
}

// Start runs the edge in the background until its incarnation ends.
func (e *Edge) Start() {
	e.life.Tasks.Go(func() { e.appender.run(e.life.Ctx) })
	e.life.Tasks.Go(func() { e.tend(e.life.Ctx) })
}

// Sessions returns the number of sessions.
func (e *Edge) Sessions() int64 { return e.count.Load() }

// Buffered returns the number of bytes in flight to the owners.
func (e *Edge) Buffered() int64 { return e.buffered.sum() }

// OwnerOf returns the incarnation that sent the latest bundle for a partition.
func (e *Edge) OwnerOf(partition int) string {
	p := &e.partitions[partition]
	p.sending.Lock()
	defer p.sending.Unlock()
	return p.owner
}

// Idle reports whether everything for a partition has been confirmed by its owner.
func (e *Edge) Idle(partition int) bool {
	p := &e.partitions[partition]
	p.sending.Lock()
	defer p.sending.Unlock()
	return p.sender.Idle()
}

// send queues an item for the log. s may be nil.
func (e *Edge) send(p *partition, s *subscriber, it replog.Item) {
	n := it.Size()
	e.keep(p, &it, n)
	if s != nil {
		s.waiting.Add(int64(n))
	}
	e.queue(p, it)
}

// queue queues an item whose bytes are already counted.
func (e *Edge) queue(p *partition, it replog.Item) {
	p.sending.Lock()
	defer p.sending.Unlock()
	if p.sender.Idle() {
		p.progress, p.retransmits = time.Now(), 0
	}
	p.sender.Add(it)
	e.kickLocked(p)
}

// Send queues an item that belongs to no session.
func (e *Edge) Send(n int, it replog.Item) { e.send(&e.partitions[n], nil, it) }

// Presence-only appends to a partition are spaced out: a cursor moves sixty times a second, and one
// append for many moves costs Redis hardly more than for one. One or two cursors wait presencePace.
// More wait longer, up to about one display frame, because there is more to gain.
const (
	presencePace        = 8 * time.Millisecond
	presencePacePerItem = 6 * time.Millisecond
	longestPresencePace = 20 * time.Millisecond
)

// presenceDueLocked reports whether the pending presence should be appended now. The caller holds
// p.sending.
func (p *partition) presenceDueLocked() bool {
	pace := time.Duration(len(p.sender.Waiting)) * presencePacePerItem
	return time.Since(p.softAt) >= min(max(pace, presencePace), longestPresencePace)
}

// kickLocked schedules an append of a partition's pending items. The caller holds p.sending.
func (e *Edge) kickLocked(p *partition) {
	if p.dirty {
		return
	}
	if p.sender.Patient() {
		if !p.presenceDueLocked() {
			e.appenderOf(p).kickLater(p)
			return
		}
		p.softAt = time.Now()
	}
	p.dirty = true
	e.appenderOf(p).kick(p)
}

// appenderOf returns the appender for a partition. In a Redis Cluster each master has its own, so
// that a slow or unavailable master does not block the others.
func (e *Edge) appenderOf(p *partition) *appender {
	if _, several := e.life.Appending.(*redis.ClusterClient); !several || e.life.Ctx.Err() != nil {
		return e.appender
	}
	address := e.life.Headroom.Of(e.life.Ctx, p.number).Address
	e.masters.Lock()
	defer e.masters.Unlock()
	a := e.appenders[address]
	if a == nil {
		a = newAppender(e)
		e.appenders[address] = a
		e.life.Tasks.Go(func() { a.run(e.life.Ctx) })
	}
	return a
}

// Ask sends a short question through the log, even if Redis is full, and waits for the reply.
func (e *Edge) Ask(ctx context.Context, it replog.Item) (*replog.Reply, error) {
	it.Urgent = true
	return e.Question(ctx, it, false)
}

// urgentBytes is extra space for urgent items when sessions have filled the buffer, as happens
// while Redis is full.
const urgentBytes = 4 << 20

// Question is like Ask but does not mark the item urgent. A question that reads a document fails
// when the owner changes, because a later owner will not resend the document.
func (e *Edge) Question(ctx context.Context, it replog.Item, reads bool) (*replog.Reply, error) {
	n := replog.PartitionOf(it.Room)
	if it.Session != "" {
		it.Client = e.partitions[n].clientOf(it.Room, it.Session) // queue behind the session's items
	}
	answer := make(chan *replog.Reply, 1)
	e.asking.Lock()
	e.asked++
	it.Ask = e.asked
	e.asks[it.Ask] = question{n, answer, reads}
	e.asking.Unlock()
	defer func() {
		e.asking.Lock()
		delete(e.asks, it.Ask)
		e.asking.Unlock()
	}()
	if e.closed.Load() {
		return nil, &room.NotAsked{Why: ErrLeft}
	}
	most := e.config.MaxBufferBytes
	if it.Urgent {
		most += urgentBytes
	}
	if int(e.buffered[laneOf(&it)].Load()) > most {
		return nil, &room.NotAsked{Why: ErrOverloaded}
	}
	if laneOf(&it) == laneLarge {
		it.Large, it.Length = e.larges.Add(1), len(it.Text)
		gone := func() bool { return ctx.Err() != nil }
		if !e.spaceBeside(n, gone) || !e.putText(n, &it, gone) {
			return nil, &room.NotAsked{Why: cmp.Or(ctx.Err(), ErrLeft)} // uploaded parts expire
		}
	}
	e.Send(n, it)
	select {
	case r := <-answer:
		if r == nil {
			return nil, ErrNoAnswer
		}
		return r, nil
	case <-ctx.Done():
		return nil, ctx.Err()
	case <-e.life.Ctx.Done():
		return nil, ErrNoAnswer
	}
}

func (e *Edge) answered(r *replog.Reply) {
	e.asking.Lock()
	defer e.asking.Unlock()
	if q, open := e.asks[r.Ask]; open {
		select {
		case q.answer <- r:
		default: // duplicate reply
		}
	}
}

// giveUpReading fails a partition's pending document reads, which its owner will no longer answer.
func (e *Edge) giveUpReading(partition int) {
	e.asking.Lock()
	defer e.asking.Unlock()
	for _, q := range e.asks {
		if q.reads && q.partition == partition {
			select {
			case q.answer <- nil:
			default: // the reply has just arrived
			}
		}
	}
}

const (
	// crowdFrom is the number of sockets at which a room counts as crowded.
	crowdFrom = 100
	// crowdQueue is how many bundles can be queued for a partition with a crowded room.
	crowdQueue = 16
)

// crowdedLocked gives a partition its own delivery goroutine.
func (e *Edge) crowdedLocked(p *partition) {
	if p.crowd.Load() != nil {
		return
	}
	queue := make(chan *replog.Bundle, crowdQueue)
	p.crowd.Store(&queue)
	e.life.Tasks.Go(func() {
		for {
			select {
			case b := <-queue:
				e.take(p, b)
			case <-e.life.Ctx.Done():
				return
			}
		}
	})
}

// Receive handles a bundle from an owner. It may return before the outputs reach the sockets.
func (e *Edge) Receive(b *replog.Bundle) {
	p := &e.partitions[b.Partition]
	queue := p.crowd.Load()
	if queue == nil {
		e.take(p, b)
		return
	}
	select {
	case *queue <- b:
	case <-e.life.Ctx.Done():
	}
}

func (e *Edge) take(p *partition, b *replog.Bundle) {
	p.receiving.Lock()
	defer p.receiving.Unlock()
	p.mu.Lock()
	defer p.mu.Unlock()
	stale, other := p.receiver.Open(b)
	if stale {
		e.config.Counts.StaleBundles.Add(1)
		return
	}
	if other {
		e.closeBuildingLocked(p)
		e.giveUpReading(p.number)
	}
	if !e.confirmedLocked(p, b) {
		e.life.End(ErrLost)
		return
	}
	for i := range b.Outputs {
		if i > 0 { // large broadcasts are slow, so let others take the lock
			p.mu.Unlock()
			p.mu.Lock()
		}
		o := &b.Outputs[i]
		v := p.receiver.Take(o, o.To != "" && p.subscriber(o.Room, o.To) != nil)
		if v.Deliver {
			e.deliverLocked(p, o)
		}
		if v.Lost {
			e.config.Counts.Gaps.Add(1)
			e.closeJoinedLocked(p, o.Room, closeMissed)
		}
	}
}

// closeMissed is sent to sockets whose updates were lost in transit.
var closeMissed = protocol.Close{Code: protocol.CodeTryLater, Reason: "updates were missed; come back for them"}

// confirmedLocked handles an owner's confirmation of batches. It reports false if the owner expects
// a batch that the edge no longer has.
func (e *Edge) confirmedLocked(p *partition, b *replog.Bundle) bool {
	done, kept := e.confirmed(p, b)
	if len(done) == 0 {
		return kept
	}
	for _, batch := range done {
		for i := range batch.Items {
			it := &batch.Items[i]
			n := it.Size()
			e.keep(p, it, -n)
			if it.Session != "" && it.Kind != replog.ItemEdgeGone {
				if s := p.subscriber(it.Room, it.Session); s != nil {
					s.waiting.Add(-int64(n))
				}
			}
		}
	}
	e.freed()
	return kept
}

// confirmed returns the newly confirmed batches and rewinds the sender to the batch that the owner
// expects, if it is still kept.
func (e *Edge) confirmed(p *partition, b *replog.Bundle) (done []*replog.Batch, kept bool) {
	p.sending.Lock()
	defer p.sending.Unlock()
	if b.Owner != "" && b.Owner != p.owner {
		p.asks = p.asks || p.owner != ""
		p.owner = b.Owner
	}
	if b.Confirmed > 0 {
		done = p.sender.Confirmed(b.Confirmed, b.Upto)
	}
	if len(done) > 0 {
		p.progress, p.retransmits = time.Now(), 0
	}
	if b.Expected == 0 {
		return done, true
	}
	if kept = p.sender.Expected(b.Expected, b.Upto); kept {
		e.kickLocked(p)
	}
	return done, kept
}

func (p *partition) subscriber(roomID, session string) *subscriber {
	if r := p.rooms[roomID]; r != nil {
		return r.byID[session]
	}
	return nil
}

// clientOf returns a session's client, or "" if the session is not at this edge.
func (p *partition) clientOf(roomID, session string) string {
	p.mu.Lock()
	defer p.mu.Unlock()
	if s := p.subscriber(roomID, session); s != nil {
		return s.client
	}
	return ""
}

// deliverLocked delivers an output to its recipients.
func (e *Edge) deliverLocked(p *partition, o *replog.Output) {
	if o.Reply != nil {
		e.answered(o.Reply)
		return
	}
	if o.To != "" {
		session, _ := replog.SessionOf(o.To)
		if s := p.subscriber(o.Room, session); s != nil {
			e.deliverTo(s, o)
		}
		return
	}
	r := p.rooms[o.Room]
	if r != nil && !e.holdCountLocked(p, r, o) {
		e.broadcastLocked(r, o)
	}
}

// broadcastLocked broadcasts an output to all sessions of a room.
func (e *Edge) broadcastLocked(r *localRoom, o *replog.Output) {
	sent := int64(0)
	for n := len(r.subscribers) - 1; n >= 0; n-- { // delivery may close a subscriber and remove it from the list
		if s := r.subscribers[n]; s.joined && s.id != o.Except {
			s.deliver(o.Frame, false)
			sent++
		}
	}
	if sent > 0 && o.Except != "" && !o.Frame.Soft() {
		inLog := e.life.Lease.Age(o.ID)
		life.Observe(e.config.Counts.Broadcasts, inLog)
		e.life.Record(span.Broadcast, o, inLog, 0)
	}
	e.config.Counts.Deliveries.Add(sent)
}

func (e *Edge) deliverTo(s *subscriber, o *replog.Output) {
	switch {
	case o.Joined:
		s.enterLocked()
	case o.Close != nil:
		e.closeSubscriberLocked(s, *o.Close)
	case o.Grant != nil:
		s.grant = *o.Grant
	case o.Late:
		_, kind := replog.SessionOf(o.To)
		s.built(kind, o.Frame)
		e.config.Counts.Deliveries.Add(1)
	case o.Hold:
		if s.joined {
			_, kind := replog.SessionOf(o.To)
			s.hold(kind)
		}
	case s.joined && !o.Frame.IsZero():
		s.deliver(o.Frame, true)
		if protocol.IsAck(o.Frame) {
			s.acknowledged(o)
		}
		e.config.Counts.Deliveries.Add(1)
	}
}

// closeBuildingLocked closes the sockets that are waiting for a diff from the previous owner, which
// will never send it.
func (e *Edge) closeBuildingLocked(p *partition) {
	for _, r := range p.rooms {
		for _, s := range slices.Clone(r.subscribers) {
			if s.backlog.Building() {
				e.closeSubscriberLocked(s, protocol.CloseRestart)
			}
		}
	}
}

// closeSubscriberLocked closes a socket and removes its session.
func (e *Edge) closeSubscriberLocked(s *subscriber, c protocol.Close) {
	s.endLocked(c)
	e.removeLocked(s, room.CauseOf(c))
}

// removeLocked removes a session from the edge and queues its leave for the log.
func (e *Edge) removeLocked(s *subscriber, why room.Cause) {
	if s.left.Swap(true) {
		return
	}
	s.backlog.End()
	p := s.partition
	r := p.rooms[s.room]
	delete(r.byID, s.id)
	r.subscribers = slices.DeleteFunc(r.subscribers, func(x *subscriber) bool { return x == s })
	if len(r.subscribers) == 0 {
		delete(p.rooms, s.room)
		p.populated.Add(-1)
	}
	if !slices.ContainsFunc(r.subscribers, func(x *subscriber) bool { return x.joined }) {
		p.receiver.Forget(s.room)
	}
	e.count.Add(-1)
	if e.life.Ctx.Err() == nil {
		it := replog.Item{Kind: replog.ItemLeave, Room: s.room, Session: s.id, Client: s.client}
		if why != room.CauseClosed {
			it.Kind, it.Close.Reason = replog.ItemDisconnect, string(why)
		}
		e.send(p, nil, it)
	}
	e.freed()
}

// IsNew reports whether epoch is later than any that this edge has seen for the partition. The
// first epoch seen also counts as new, because an earlier owner's bundles may still be unread.
func (e *Edge) IsNew(partition int, epoch uint64) bool {
	p := &e.partitions[partition]
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.receiver.Epoch < epoch
}
