package room

import (
	"time"

	"github.com/weftsync/weft/room/span"
)

// recordLocked records the spans of an edit that has just changed the document. came is when the
// edit was read.
func (r *Room) recordLocked(session string, came time.Time) {
	now := time.Now()
	s := span.Span{Trace: span.Of(r.id, r.state.Version().Timestamp, uint64(came.UnixNano())), Room: r.id, Session: session}
	record := func(name span.Name, began, ended time.Time) {
		s.Name, s.Began, s.Ended = name, began, ended
		r.config.Spans.Record(s)
	}
	record(span.Edit, came, now)
	record(span.Apply, came, r.applied)
	if len(r.order) > 1 {
		record(span.Broadcast, r.applied, now)
	}
}
