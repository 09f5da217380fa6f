package room

import (
	"context"
	"errors"
	"time"

	"github.com/weftsync/weft/internal/driver"
	"github.com/weftsync/weft/internal/engine"
	"github.com/weftsync/weft/room/protocol"
)

// Bounds on the changes that wait for an [Archive], in bytes: of one room, and of all. A room that
// exceeds one drops its changes, which leaves a gap in its history. Its document is saved as usual.
const (
	maxRoomChanges = 8 << 20
	maxAllChanges  = 128 << 20
)

// changeWeight estimates the memory that a change takes.
func changeWeight(c *Change) int64 {
	return int64(128 + len(c.Client) + len(c.Subject) + len(c.Flips) + len(c.Patches))
}

// keepChanges keeps the changes of the last event for the next save. The caller holds the room's lock.
func (s *saver) keepChanges() {
	all := &s.room.manager.stats.changeBytes
	for _, c := range s.room.state.Changes() {
		weight := changeWeight(&c)
		full := s.changeBytes+weight > maxRoomChanges || all.Load()+weight > maxAllChanges
		if full || c.Kind == engine.ChangeErase {
			s.dropChanges(c.Timestamp)
		}
		if !full || c.Patches == nil {
			s.changes, s.changeBytes = append(s.changes, c), s.changeBytes+weight
			all.Add(weight)
		}
	}
}

// dropChanges forgets the changes up to a timestamp. The caller holds the room's lock.
func (s *saver) dropChanges(upto int64) {
	var weight int64
	for len(s.changes) > 0 && s.changes[0].Timestamp <= upto {
		weight, s.changes = weight+changeWeight(&s.changes[0]), s.changes[1:]
	}
	s.changes = append([]Change(nil), s.changes...) // a running save may read the old list
	s.changeBytes -= weight
	s.room.manager.stats.changeBytes.Add(-weight)
}

// archive saves a room to an archive. If that has changes which the room lacks, the room takes them
// first. It returns the version that it saved. The caller holds s.busy.
func (s *saver) archive(ctx context.Context, to Archive) (engine.Version, error) {
	r := s.room
	for range 2 {
		r.mu.Lock()
		p, version := Progress{Snapshot: r.state.Document().Snapshot(), Changes: s.changes, Recovered: s.recovered}, r.state.Version()
		r.mu.Unlock()
		ahead, err := to.SaveProgress(ctx, r.id, p)
		if ahead == nil {
			if check := to.DueCheck(); check != nil {
				m := r.manager
				m.tasks.Go(func() { driver.Check(m.ctx, check, m.config.Budget, m.config.Limits.MaxDocumentBytes) })
			}
			return version, err
		}
		if err := r.recover(ahead); err != nil {
			return version, err
		}
		s.recovered = ahead.Timestamp()
	}
	return engine.Version{}, errors.New("someone else keeps writing the room to the archive")
}

// recover gives the room the changes of a later state of itself, even if it is closed.
func (r *Room) recover(later *Snapshot) error {
	q, err := engine.NewRecover(later)
	if err != nil {
		return err
	}
	r.mu.Lock()
	r.answer = &engine.Answer{Refused: engine.RoomFailed} // unless the room answers
	r.applyLocked(&engine.Event{Kind: engine.Asked, Request: q, Now: Clock(time.Now())})
	err = r.answer.Err()
	r.mu.Unlock()
	r.manager.tasks.Go(func() { r.callbacks.Run(r.config.Logger) }) // a callback may wait for this save
	return err
}

// notFetched is the error for a room that its archive did not supply.
type notFetched struct{ error }

func (e notFetched) Unwrap() error { return e.error }

// CloseSocket returns the close that a socket handler sends to the client.
func (notFetched) CloseSocket() protocol.Close {
	return protocol.Close{Code: protocol.CodeTryLater, Reason: "room cannot be loaded now; come back later"}
}
