package room

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/weftsync/weft/internal/driver"
	"github.com/weftsync/weft/internal/engine/document"
	"github.com/weftsync/weft/internal/engine/request"
	"github.com/weftsync/weft/internal/writebehind"
	"github.com/weftsync/weft/room/history"
)

// Change is one step of a document's history. Its fields are:
//
//	Before, Timestamp int64      // of the document before and after
//	Time              int64      // in 10 µs since 1970
//	Kind              ChangeKind // "edit", "resent", "restore", "revert", "import", "delete" or "erase"
//	Client, Subject   string
//	User              string     // the subject for which a backend has acted, if it named one
//	Patches           []byte     // as they were applied; nil if the change cannot be replayed
//	Flips             []byte     // which of their entries created or deleted a component
//	State             *Snapshot  // the document after a change that cannot be replayed, or nil
//
// Its methods are:
//
//	// Touched says what the change did to each component, by its key as a JSON string:
//	// the sum of 1 for created, 2 for changed and 4 for deleted.
//	Touched() (map[string]meta.Touch, error)
//	// By reports whether the change's Subject or User is the given one.
//	By(subject string) bool
//	// Replaced counts the components that a change without patches has created and deleted.
//	Replaced() (created, deleted int)
type Change = document.Change

// ArchiveStatus says how far a node's rooms are archived.
type ArchiveStatus struct {
	Lag     time.Duration // age of the oldest change that is not archived
	Pending int           // rooms with such changes
	Copying int           // rooms that have yet to be compared with the archive, as after switching it on
	Err     error         // why the last attempt failed; nil if it did not
	// Counts since the process started. Cooled and Fetched are rooms that left Redis and came back.
	Writes, Failures, Cooled, Fetched int64
	// Checks counts the new snapshots that were compared with the one before plus the changes between
	// them, and Mismatches those that differed.
	Checks, Mismatches int64
	// Rollbacks is how often this process has found that the archive went back in time.
	Rollbacks int64
	// WentBack is when any node last found that, or zero if none ever did. It is recorded in the
	// archive, so it outlasts a restart.
	WentBack time.Time
}

// Archive is a [Storage] that also keeps the changes of its rooms. Package archive has one.
type Archive interface {
	Storage
	Lister
	// LoadAfforded is Load. Before it reads a document it calls afford, whose error ends the call.
	LoadAfforded(ctx context.Context, room string, afford func(bytes int) error) (*Snapshot, error)
	// SaveProgress is Save with the changes that led to the snapshot. If the archive has changes that the
	// snapshot lacks, it saves nothing and returns what it has.
	SaveProgress(ctx context.Context, room string, p Progress) (ahead *Snapshot, err error)
	// Describe describes those of the given rooms that exist or were deleted, without reading their documents.
	Describe(ctx context.Context, rooms []string) (map[string]Info, error)
	// Record returns what it keeps of the rooms' history.
	Record() history.Record
	// DueCheck returns the check of a room's history that a save has made due, or nil. The caller must
	// run it. It calls afford with the size of each of two documents, and an error ends it.
	DueCheck() func(ctx context.Context, afford func(bytes int) error)
	// Checks returns [ArchiveStatus.Checks] and [ArchiveStatus.Mismatches].
	Checks() (checks, mismatches int64)
}

// Progress is what has become of a room since it was last saved.
type Progress struct {
	Snapshot *Snapshot
	Changes  []Change // in order; the earliest may be missing
	// Recovered is the timestamp of the last snapshot that was ahead, whose changes Snapshot includes.
	Recovered int64
	// Leaving means that Snapshot was saved before, and is about to leave memory. The archive makes sure
	// that it can return it, and saves it again if it cannot.
	Leaving bool
}

// Erase implements [Host]. It saves the erased room, and then removes earlier copies from the storage and from
// the write-ahead log.
func (m *Manager) Erase(ctx context.Context, id string, closedFor time.Duration, g Guard) error {
	_, err := m.Driver().Erase(ctx, id, closedFor, request.Guard(g))
	if errors.Is(err, ErrNoRoom) { // the log may have kept changes aside for a room that the storage lacks
		if err := m.wal.purge(ctx, id); err != nil {
			return fmt.Errorf("the room does not exist, but the write-ahead log may still have its content: %w", err)
		}
	}
	if err != nil {
		return err
	}
	r, err := m.room(ctx, id, toModerate) // it may have a storage of its own
	if err == nil {
		err = r.commit(ctx)
	}
	if err == nil {
		if storage, ok := r.config.Storage.(driver.Purger); ok {
			err = storage.Purge(ctx, id)
		}
		err = errors.Join(err, m.wal.purge(ctx, id))
	}
	if err != nil {
		return fmt.Errorf("the room is deleted, but its storage may still have its content: %w", err)
	}
	return nil
}

// ArchiveStatus implements [Host], for a manager whose storage is an [Archive].
func (m *Manager) ArchiveStatus() (s ArchiveStatus, ok bool) {
	archive, ok := m.config.Storage.(Archive)
	if !ok {
		return s, false
	}
	s.Checks, s.Mismatches = archive.Checks()
	if a, ok := archive.(rollbacks); ok {
		r := a.Rollbacks(writebehind.Notify{})
		s.Rollbacks, s.WentBack = r.Count, r.Last
	}
	s.Writes, s.Failures = m.stats.saves.Load(), m.stats.saveFailures.Load()+m.stats.loadFailures.Load()
	for _, r := range m.live() {
		if at := r.saver.oldest.Load(); at != nil {
			s.Lag, s.Pending = max(s.Lag, time.Since(*at)), s.Pending+1
		}
		if u := r.saver.failure.Load(); u != nil {
			s.Err = u.Err
		}
	}
	return s, true
}
