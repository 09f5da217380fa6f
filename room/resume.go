package room

import (
	"time"

	"github.com/weftsync/weft/internal/engine"
	"github.com/weftsync/weft/internal/engine/meta"
	"github.com/weftsync/weft/internal/filestore"
	"github.com/weftsync/weft/internal/wal"
	"github.com/weftsync/weft/internal/wire"
)

// A room that may have lost changes resumes its timestamps from the clock, so that it issues none twice. A page that has
// seen a skipped timestamp resends what it has.

// storageKind says what a storage knows about the changes that it has lost.
type storageKind int

const (
	// appStorage returns what was last saved, and nothing distinguishes a crash from a clean stop.
	appStorage storageKind = iota
	// durableStorage is an archive's writer or a data folder. It marks the stored rooms that may be outdated. But a room that
	// it lacks may have been lost with its disk, or be younger than a backup.
	durableStorage
	// noStorage is the memory store, or none. Its rooms end with the process.
	noStorage
)

// kindOf recognizes Weft's own storages: only they have a place for files.
func kindOf(s Storage) storageKind {
	_, isArchiveWriter := s.(Archive)
	files := filestore.Of(s)
	switch {
	case s == nil:
		return noStorage
	case isArchiveWriter:
		return durableStorage
	case files == nil:
		return appStorage
	case files.InArchive(): // an archive that is used without its writer marks nothing
		return appStorage
	case wal.StorageInfoOf(s).Files: // a data folder
		return durableStorage
	default:
		return noStorage
	}
}

// needsResume reports whether a room that has been loaded at a timestamp may have lost changes that its storage does not
// know of.
func needsResume(s Storage, timestamp int64) bool {
	switch kindOf(s) {
	case appStorage:
		return true
	case durableStorage:
		return timestamp == 0 // the storage lacks the room
	default:
		return false
	}
}

// resumeLocked skips the timestamps that may have been issued, before the first event that depends on that: a page's
// reconnect, which is its first message, or a backend's change. A session that edits without a reconnect has no earlier
// timestamp, so a room that has only such sessions skips nothing.
func (r *Room) resumeLocked(e *engine.Event) {
	reconnects := e.Kind == engine.Received && e.Message.Kind == wire.Reconnect
	writes := e.Kind == engine.Asked && !e.Request.Kind.Reads()
	if !reconnects && !writes {
		return
	}
	r.mustResume = false
	d := engine.DocumentOf(r.state)
	d.Gaps = d.Snapshot().Resume(meta.Clock(time.Now())).Forgotten()
	r.saver.resumed = d.Timestamp()
}
