package driver

import (
	"context"
	"errors"

	"github.com/weftsync/weft/internal/storage/osfile"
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

// Unlister is a room.Lister that can tell what its list leaves out.
type Unlister interface {
	// Unlisted names stored data that looks like a room but is not listed, such as a link.
	Unlisted(ctx context.Context) ([]string, error)
}
