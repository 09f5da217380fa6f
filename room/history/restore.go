package history

import (
	"context"
	"errors"

	"github.com/weftsync/weft/internal/engine"
)

// Restore says which moment to put a room back to.
type Restore struct {
	At Moment
	// Keys limits the restore to these components; nil means all.
	Keys []string
	// OnlyDeleted brings back what has been deleted since, and touches nothing else.
	OnlyDeleted bool
	// DryRun only counts what would change.
	DryRun bool
	// Client, If, Key and Body are as in room.Write.
	Client    string
	If        *int64
	Key, Body string
}

// Restored is the outcome of a restore. It is room.Restored.
type Restored = engine.Restored

// Restore puts a room back to a moment, as one new edit. That also brings back a deleted room. It may
// return the errors of room.Restorer.
func (h *History) Restore(ctx context.Context, room string, r Restore) (Restored, error) {
	return Restored{}, errors.ErrUnsupported
}
