package cluster

import (
	"context"
	"errors"
	"time"

	"github.com/weftsync/weft/room"
)

// ArchiveStatus implements [room.Archiver].
func (n *Node) ArchiveStatus() (room.ArchiveStatus, bool) { return room.ArchiveStatus{}, false }

// Erase implements [room.Eraser].
func (n *Node) Erase(context.Context, string, time.Duration, room.Guard) error {
	return errors.ErrUnsupported
}

// Warm brings a page of the archive's rooms back to Redis, and stops rooms from going cold on all nodes.
// Call it with after = "", and then with each next, until that is empty. Nodes without the archive, and
// those of earlier releases, can then join.
func (n *Node) Warm(ctx context.Context, after string) (rooms int, next string, err error) {
	return 0, "", errors.ErrUnsupported
}

// Cool lets rooms go cold again after [Node.Warm].
func (n *Node) Cool(ctx context.Context) error { return errors.ErrUnsupported }
