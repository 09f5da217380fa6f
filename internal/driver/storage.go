package driver

import "context"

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
