package room

import "context"

// ChangeStorage is a [Storage] that can save a change without the rest of the room.
//
// Deprecated: Implement only [Storage]. Rooms always call Save, which can use [Snapshot.Pages] to
// write only what has changed.
type ChangeStorage interface {
	Storage
	// SaveChanges saves a snapshot of which the storage has everything up to the timestamp after.
	SaveChanges(ctx context.Context, room string, s *Snapshot, after int64) error
}
