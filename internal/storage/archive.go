package storage

import (
	"context"

	"github.com/weftsync/weft/internal/engine/document"
	"github.com/weftsync/weft/internal/engine/meta"
	"github.com/weftsync/weft/room/history"
)

// Archive is a [Storage] that also keeps the changes of its rooms.
type Archive interface {
	Storage
	lister
	// LoadAfforded is Load. Before it reads a document it calls afford, whose error ends the call.
	LoadAfforded(ctx context.Context, room string, afford func(bytes int) error) (*document.Snapshot, error)
	// SaveProgress is Save with the changes that led to the snapshot. If the archive has changes that the
	// snapshot lacks, it saves nothing and returns what it has.
	SaveProgress(ctx context.Context, room string, p Progress) (ahead *document.Snapshot, err error)
	// Describe describes those of the given rooms that exist or were deleted, without reading their documents.
	Describe(ctx context.Context, rooms []string) (map[string]meta.Info, error)
	// Record returns what it keeps of the rooms' history.
	Record() history.Record
	// DueCheck returns the check of a room's history that a save has made due, or nil. The caller must
	// run it. It calls afford with the size of each of two documents, and an error ends it.
	DueCheck() func(ctx context.Context, afford func(bytes int) error)
	// Checks returns the counts for room.ArchiveStatus.
	Checks() (checks, mismatches int64)
}

// Progress is what has become of a room since it was last saved.
type Progress struct {
	Snapshot *document.Snapshot
	Changes  []document.Change // in order; the earliest may be missing
	// Recovered is the timestamp of the last snapshot that was ahead, whose changes Snapshot includes.
	Recovered int64
	// Leaving means that Snapshot was saved before, and is about to leave memory. The archive makes sure
	// that it can return it, and saves it again if it cannot.
	Leaving bool
}
