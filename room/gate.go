package room

import (
	"context"
	"sync"

	"github.com/weftsync/weft/internal/driver"
	"github.com/weftsync/weft/internal/engine/output"
	"github.com/weftsync/weft/internal/wire"
	"github.com/weftsync/weft/internal/wire/envelope"
)

// gate holds a session's messages back until the write-ahead log has the room's earlier changes.
type gate struct {
	driver.Backlog[gated]
	// presence has the senders of the messages that have presence. It is nil unless the log was slow when the gate closed.
	presence map[string]bool
}

var spareGates = sync.Pool{New: func() any { return new(gate) }}

type gated struct {
	output.Effect
	after int64      // the room's last change when the message was queued
	edit  *timedEdit // a marker instead of an effect, queued after the edit's ack
}

// mayOvertake reports whether a message may overtake the waiting messages. While the log is slow, presence may, but not its
// sender's earlier presence, nor presence that the room itself sends. Even the ack of a cursor waits, since it has a timestamp.
func (r *Room) mayOvertake(g *gate, e *output.Effect) bool {
	if e.To != "" || !e.Frame.Soft() {
		return false
	}
	if g == nil {
		return r.log.IsSlow()
	}
	return g.presence != nil && !g.presence[""] && !g.presence[senderOf(e)]
}

// senderOf identifies the client whose patch is broadcast. It is empty for other messages.
func senderOf(e *output.Effect) string {
	if e.To != "" || e.Frame.IsZero() {
		return ""
	}
	sender, _ := envelope.Patch(e.Frame.Text())
	return string(sender)
}

// maxUncounted is the size up to which a reply that waits only briefly is not charged to the budget.
const maxUncounted = 1 << 10

// withhold puts an effect behind a session's gate. edit is nil, unless e is empty.
func (r *Room) withhold(s *subscriber, e *output.Effect, after int64, edit *timedEdit) {
	if s.gate == nil {
		if s.gate = spareGates.Get().(*gate); r.log.IsSlow() {
			s.gate.presence = map[string]bool{}
		}
	}
	g := s.gate
	if g.presence != nil && (e.Diff != nil || edit == nil && e.Frame.HasPresence()) {
		g.presence[senderOf(e)] = true
	}
	// One message may be as large as the document, so no message counts for more than a part of the bound.
	size := min(e.Held(), r.sending.MaxWaitingBytes/8)
	counts := e.To != "" && (g.presence != nil || e.Held() > maxUncounted)
	if !g.Keep(gated{*e, after, edit}, size, r.sending.MaxWaitingBytes) || counts && !g.Charge(r.config.env.Memory, e.Held()) {
		r.manager.stats.Slow.Add(1)
		r.closeLocked(s, wire.CloseSlowConsumer)
	}
	if !r.releasing && !r.closed {
		r.releasing = true
		r.manager.gated.add(r)
	}
}

// gatedRooms are the rooms in which messages wait for the write-ahead log.
type gatedRooms struct {
	mu           sync.Mutex
	rooms, spare []*Room
	tasks        sync.WaitGroup // they may outlast the manager's, as the log does
}

// add lets the log's next advance release a room. The caller holds the room's lock.
func (g *gatedRooms) add(r *Room) {
	g.mu.Lock()
	g.rooms = append(g.rooms, r)
	g.mu.Unlock()
	if r.log.Safe() >= r.log.Last() { // that advance has just passed
		g.tasks.Go(g.release)
	}
}

// maxSessionsInline is the size up to which the log's writer opens a room's gates itself, which saves a hand-over.
const maxSessionsInline = 16

// release opens the gates as far as the log allows. It waits for no room.
func (g *gatedRooms) release() {
	g.mu.Lock()
	rooms := g.rooms
	g.rooms, g.spare = g.spare, nil
	g.mu.Unlock()
	for _, r := range rooms {
		if r.mu.TryLock() {
			isSmall := len(r.order) <= maxSessionsInline
			if isSmall {
				r.releaseLocked()
			}
			if r.mu.Unlock(); isSmall {
				continue
			}
		}
		g.tasks.Go(r.release)
	}
	clear(rooms)
	g.mu.Lock()
	g.spare = rooms[:0]
	g.mu.Unlock()
}

func (r *Room) release() {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.releaseLocked()
}

type logState struct {
	safe   int64
	isSlow bool
}

// releaseLocked sends the messages that no longer wait.
func (r *Room) releaseLocked() {
	safe := r.log.Safe()
	if now := (logState{safe, r.log.IsSlow()}); now != r.releasedAt {
		r.releasedAt = now
	} else if safe < r.log.Last() && !r.closed { // only other rooms have advanced
		r.manager.gated.add(r)
		return
	}
	r.releasing = false
	var sent int64
	for _, s := range r.order {
		g := s.gate
		if s.gate = nil; g == nil {
			continue
		}
		waiting := g.End()
		for i := range waiting {
			switch m := &waiting[i]; {
			case s.closed:
			case m.after > safe && !r.mayOvertake(s.gate, &m.Effect):
				r.withhold(s, &m.Effect, m.after, m.edit)
			case m.edit != nil:
				r.observeLocked(s, *m.edit)
			default:
				sent += r.pass(s, &m.Effect)
			}
		}
		g.presence = nil
		g.Reuse(waiting)
		spareGates.Put(g)
	}
	r.manager.stats.Deliveries.Add(sent)
}

// settleLocked waits for a folder that does not stall, and opens the gates.
func (r *Room) settleLocked() {
	if r.log.AwaitFolder(); r.releasing {
		r.releaseLocked()
	}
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
