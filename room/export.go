package room

import (
	"context"

	"github.com/weftsync/weft/internal/driver"
)

// Exporter is a [Host] that can give a backup everything it stores. A [Manager] and a cluster node
// implement it.
type Exporter interface {
	// ExportIDs lists, like [Host.List], the id of every room for which something may be stored,
	// including rooms that were deleted or cannot be read.
	ExportIDs(ctx context.Context, o ListOptions) (ids []string, more bool, err error)
	// Export reads a room's document together with its bans and, if the room was deleted, its
	// tombstones and deletion: see [Snapshot.Bans] and [Snapshot.ClosedUntil]. It returns [ErrNoRoom]
	// if none of these exists.
	Export(ctx context.Context, room string) (*Snapshot, error)
}

// Unlister is a [Lister], or a [Host] that uses one, which can tell what its list leaves out.
type Unlister interface {
	// Unlisted names stored data that looks like a room but is not listed, such as a link.
	Unlisted(ctx context.Context) ([]string, error)
}

var _ Exporter = (*Manager)(nil)

// ExportIDs implements [Exporter].
func (m *Manager) ExportIDs(ctx context.Context, o ListOptions) (ids []string, more bool, err error) {
	limit := driver.PageSize(o.Limit)
	ids, _, more, err = m.candidates(ctx, o.Prefix, o.After, limit+1)
	return ids[:min(len(ids), limit)], more, err
}

// Unlisted implements [Unlister].
func (m *Manager) Unlisted(ctx context.Context) ([]string, error) {
	if storage, ok := m.config.Storage.(Unlister); ok {
		return storage.Unlisted(ctx)
	}
	return nil, nil
}

// Export implements [Exporter].
func (m *Manager) Export(ctx context.Context, id string) (*Snapshot, error) {
	return m.host().Export(ctx, id)
}
