package room

import (
	"context"
	"time"

	"github.com/weftsync/weft/internal/engine"
)

// Change is one step of a document's history. Its fields are:
//
//	Before, Timestamp int64      // of the document before and after
//	Time              int64      // a [Clock] value
//	Kind              ChangeKind
//	Client, Subject   string
//	Patches           []byte     // as they were applied; nil if the change cannot be replayed
type Change = engine.Change

// ChangeKind says what made a change: "edit", "resent", "restore", "import", "delete" or "erase".
type ChangeKind = engine.ChangeKind

// Eraser is a [Host] that can remove a room's content for good. A [Manager] and a cluster node are Erasers.
type Eraser interface {
	// Erase deletes a room as [Guarder.DeleteGuarded] does, even one that is already deleted, and returns
	// once its content and history are gone from everything that the host stores. No late write and no
	// returning client brings them back. After an error, call it again.
	Erase(ctx context.Context, room string, closedFor time.Duration, g Guard) error
}

// Archiver is a [Host] that may write its rooms to an archive. A [Manager] and a cluster node are Archivers.
type Archiver interface {
	// ArchiveStatus describes this node's share of the work. It does no I/O. ok is false without an archive.
	ArchiveStatus() (s ArchiveStatus, ok bool)
}

// ArchiveStatus says how far a node's rooms are archived.
type ArchiveStatus struct {
	Lag     time.Duration // age of the oldest change that is not archived
	Pending int           // rooms with such changes
	Copying int           // rooms that have yet to be compared with the archive, as after switching it on
	Err     error         // why the last attempt failed; nil if it did not
	// Counts since the process started. Cooled and Fetched are rooms that left Redis and came back.
	Writes, Failures, Cooled, Fetched int64
}
