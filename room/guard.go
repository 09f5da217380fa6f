package room

import (
	"context"
	"time"

	"github.com/weftsync/weft/internal/engine/request"
)

// Guarder is a [Host] that can create and delete a room on a condition, and only once however often
// it is asked. A [Manager] and a cluster node are Guarders.
//
// Besides the errors of [Host.Create] and [Host.Delete], its methods may return [ErrChanged],
// [ErrKeyReused] and [ErrManyKeys].
type Guarder interface {
	// CreateGuarded is [Host.Create] with a guard. A repeat returns the first result.
	CreateGuarded(ctx context.Context, room string, s *Snapshot, g Guard) (Info, error)
	// DeleteGuarded is [Host.Delete] with a guard.
	DeleteGuarded(ctx context.Context, room string, closedFor time.Duration, g Guard) error
}

// Guard is checked in the same step of a room's order as the request that it guards. Its fields are
// as in [Write]. A room remembers its keys when it is deleted and created again.
type Guard struct {
	If        *int64
	Key, Body string
}

// CreateGuarded implements [Guarder].
func (m *Manager) CreateGuarded(ctx context.Context, id string, s *Snapshot, g Guard) (Info, error) {
	return m.host().CreateGuarded(ctx, id, s, request.Guard(g))
}

// DeleteGuarded implements [Guarder].
func (m *Manager) DeleteGuarded(ctx context.Context, id string, closedFor time.Duration, g Guard) error {
	return m.host().DeleteGuarded(ctx, id, closedFor, request.Guard(g))
}
