package room

import (
	"slices"
	"time"

	"github.com/weftsync/weft/internal/engine/output"
	"github.com/weftsync/weft/internal/wire"
	"github.com/weftsync/weft/room/protocol"
)

// applyEffect performs one effect. It updates the delivery counter once for all recipients, because
// all rooms share the counter and CPUs contend for it.
func (r *Room) applyEffect(e *output.Effect) {
	if e.Answer != nil {
		r.answer = e.Answer
		return
	}
	sent := int64(0)
	if e.To != "" {
		if s := r.subscribers[e.To]; s != nil {
			sent += r.deliver(s, e)
		}
	} else if !r.deferCount(e.Frame) {
		r.cursors.Note(e.Except, e.Frame)
		except := r.subscribers[e.Except] // comparing ids would cost a cache miss for each session
		for _, s := range r.order {
			if s != except {
				sent += r.deliver(s, e)
			}
		}
	}
	r.manager.stats.Deliveries.Add(sent)
}

// deliver passes one effect on, or holds it back for the write-ahead log. It returns the number of messages sent.
func (r *Room) deliver(s *subscriber, e *output.Effect) int64 {
	last := r.log.Last()
	if r.mustWaitForLog(s, e, last) {
		r.withhold(s, e, last, nil)
		return 0
	}
	return r.pass(s, e)
}

// mustWaitForLog reports whether an effect has to wait until the write-ahead log has the room's last change.
func (r *Room) mustWaitForLog(s *subscriber, e *output.Effect, last int64) bool {
	othersWait := s.gate != nil // messages keep their order
	logLags := r.log.Safe() < last
	switch {
	case !othersWait && !logLags:
		return false
	case s.closed: // it gets nothing anyway
		return false
	case e.Close != nil: // a close reveals no change
		return false
	default:
		return !r.mayOvertake(s.gate, e)
	}
}

// pass passes one effect to a session's socket, or queues it behind a diff that is being built.
// It returns the number of messages sent.
func (r *Room) pass(s *subscriber, e *output.Effect) int64 {
	switch {
	case s.closed:
	case e.Close != nil:
		r.closeLocked(s, *e.Close)
	case s.Backlog.Building():
		r.queue(s, e)
	case e.Diff != nil:
		s.Backlog.Begin()
		r.diffs.Want(r.manager.ctx, r.id, e.Diff, s)
	default:
		s.Send(e.Frame)
		return 1
	}
	return 0
}

// queue puts an effect behind a session's diff. It is apart from deliver to keep the copy of e off
// the stack of every message; see [engine.State.Handle].
func (r *Room) queue(s *subscriber, e *output.Effect) {
	size, own := e.Held(), 0
	if e.To != "" {
		own = size
	}
	if !s.Queue(*e, size, own) {
		r.closeLocked(s, wire.CloseSlowConsumer)
	}
}

// closeLocked closes a session's socket. Its messages are dropped until it leaves.
func (r *Room) closeLocked(s *subscriber, c protocol.Close) {
	s.closed = true
	r.dropBacklog(s)
	s.Socket.Close(c)
}

// dropBacklog discards what a session is waiting for.
func (r *Room) dropBacklog(s *subscriber) {
	if s.gate != nil {
		s.gate.End()
		s.gate = nil
	}
	if s.Backlog.Building() {
		s.Backlog.End()
		r.diffs.Cancel(r.id, s)
	}
}

// sendDiff sends a diff that has been built, and what has waited behind it. It locks the room for one
// session at a time, so that a crowd does not block the others.
func (r *Room) sendDiff(_ string, to []*subscriber, f protocol.Frame) {
	sent := int64(0)
	for _, s := range to {
		r.mu.Lock()
		if s.Backlog.Building() { // otherwise it has been closed
			waiting := s.Backlog.End()
			if !f.IsZero() {
				s.Send(f)
				sent++
			}
			for i := range waiting {
				sent += r.pass(s, &waiting[i])
			}
		}
		r.mu.Unlock()
	}
	r.manager.stats.Deliveries.Add(sent)
}

// deferCount reports whether a broadcast is deferred.
func (r *Room) deferCount(f protocol.Frame) bool {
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
			sent += r.deliver(s, &output.Effect{Frame: f})
		}
		r.manager.stats.Deliveries.Add(sent)
	}
}
