package room

import (
	"time"

	"github.com/weftsync/weft/internal/engine"
	"github.com/weftsync/weft/internal/engine/meta"
	"github.com/weftsync/weft/internal/engine/request"
	"github.com/weftsync/weft/internal/observe/trace"
	"github.com/weftsync/weft/internal/wire"
	"github.com/weftsync/weft/room/protocol"
)

// Session is one client's connection to a room, as seen by the socket handler. It is safe for
// concurrent use, but messages take effect in the order they are passed to Receive.
type Session interface {
	// ID returns the session's id, which is unique and never reused.
	ID() string
	// Receive handles one message. It does not retain text. A malformed message closes the socket.
	Receive(text []byte)
	// Info describes the session. It returns an error if the session has left.
	Info() (SessionInfo, error)
	// Leave removes the session from the room. It may be called more than once.
	Leave()
}

type localSession struct {
	room       *Room
	subscriber *subscriber
	mustHold   bool // Handle has left the message to Receive
}

func (s *localSession) ID() string                 { return s.subscriber.Session }
func (s *localSession) Leave()                     { s.room.leave(s.subscriber, engine.CauseClosed) }
func (s *localSession) LeaveFor(why engine.Cause)  { s.room.leave(s.subscriber, why) }
func (s *localSession) Info() (SessionInfo, error) { return s.room.Session(s.subscriber.Session) }

// Settle implements [driver.Settles].
func (s *localSession) Settle() {
	s.room.mu.Lock()
	defer s.room.mu.Unlock()
	s.room.settleLocked()
}

// MovingCursors tells the socket's pacer how crowded the room is.
func (s *localSession) MovingCursors() int { return s.room.cursors.Moving() }

func (s *localSession) Receive(text []byte) {
	s.room.manager.config.env.Tracer.Note(s.room.id, s.subscriber.Session, trace.In, text)
	if taken := s.room.inbound.Receive(s, &s.subscriber.Intake, text); s.mustHold {
		s.mustHold = false
		s.hold(taken)
	}
}

// The following methods implement [driver.InboundSession].

// Describe returns the room, session and client ids. client is empty once the session has left.
func (s *localSession) Describe() (roomID, session, client string) {
	s.room.mu.Lock()
	defer s.room.mu.Unlock()
	client, _, _ = s.room.state.Session(s.subscriber.Session)
	return s.room.id, s.subscriber.Session, client
}

// Handle applies a message, unless it must be held.
func (s *localSession) Handle(m *wire.Message, receivedAt time.Time) bool {
	r := s.room
	r.manager.stats.Received.Add(1)
	r.callbacks.Wait(r.manager.ctx.Done())
	if len(m.Document.Patches) > 0 {
		_ = r.log.AdmitOrHold(r.manager.serving) // it fails only when the room is about to close
	}
	r.mu.Lock()
	defer r.unlock()
	if r.mustHoldLocked(s.subscriber, m) {
		s.mustHold = true
	} else {
		r.receiveLocked(s.subscriber, m, receivedAt)
	}
	return true
}

// receiveLocked applies a session's message.
func (r *Room) receiveLocked(from *subscriber, m *wire.Message, receivedAt time.Time) {
	if r.closed {
		return
	}
	before, held := r.state.Version().Timestamp, r.weight.Total()
	r.applyLocked(&engine.Event{Kind: engine.Received, Session: from.Session, Message: m, Now: meta.Clock(time.Now())})
	if m.IsEdit() {
		edit := timedEdit{receivedAt: receivedAt, applied: r.applied}
		if now := r.state.Version().Timestamp; now != before {
			edit.timestamp = now
		}
		r.timeLocked(from, edit)
	}
	r.grewLocked(from, r.weight.Total()-held)
}

// Regrant changes the session's grant.
func (s *localSession) Regrant(g Grant) bool {
	s.room.mu.Lock()
	defer s.room.unlock()
	if !s.hereLocked() {
		return false
	}
	s.room.applyLocked(&engine.Event{Kind: engine.Regrant, Session: s.subscriber.Session, Grant: g, Now: meta.Clock(time.Now())})
	return s.hereLocked()
}

// SendRequest applies a request.
func (s *localSession) SendRequest(q *request.Request) { s.room.doRequest(q) }

// Refuse closes the session's socket, unless the session has left.
func (s *localSession) Refuse(c protocol.Close) {
	_ = s.room.disconnect(s.subscriber.Session, c, engine.CauseOf(c)) // it may have left
}

// Go runs task as a manager task, unless the session has left.
func (s *localSession) Go(task func()) bool {
	s.room.mu.Lock()
	defer s.room.mu.Unlock()
	if !s.hereLocked() {
		return false
	}
	s.room.manager.tasks.Go(task)
	return true
}

func (s *localSession) hereLocked() bool {
	return !s.room.closed && s.room.subscribers[s.subscriber.Session] == s.subscriber
}

// SessionAdded describes a session that has joined a room.
type SessionAdded struct {
	Room    string
	Session string
	Client  string
	Present int // sessions, including this one
}

// SessionRemoved describes a session that has left a room.
type SessionRemoved struct {
	Room      string
	Session   string
	Client    string
	Remaining int // sessions
}

// SessionInfo describes a session. Its fields are:
//
//	Room, ID, Client string
//	Subject          string // of its grant, or else the subject or sub in that grant's metadata; may be empty
//	Permission       Permission
//	Role             string // as it was granted; empty stands for the rules' default role
//	Metadata         json.RawMessage
//	Node             string // the node that holds the socket; empty if there is only one
//
// Its method Hidden reports whether clients neither see nor count the session, as for a stream of changes.
type SessionInfo = engine.SessionInfo

// DocumentPatch is a change that has been applied to a document. Its fields are:
//
//	Room, Client string
//	Session      string // empty for a backend write
//	Timestamp    int64
//	Patches      json.RawMessage // the list of patches, as received
type DocumentPatch = engine.DocumentPatch
