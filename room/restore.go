package room

import (
	"context"

	"github.com/weftsync/weft/internal/engine/meta"
	"github.com/weftsync/weft/internal/engine/request"
)

// Restore says what to put a room back to.
type Restore struct {
	Document *Snapshot
	// Keys limits the restore to these components, or whole entities by their ids; nil means all.
	Keys []string
	// OnlyDeleted brings back the components that the room lacks, and touches nothing else.
	OnlyDeleted bool
	// DryRun only counts what would change.
	DryRun bool
	// Client, If, Key and Body are as in [Write].
	Client    string
	If        *int64
	Key, Body string
}

// Restore implements [Host].
func (m *Manager) Restore(ctx context.Context, id string, r Restore) (Restored, error) {
	return m.Driver().Restore(ctx, id, request.Restore(r))
}

// Restored is the outcome of a restore. Its fields are:
//
//	Timestamp                 int64          // of the document afterwards
//	Created, Changed, Deleted int            // numbers of components
//	Entities                  history.Counts // numbers of shapes
//	Revived                   bool           // the room had been deleted
//	From                      int64          // the timestamp of the moment that was restored from the history
//	FromTime                  time.Time      // of the change that had led to that moment
type Restored = meta.Restored
