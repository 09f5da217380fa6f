package edge

import (
	"context"
	"fmt"

	"github.com/weftsync/weft/cluster/internal/replog"
	"github.com/weftsync/weft/internal/driver"
	"github.com/weftsync/weft/internal/engine"
	"github.com/weftsync/weft/internal/wire"
	"github.com/weftsync/weft/room"
)

// A subscriber is in its room once the owner has answered its join. Until then its socket receives
// nothing, and anything that ends the session is returned as an error from Connect.

// Connect adds a session and waits until its room accepts or refuses it. If the context ends first,
// the session leaves.
func (e *Edge) Connect(ctx context.Context, roomID string, o room.ConnectOptions) (room.Session, error) {
	if err := ctx.Err(); err != nil {
		return nil, fmt.Errorf("join room %q: %w", roomID, err)
	}
	if !engine.IsBackend(o.ID) {
		if err := e.checkMaster(ctx, roomID); err != nil {
			return nil, err
		}
	}
	if err := e.admitJoin(ctx, roomID); err != nil {
		return nil, err
	}
	s, err := e.admit(roomID, o)
	if err != nil {
		return nil, err
	}
	select {
	case err = <-s.entered:
	case <-ctx.Done():
		err = s.abortJoin(ctx.Err())
	}
	if err != nil {
		return nil, err
	}
	return s, nil
}

// admit adds a session, which enters the room once its join is in the log.
func (e *Edge) admit(roomID string, o room.ConnectOptions) (*subscriber, error) {
	p := &e.partitions[replog.PartitionOf(roomID)]
	if int(e.buffered[laneSmall].Load()) > e.config.MaxBufferBytes || e.isFull(p, laneSmall) {
		return nil, ErrOverloaded
	}
	s := newSubscriber(e, p, roomID, o)
	it := replog.Item{Kind: replog.ItemJoin, Room: roomID, Session: s.Session, Client: o.Client, Grant: s.grant, MayCreateRoom: true}
	p.mu.Lock()
	defer p.mu.Unlock()
	if e.closed.Load() || e.leaving.Load() && !engine.IsBackend(s.Session) {
		return nil, ErrLeft
	}
	if e.refusing.Load() && !engine.IsHidden(s.Session) {
		return nil, driver.ErrDrained
	}
	r := p.rooms[roomID]
	if r == nil {
		r = &localRoom{byID: map[string]*subscriber{}}
		if p.rooms == nil {
			p.rooms = map[string]*localRoom{}
		}
		p.rooms[roomID] = r
		p.roomCount.Add(1)
	}
	if r.subscribers = append(r.subscribers, s); len(r.subscribers) == minCrowdedSockets {
		e.startFanoutLocked(p)
	}
	s.cursors = &r.cursors
	r.byID[s.Session] = s
	e.countSession(s, 1)
	e.send(p, s, it)
	return s, nil
}

// enterLocked signals to Connect that the session is in its room. The partition must be locked.
func (s *subscriber) enterLocked() {
	if !s.joined {
		s.joined = true
		s.entered <- nil
	}
}

// endLocked closes the socket or, if the session has not joined yet, makes Connect return the
// reason. The partition must be locked.
func (s *subscriber) endLocked(c wire.Close) {
	switch {
	case s.joined:
		s.Socket.Close(c)
	case !s.left.Load():
		s.entered <- refusal(s.Room, c)
	}
}

// abortJoin removes the session, unless its join has been accepted or refused meanwhile.
func (s *subscriber) abortJoin(why error) error {
	s.partition.mu.Lock()
	defer s.partition.mu.Unlock()
	select {
	case err := <-s.entered:
		return err
	default:
	}
	s.edge.removeLocked(s, engine.CauseClosed)
	return fmt.Errorf("join room %q: %w", s.Room, why)
}

// refusal returns the error for a session that was not admitted to its room.
func refusal(roomID string, c wire.Close) error {
	switch {
	case c.Code == wire.CodePolicy:
		return fmt.Errorf("join room %q: %w", roomID, engine.Barred(c))
	case c == wire.CloseRoomFull:
		return fmt.Errorf("join room %q: %w", roomID, room.ErrFull)
	case c == wire.CloseNoMemory:
		return fmt.Errorf("join room %q: %w", roomID, room.ErrNoMemory)
	case c.Code == wire.CodeInternal:
		return fmt.Errorf("load room %q: %s", roomID, c.Reason)
	}
	return &notJoinedError{c}
}

// notJoinedError means that the session was closed before it joined its room. The client may reconnect
// at once. If the node is shutting down, the error matches [room.ErrClosed].
type notJoinedError struct{ close wire.Close }

func (e *notJoinedError) Error() string {
	return "the session was closed before it joined its room: " + e.close.Reason
}
func (e *notJoinedError) Is(target error) bool {
	return target == room.ErrClosed && e.close.Code == wire.CloseRestart.Code
}
func (e *notJoinedError) CloseSocket() wire.Close { return e.close }
