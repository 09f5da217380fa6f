package room

import (
	"time"

	"github.com/weftsync/weft/internal/engine/output"
)

// Observer records a duration in seconds. It is called often, sometimes with a room locked, and
// must return immediately, as a Prometheus histogram does.
type Observer interface{ Observe(seconds float64) }

// Timings holds the latency observers for a manager's rooms. Nil observers are skipped.
type Timings struct {
	// Ack observes each message with document patches, from when it is read until its ack is handed
	// to the sender's socket.
	Ack Observer
	// Broadcast observes each patch that changes a document shared with other sessions, from when
	// it is read until it is handed to all their sockets.
	Broadcast Observer
	// Save observes how long the storage took for each successful save.
	Save Observer
	// WALSync observes each sync or commit of the write-ahead log.
	WALSync Observer
}

func (t *Timings) patched(took time.Duration, delivered bool) {
	if t.Ack != nil {
		t.Ack.Observe(took.Seconds())
	}
	if delivered && t.Broadcast != nil {
		t.Broadcast.Observe(took.Seconds())
	}
}

// timedEdit is an edit whose ack may not have been sent yet.
type timedEdit struct {
	receivedAt, applied time.Time
	timestamp           int64 // of its change; 0 if it has changed nothing
}

// timeLocked observes an edit of a session once its ack has passed the session's gate.
func (r *Room) timeLocked(s *subscriber, e timedEdit) {
	if s.gate == nil {
		r.observeLocked(s, e)
	} else {
		r.withhold(s, new(output.Effect), r.log.Last(), new(e))
	}
}

func (r *Room) observeLocked(s *subscriber, e timedEdit) {
	changed := e.timestamp != 0
	r.config.Timings.patched(time.Since(e.receivedAt), changed && len(r.order) > 1)
	if changed && r.config.env.Spans != nil {
		r.recordLocked(s.Session, e)
	}
}
