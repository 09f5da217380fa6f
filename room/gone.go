package room

import (
	"context"
	"errors"
	"time"

	"github.com/weftsync/weft/internal/driver"
	"github.com/weftsync/weft/internal/flow"
)

// ErrGone is wrapped by an error of [Storage] that means "the application has removed this room". After such a Save, the
// room's sockets close as for a deleted room, and its content is dropped from memory, the write-ahead log and Redis. Its
// files stay until [Host.Erase]. From Load, it means the same as no snapshot.
var ErrGone = driver.ErrGone

// goneRefusalPeriod is how long a room that is gone refuses joins, so that the published client backs off.
const goneRefusalPeriod = 5 * time.Second

// goneRoom is a room for which the storage has returned ErrGone. It is erased, and is never saved or changed again: the
// application may bring its document back, and that must be loaded afresh.
type goneRoom struct {
	until  time.Time     // it refuses joins
	purged chan struct{} // closed once the write-ahead log has nothing of it
}

// foundGone ends a save for which the storage has returned ErrGone. There is nothing left to save. It returns err, unless
// the room was deleted anyway.
func (s *saver) foundGone(p Progress, at revision, err error) error {
	r := s.room
	s.succeeded(p, at, 0)
	if p.Snapshot.Deleted() {
		return nil
	}
	r.config.Logger.Info("the room is gone from its storage; its sockets are closed, and its content is dropped", "room", r.id)
	r.mu.Lock()
	defer r.unlock()
	if r.doRequestLocked(driver.EraseGone()) == nil { // the manager is closing; see flushUnlessGone
		return err
	}
	gone := &goneRoom{until: time.Now().Add(goneRefusalPeriod), purged: make(chan struct{})}
	r.gone.Store(gone)
	r.manager.tasks.Go(func() {
		defer close(gone.purged)
		r.touch()
		if r.Flush(r.manager.ctx) == nil { // only the log learns of it
			r.purgeFromLog(r.manager.ctx)
		}
	})
	return err
}

func (r *Room) purgeFromLog(ctx context.Context) {
	if err := r.manager.wal.purge(ctx, r.id); err != nil && ctx.Err() == nil {
		r.config.Logger.Warn("the write-ahead log may still have content of a room that is gone", "room", r.id, "error", err)
	}
}

// dropIfGone removes a room that is gone from memory, so that the next load asks the storage. For a join it does that
// only after goneRefusalPeriod.
func (m *Manager) dropIfGone(ctx context.Context, id string, joins bool) error {
	r, ok := m.Existing(id)
	if !ok {
		return nil
	}
	gone := r.gone.Load()
	if gone == nil || joins && time.Now().Before(gone.until) {
		return nil
	}
	if !flow.Until(ctx, gone.purged) {
		return ctx.Err()
	}
	m.evict(r)
	return nil
}

// flushUnlessGone is [Room.Flush] for a stop, to which a room that is gone is no failure.
func (r *Room) flushUnlessGone(ctx context.Context) error {
	err := r.Flush(ctx)
	if !errors.Is(err, ErrGone) {
		return err
	}
	r.purgeFromLog(ctx)
	return nil
}
