package room

import (
	"time"

	"github.com/weftsync/weft/internal/observe/trace"
)

// recordLocked records the spans of an edit that has changed the document, and has just been sent.
func (r *Room) recordLocked(session string, e timedEdit) {
	now := time.Now()
	s := trace.Span{Trace: trace.IDOf(r.id, e.timestamp, uint64(e.receivedAt.UnixNano())), Room: r.id, Session: session}
	record := func(name trace.Name, began, ended time.Time) {
		s.Name, s.Began, s.Ended = name, began, ended
		r.config.env.Spans.Record(s)
	}
	record(trace.Edit, e.receivedAt, now)
	record(trace.Apply, e.receivedAt, e.applied)
	if len(r.order) > 1 {
		record(trace.Broadcast, e.applied, now)
	}
}
