package edge

import (
	"slices"
	"time"

	"github.com/weftsync/weft/cluster/internal/nodeenv"
	"github.com/weftsync/weft/cluster/internal/replog"
	"github.com/weftsync/weft/internal/engine"
	"github.com/weftsync/weft/internal/observe/trace"
	"github.com/weftsync/weft/internal/wire"
)

const (
	// minCrowdedSockets is the number of sockets at which a room counts as crowded.
	minCrowdedSockets = 100
	// fanoutQueueSize is how many bundles can be queued for a partition with a crowded room.
	fanoutQueueSize = 16
)

// startFanoutLocked gives a partition its own delivery goroutine.
func (e *Edge) startFanoutLocked(p *partition) {
	if p.fanoutQueue.Load() != nil {
		return
	}
	queue := make(chan *replog.Bundle, fanoutQueueSize)
	p.fanoutQueue.Store(&queue)
	e.env.Tasks.Go(func() {
		for {
			select {
			case b := <-queue:
				e.take(p, b)
			case <-e.env.Ctx.Done():
				return
			}
		}
	})
}

// Receive takes over a bundle from an owner, and frees it. It may return before the outputs reach the sockets.
func (e *Edge) Receive(b *replog.Bundle) {
	p := &e.partitions[b.Partition]
	queue := p.fanoutQueue.Load()
	if queue == nil {
		e.take(p, b)
		return
	}
	select {
	case *queue <- b:
	case <-e.env.Ctx.Done():
	}
}

func (e *Edge) take(p *partition, b *replog.Bundle) {
	defer b.Free()
	p.receiving.Lock()
	defer p.receiving.Unlock()
	p.mu.Lock()
	defer p.mu.Unlock()
	from := p.receiver.Open(b)
	if from == replog.FormerOwner {
		e.config.Counts.StaleBundles.Add(1)
		return
	}
	if from == replog.NewOwner {
		e.closeBuildingLocked(p)
		e.failDocumentReads(p.number)
	}
	if !e.confirmedLocked(p, b) {
		e.env.End(ErrLost)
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
var closeMissed = wire.Close{Code: wire.CodeTryLater, Reason: "updates were missed; reconnect to catch up"}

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
			e.forceReserve(p, it, -n)
			if it.Session != "" && it.Kind != replog.ItemEdgeGone {
				if s := p.subscriber(it.Room, it.Session); s != nil {
					s.waiting.Add(-int64(n))
				}
			}
		}
	}
	e.wakeWaiters()
	return kept
}

// confirmed returns the newly confirmed batches and rewinds the sender to the batch that the owner
// expects, if it is still kept.
func (e *Edge) confirmed(p *partition, b *replog.Bundle) (done []*replog.Batch, kept bool) {
	p.sending.Lock()
	defer p.sending.Unlock()
	if b.Owner == replog.NoOwner {
		p.owner, p.needsProbe = "", true
	} else if b.Owner != "" && b.Owner != p.owner {
		p.needsProbe = p.needsProbe || p.owner != ""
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
	if r != nil && !e.deferCountLocked(p, r, o) {
		e.broadcastLocked(r, o)
	}
}

// broadcastLocked broadcasts an output to all sessions of a room.
func (e *Edge) broadcastLocked(r *localRoom, o *replog.Output) {
	r.cursors.Note(o.Except, o.Frame)
	sent := int64(0)
	for n := len(r.subscribers) - 1; n >= 0; n-- { // delivery may close a subscriber and remove it from the list
		if s := r.subscribers[n]; s.joined && s.Session != o.Except {
			s.deliver(o.Frame, false)
			sent++
		}
	}
	if sent > 0 && o.Except != "" && !o.Frame.Soft() {
		inLog := e.env.Lease.Age(o.ID)
		nodeenv.Observe(e.config.Counts.Broadcasts, inLog)
		e.env.Record(trace.Broadcast, o, inLog, 0)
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
		s.deliverDiff(kind, o.Frame)
		e.config.Counts.Deliveries.Add(1)
	case o.DiffPending:
		if s.joined {
			_, kind := replog.SessionOf(o.To)
			s.reserveDiff(kind)
		}
	case s.joined && !o.Frame.IsZero():
		s.deliver(o.Frame, true)
		if wire.IsAck(o.Frame) {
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
			if s.Backlog.Building() {
				e.closeSubscriberLocked(s, wire.CloseRestart)
			}
		}
	}
}

// closeSubscriberLocked closes a socket and removes its session.
func (e *Edge) closeSubscriberLocked(s *subscriber, c wire.Close) {
	s.endLocked(c)
	e.removeLocked(s, engine.CauseOf(c))
}

// removeLocked removes a session from the edge and queues its leave for the log.
func (e *Edge) removeLocked(s *subscriber, why engine.Cause) {
	if s.left.Swap(true) {
		return
	}
	s.Backlog.End()
	s.wakeLocked()
	p := s.partition
	r := p.rooms[s.Room]
	delete(r.byID, s.Session)
	r.subscribers = slices.DeleteFunc(r.subscribers, func(x *subscriber) bool { return x == s })
	if len(r.subscribers) == 0 {
		delete(p.rooms, s.Room)
		p.roomCount.Add(-1)
	}
	if !slices.ContainsFunc(r.subscribers, func(x *subscriber) bool { return x.joined }) {
		p.receiver.Untrack(s.Room)
	}
	e.countSession(s, -1)
	if e.env.Ctx.Err() == nil {
		it := replog.Item{Kind: replog.ItemLeave, Room: s.Room, Session: s.Session, Client: s.client}
		if why != engine.CauseClosed {
			it.Kind, it.Close.Reason = replog.ItemDisconnect, string(why)
		}
		e.send(p, nil, it)
	}
	e.wakeWaiters()
}

// IsNew reports whether epoch is later than any that this edge has seen for the partition. The
// first epoch seen also counts as new, because an earlier owner's bundles may still be unread.
func (e *Edge) IsNew(partition int, epoch uint64) bool {
	p := &e.partitions[partition]
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.receiver.Epoch < epoch
}
