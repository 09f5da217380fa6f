package room

import "time"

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
}

func (t *Timings) patched(took time.Duration, delivered bool) {
	if t.Ack != nil {
		t.Ack.Observe(took.Seconds())
	}
	if delivered && t.Broadcast != nil {
		t.Broadcast.Observe(took.Seconds())
	}
}
