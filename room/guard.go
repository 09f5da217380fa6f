package room

import (
	"context"
	"time"

	"github.com/weftsync/weft/internal/engine/request"
)

// Guard is checked in the same step of a room's order as the request that it guards. Its fields are
// as in [Write]. A room remembers its keys when it is deleted and created again.
type Guard struct {
	If        *int64
	Key, Body string
}

// CreateGuarded implements [Host].
func (m *Manager) CreateGuarded(ctx context.Context, id string, s *Snapshot, g Guard) (Info, error) {
	return m.Driver().CreateGuarded(ctx, id, s, request.Guard(g))
}

// DeleteGuarded implements [Host].
func (m *Manager) DeleteGuarded(ctx context.Context, id string, closedFor time.Duration, g Guard) error {
	return m.Driver().DeleteGuarded(ctx, id, closedFor, request.Guard(g))
}
