package driver

import (
	"context"
	"errors"

	"github.com/weftsync/weft/internal/osfile"
)

// ErrStorageFull is wrapped by the error of a write that a database or a bucket has refused for lack of space.
var ErrStorageFull = errors.New("the storage is full")

// IsStorageFull reports whether a write has failed for lack of space, in any kind of storage.
func IsStorageFull(err error) bool { return errors.Is(err, ErrStorageFull) || osfile.IsDiskFull(err) }

// ArchiveFaults is what a node has noticed of its archive's store. A nil field means no such fault.
type ArchiveFaults struct {
	Unreadable error // why nothing can be read, so that no room can be loaded
	Load       error // why a room could not be loaded lately
	Full       error // why the store takes no more data
}

// Purger is a room.Storage that may have earlier copies of a room.
type Purger interface {
	// Purge removes them. It is called once an erased room has been saved.
	Purge(ctx context.Context, room string) error
}

// Unlister is a room.Lister that can tell what its list leaves out.
type Unlister interface {
	// Unlisted names stored data that looks like a room but is not listed, such as a link.
	Unlisted(ctx context.Context) ([]string, error)
}

// Spacious is a room.Storage that can report whether it has space for the given bytes beyond what
// clients may still need. If it does not, all but small backend writes fail with room.ErrNoSpace.
type Spacious interface {
	HasSpace(bytes int64) bool
}
