package room

import (
	"time"

	"github.com/weftsync/weft/internal/span"
)

// recordLocked records the spans of an edit that has changed the document, and has just been sent.
func (r *Room) recordLocked(session string, e timedEdit) {
	now := time.Now()
	s := span.Span{Trace: span.Of(r.id, e.timestamp, uint64(e.receivedAt.UnixNano())), Room: r.id, Session: session}
	record := func(name span.Name, began, ended time.Time) {
		s.Name, s.Began, s.Ended = name, began, ended
		r.config.Spans.Record(s)
	}
	record(span.Edit, e.receivedAt, now)
	record(span.Apply, e.receivedAt, e.applied)
	if len(r.order) > 1 {
		record(span.Broadcast, e.applied, now)
	}
}
