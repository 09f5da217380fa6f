package room

import (
	"context"

	"github.com/weftsync/weft/internal/driver"
	"github.com/weftsync/weft/internal/engine/output"
	"github.com/weftsync/weft/internal/wire"
	"github.com/weftsync/weft/internal/wire/envelope"
)

// gate holds a session's messages back until the write-ahead log has the room's earlier changes.
type gate struct {
	driver.Backlog[gated]
	presence map[string]bool // the senders of the messages that have presence
}

type gated struct {
	output.Effect
	after int64      // the room's last change when the message was queued
	edit  *timedEdit // a marker instead of an effect, queued after the edit's ack
}

// mayOvertake reports whether a message may overtake the waiting messages. Presence may, but not its sender's earlier
// presence, nor presence that the room itself sends. Even the ack of a cursor waits, since it has a timestamp.
func (g *gate) mayOvertake(e *output.Effect) bool {
	return e.To == "" && e.Frame.Soft() && (g == nil || !g.presence[""] && !g.presence[senderOf(e)])
}

// senderOf identifies the client whose patch is broadcast. It is empty for other messages.
func senderOf(e *output.Effect) string {
	if e.To != "" || e.Frame.IsZero() {
		return ""
	}
	sender, _ := envelope.Patch(e.Frame.Text())
	return string(sender)
}

// withhold puts an effect behind a session's gate. edit is nil, unless e is empty.
func (r *Room) withhold(s *subscriber, e *output.Effect, after int64, edit *timedEdit) {
	if s.gate == nil {
		s.gate = &gate{presence: map[string]bool{}}
	}
	if e.Diff != nil || edit == nil && e.Frame.HasPresence() {
		s.gate.presence[senderOf(e)] = true
	}
	// One message may be as large as the document, so no message counts for more than a part of the bound.
	size := min(e.Held(), r.sending.MaxWaitingBytes/8)
	if !s.gate.Keep(gated{*e, after, edit}, size, r.sending.MaxWaitingBytes) || e.To != "" && !s.gate.Charge(r.config.Budget, e.Held()) {
		r.manager.stats.Slow.Add(1)
		r.closeLocked(s, wire.CloseSlowConsumer)
	}
	if !r.releasing && !r.closed {
		r.releasing = true
		r.manager.tasks.Go(r.release)
	}
}

// release opens the gates after each commit, until no message waits.
func (r *Room) release() {
	for {
		r.mu.Lock()
		safe := r.releaseLocked()
		r.releasing = safe < r.log.Last()
		waits := r.releasing
		r.mu.Unlock()
		if !waits || r.log.AwaitSafe(r.manager.ctx, safe+1) != nil {
			return
		}
	}
}

// releaseLocked sends the messages that no longer wait, and returns how far the log was committed.
func (r *Room) releaseLocked() (safe int64) {
	safe = r.log.Safe()
	var sent int64
	for _, s := range r.order {
		for _, m := range s.takeGated() {
			switch {
			case s.closed:
			case m.after > safe:
				r.withhold(s, &m.Effect, m.after, m.edit)
			case m.edit != nil:
				r.observeLocked(s, *m.edit)
			default:
				sent += r.pass(s, &m.Effect)
			}
		}
	}
	r.manager.stats.Deliveries.Add(sent)
	return safe
}

// drainGatesLocked comes before a socket is closed. It gives the log a moment to commit, so that the client gets its
// last acks: it would send an unacknowledged edit again, over later work. During an outage, only the first call waits.
func (r *Room) drainGatesLocked() {
	if safe := r.log.Safe(); safe < r.log.Last() && safe >= r.drainTimedOutAt {
		ctx, cancel := context.WithTimeout(r.manager.ctx, shutTimeout)
		defer cancel()
		if r.log.AwaitSafe(ctx, r.log.Last()) != nil {
			r.drainTimedOutAt = r.log.Last()
		}
	}
	if r.releasing {
		r.releaseLocked()
	}
}

// takeGated removes the session's gate, and returns the messages behind it.
func (s *subscriber) takeGated() []gated {
	g := s.gate
	if s.gate = nil; g == nil {
		return nil
	}
	return g.End()
}
