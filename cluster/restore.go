package cluster

import (
	"context"

	"github.com/weftsync/weft/internal/engine"
	"github.com/weftsync/weft/room"
)

// Restore implements [room.Restorer]. After [ErrNoAnswer], the restore may have been applied or may be
// applied later. One with a key is retried.
func (n *Node) Restore(ctx context.Context, id string, r room.Restore) (room.Restored, error) {
	q, err := engine.NewRestore(engine.Restore(r))
	if err != nil {
		return room.Restored{}, err
	}
	a, err := n.request(ctx, id, q)
	if err != nil {
		return room.Restored{}, err
	}
	return a.Outcome()
}
