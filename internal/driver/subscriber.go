package driver

import (
	"sync/atomic"

	"github.com/weftsync/weft/internal/memory/budget"
	"github.com/weftsync/weft/internal/observe/trace"
	"github.com/weftsync/weft/internal/wire"
)

// Subscriber is a session on the node that has its socket. T is what waits in its backlog. The
// driver's lock for the room guards it, except for Intake, which belongs to the socket's reader.
type Subscriber[T any] struct {
	Room, Session string
	Socket        Socket
	Sending       *Sending
	Backlog       Backlog[T]
	Intake        Intake
}

// Socket has the methods of room.Socket.
type Socket interface {
	Send(wire.Frame)
	Close(wire.Close)
}

// Sending is what many subscribers share.
type Sending struct {
	Tracer          *trace.Tracer
	Traffic         *Traffic
	Budget          *budget.Budget
	MaxWaitingBytes int // in one backlog
}

// Traffic counts what happens to a host's sessions; see room.Stats.
type Traffic struct{ Received, Deliveries, Violations, Slow atomic.Int64 }

// Send passes a frame to the socket. The caller counts deliveries, once for all recipients.
func (s *Subscriber[T]) Send(f wire.Frame) {
	s.Sending.Tracer.NoteSent(s.Room, s.Session, wire.Head(f), f.Len())
	s.Socket.Send(f)
}

// Queue puts v behind the diff that the session is waiting for. size counts against the backlog's
// limit, and own, the bytes that no other session shares, against the budget. If Queue returns false,
// the caller must close the session with [wire.CloseSlowConsumer].
func (s *Subscriber[T]) Queue(v T, size, own int) bool {
	fits := s.Backlog.Keep(v, size, s.Sending.MaxWaitingBytes) && (own == 0 || s.Backlog.Charge(s.Sending.Budget, own))
	if !fits {
		s.Sending.Traffic.Slow.Add(1)
	}
	return fits
}
