package room

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/weftsync/weft/internal/engine/document"
	"github.com/weftsync/weft/internal/engine/request"
	"github.com/weftsync/weft/internal/storage"
	"github.com/weftsync/weft/internal/storage/writebehind"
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
type Archive = storage.Archive

// Progress is what has become of a room since it was last saved to an [Archive].
type Progress = storage.Progress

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
		err = errors.Join(r.config.storage.Purge(ctx, id), m.wal.purge(ctx, id))
	}
	if err != nil {
		return fmt.Errorf("the room is deleted, but its storage may still have its content: %w", err)
	}
	return nil
}

// ArchiveStatus implements [Host], for a manager whose storage is an [Archive].
func (m *Manager) ArchiveStatus() (s ArchiveStatus, ok bool) {
	archive := m.config.storage.Archive
	if archive == nil {
		return s, false
	}
	s.Checks, s.Mismatches = archive.Checks()
	rollbacks := m.config.storage.Rollbacks(writebehind.Notify{})
	s.Rollbacks, s.WentBack = rollbacks.Count, rollbacks.Last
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
