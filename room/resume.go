package room

import (
	"time"

	"github.com/weftsync/weft/internal/engine"
	"github.com/weftsync/weft/internal/engine/meta"
	"github.com/weftsync/weft/internal/storage"
	"github.com/weftsync/weft/internal/wire"
)

// A room that may have lost changes resumes its timestamps from the clock, so that it issues none twice. A page that has
// seen a skipped timestamp resends what it has.

// needsResume reports whether a room that has been loaded at a timestamp may have lost changes that its storage does not
// know of.
func needsResume(s *storage.Description, timestamp int64) bool {
	return s.Loss == storage.Unnoticed || s.Loss == storage.Marked && timestamp == 0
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
