package room

import (
	"cmp"
	"context"
	"encoding/json"
	"time"

	"github.com/weftsync/weft/internal/driver"
	"github.com/weftsync/weft/internal/engine"
	"github.com/weftsync/weft/internal/engine/meta"
	"github.com/weftsync/weft/internal/engine/request"
	"github.com/weftsync/weft/room/protocol"
)

var _ Host = (*Manager)(nil)

// Driver implements [Host].
func (m *Manager) Driver() driver.Host {
	c := &m.config
	return driver.Host{
		Env: c.env, Ask: m.doRequest, Reserve: reserveWork, Resident: m.resident, Limits: c.Limits.Limits, Rules: c.Rules,
		Salvage: c.storage.Salvage, HasSpace: c.storage.HasSpace, Files: cmp.Or(c.env.SeparateFiles, c.storage.Files), Archive: m.Flush,
		EvictIdle: func() { m.expediteEvictions() }, SaveSoon: m.expediteSaves, Node: single{m}, Single: single{m}, Unfit: m.wal.configErr,
	}
}

// doRequest sends a request to a room, loading the room if necessary. If the request may change the
// room, ask returns only once the change is durable.
func (m *Manager) doRequest(ctx context.Context, id string, r *request.Request) (*request.Answer, error) {
	if r.TakesSpace() && !m.config.storage.HasSpace(int64(len(r.Text))) {
		return nil, ErrNoSpace
	}
	why := toOpen
	if r.Kind.Unguarded() == request.AskDelete {
		why = toDelete
	} else if request.Moderates(r) {
		why = toModerate
	}
	for {
		if err := m.dropIfGone(ctx, id, false); err != nil {
			return nil, &NotAsked{err}
		}
		room, err := m.room(ctx, id, why)
		switch {
		case err != nil, r.Kind.Reads():
		case why != toOpen:
			err = room.log.AdmitRemoval(ctx)
		default:
			err = room.log.Admit(ctx)
		}
		if err != nil {
			return nil, &NotAsked{err}
		}
		release, err := room.awaitMemoryToDelete(ctx, r)
		if err != nil {
			return nil, &NotAsked{err}
		}
		a := room.doRequest(r)
		if release(); a != nil {
			a.Info.ID = id
			if err := room.awaitDurable(ctx, r, a); err != nil {
				return nil, err
			}
			return a, a.Err()
		}
		// The room was evicted in the meantime. The next call reloads it or finds the manager
		// closed.
	}
}

// doRequest returns nil if the room is closed or gone.
func (r *Room) doRequest(q *request.Request) *request.Answer {
	r.callbacks.Wait(r.manager.ctx.Done())
	r.mu.Lock()
	defer r.unlock()
	return r.doRequestLocked(q)
}

func (r *Room) doRequestLocked(q *request.Request) *request.Answer {
	if r.closed || r.gone.Load() != nil {
		return nil
	}
	r.answer, r.used = nil, true
	r.applyLocked(&engine.Event{Kind: engine.Asked, Request: q, Now: meta.Clock(time.Now())})
	if r.answer == nil { // the engine panicked
		return &request.Answer{Refused: request.RoomFailed}
	}
	a := r.answer
	if q.Kind.Adds() {
		r.answer = nil
		engine.DropResults(r.state)
	}
	return a
}

// Info implements [Host].
func (m *Manager) Info(ctx context.Context, id string) (Info, error) {
	a, err := m.doRequest(ctx, id, &request.Request{Kind: request.AskInfo})
	if err != nil {
		return Info{}, err
	}
	return a.Info, nil
}

// Document implements [Host].
func (m *Manager) Document(ctx context.Context, id string, keys ...string) (*Snapshot, error) {
	return m.Driver().Document(ctx, id, keys)
}

// Write implements [Host]. Like Create, Delete and Ban, it returns once the change is durable, and
// may return [ErrNotSaved].
func (m *Manager) Write(ctx context.Context, id string, w Write) (timestamp int64, err error) {
	return m.Driver().Write(ctx, id, request.Write(w))
}

// Sessions implements [Host]. Sessions are listed in the order they joined.
func (m *Manager) Sessions(_ context.Context, id string) ([]SessionInfo, error) {
	r, ok := m.Existing(id)
	if !ok {
		return nil, nil
	}
	return r.Sessions(), nil
}

// SetPermission implements [Host].
func (m *Manager) SetPermission(_ context.Context, id, session string, p Permission) error {
	return m.session(id, session, func(r *Room) error { return r.SetPermission(session, p) })
}

// SetRole implements [Host].
func (m *Manager) SetRole(_ context.Context, id, session, role string) error {
	return m.session(id, session, func(r *Room) error { return r.regrant(session, driver.RoleChange(role)) })
}

// SetMetadata implements [Host].
func (m *Manager) SetMetadata(_ context.Context, id, session string, metadata json.RawMessage) error {
	return m.session(id, session, func(r *Room) error { return r.SetMetadata(session, metadata) })
}

// Disconnect implements [Host].
func (m *Manager) Disconnect(_ context.Context, id, session string, c protocol.Close) error {
	return m.session(id, session, func(r *Room) error { return r.Disconnect(session, c) })
}

func (m *Manager) session(id, session string, do func(*Room) error) error {
	r, ok := m.Existing(id)
	if !ok {
		return driver.NoSession(session)
	}
	return do(r)
}

// Flush saves a room now if it has changed. If it returns nil, every change
// acknowledged before the call is saved.
func (m *Manager) Flush(ctx context.Context, id string) error {
	if err := m.wal.open(ctx); err != nil {
		return err
	}
	if m.wal.log.Load().IsPending(id) {
		if _, err := m.Room(ctx, id); err != nil {
			return err
		}
	}
	r, ok := m.Existing(id)
	if !ok {
		return nil
	}
	return r.Flush(ctx)
}
