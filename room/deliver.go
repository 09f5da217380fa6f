package room

import (
	"slices"
	"time"

	"github.com/weftsync/weft/internal/engine"
	"github.com/weftsync/weft/room/protocol"
	"github.com/weftsync/weft/room/trace"
)

// carryOut performs one effect. It updates the delivery counter once for all recipients, because
// all rooms share the counter and CPUs contend for it.
func (r *Room) carryOut(e *engine.Effect) {
	if e.Answer != nil {
		r.answer = e.Answer
		return
	}
	sent := int64(0)
	if e.To != "" {
		if s := r.subscribers[e.To]; s != nil {
			sent += r.deliver(s, e)
		}
	} else if !r.holdCount(e.Frame) {
		except := r.subscribers[e.Except] // comparing ids would cost a cache miss for each session
		for _, s := range r.order {
			if s != except {
				sent += r.deliver(s, e)
			}
		}
	}
	r.manager.stats.deliveries.Add(sent)
}

// deliver passes one effect to a session's socket, or queues it behind a diff that is being built.
// It returns the number of messages sent.
func (r *Room) deliver(s *subscriber, e *engine.Effect) int64 {
	switch {
	case s.closed:
	case e.Close != nil:
		s.close(*e.Close)
	case s.backlog.Building():
		if !s.backlog.Keep(*e, e.Held(), r.config.MaxWaitingBytes) ||
			e.To != "" && !s.backlog.Charge(r.config.Budget, e.Held()) {
			r.manager.stats.slow.Add(1)
			s.close(protocol.CloseSlowConsumer)
		}
	case e.Diff != nil:
		s.backlog.Begin()
		over := s.waits.begin()
		d := e.Diff // the state reuses e for the next event
		r.manager.tasks.Go(func() { r.build(s, d, over) })
	default:
		r.manager.tracer.Note(r.id, s.id, trace.Out, e.Frame.Text())
		s.socket.Send(e.Frame)
		return 1
	}
	return 0
}

// close closes the socket and discards the backlog.
func (s *subscriber) close(c protocol.Close) {
	s.closed = true
	s.backlog.End()
	s.waits.end()
	s.socket.Close(c)
}

// build builds a diff without holding the room's lock, then sends it and the backlog.
func (r *Room) build(s *subscriber, d *engine.Diff, over <-chan struct{}) {
	frame, claim := r.manager.frame(r.id, r.turns, d, over)
	defer claim.Free() // the socket accounts for the frame by then

	r.mu.Lock()
	defer r.mu.Unlock()
	waiting := s.backlog.End()
	if r.subscribers[s.id] != s || s.closed {
		return
	}
	sent := int64(0)
	if !frame.IsZero() {
		r.manager.tracer.Note(r.id, s.id, trace.Out, frame.Text())
		s.socket.Send(frame)
		sent++
	}
	for i := range waiting {
		sent += r.deliver(s, &waiting[i])
	}
	r.manager.stats.deliveries.Add(sent)
}

// holdCount reports whether a broadcast is deferred.
func (r *Room) holdCount(f protocol.Frame) bool {
	if r.closed {
		return false
	}
	d, held := r.counts.Hold(f, len(r.order), time.Now())
	if d > 0 {
		r.counting = r.manager.rearm(r.counting, d, r.broadcastCount)
	}
	return held
}

// broadcastCount broadcasts the current client count.
func (r *Room) broadcastCount() {
	r.mu.Lock()
	defer r.mu.Unlock()
	if f := r.counts.Take(len(r.order), time.Now()); !f.IsZero() && !r.closed {
		sent := int64(0)
		for _, s := range slices.Clone(r.order) {
			sent += r.deliver(s, &engine.Effect{Frame: f})
		}
		r.manager.stats.deliveries.Add(sent)
	}
}
