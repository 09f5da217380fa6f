package room

import (
	"context"
	"time"

	"github.com/weftsync/weft/internal/driver"
	"github.com/weftsync/weft/internal/engine"
	"github.com/weftsync/weft/internal/engine/meta"
	"github.com/weftsync/weft/internal/engine/request"
	"github.com/weftsync/weft/internal/wire"
	"github.com/weftsync/weft/room/protocol"
)

// archive passes a room's progress to an archive, and starts the check that this may have made due.
func (m *Manager) archive(ctx context.Context, to Archive, id string, p Progress) (ahead *Snapshot, err error) {
	ahead, err = to.SaveProgress(ctx, id, p)
	if check := to.DueCheck(); check != nil {
		m.tasks.Go(func() { driver.Check(m.ctx, check, m.config.env.Memory, m.config.Limits.MaxDocumentBytes) })
	}
	return ahead, err
}

// markAllChanged marks every room in memory as changed, so that it is saved again.
func (m *Manager) markAllChanged() {
	m.wal.onRollback()
	for _, r := range m.live() {
		r.mu.Lock()
		if !r.closed || m.ctx.Err() == nil && !r.mayLeaveLocked() { // a stop saves its closed rooms once more
			r.saver.changed(nil)
		}
		r.mu.Unlock()
	}
}

// recover gives the room the changes of a later state of itself, even if it is closed.
func (r *Room) recover(later *Snapshot) error {
	q, err := request.NewRecover(later)
	if err != nil {
		return err
	}
	r.mu.Lock()
	r.answer = &request.Answer{Refused: request.RoomFailed} // unless the room answers
	r.applyLocked(&engine.Event{Kind: engine.Asked, Request: q, Now: meta.Clock(time.Now())})
	if err = r.answer.Err(); err == nil {
		r.saver.behind.Ahead(later.Timestamp())
	}
	r.mu.Unlock()
	r.callbacks.start(r)
	return err
}

// fetchError is the error for a room that its archive did not supply.
type fetchError struct{ error }

func (e fetchError) Unwrap() error { return e.error }

// CloseSocket returns the close that a socket handler sends to the client.
func (fetchError) CloseSocket() protocol.Close {
	return protocol.Close{Code: wire.CodeTryLater, Reason: "room cannot be loaded now; come back later"}
}
