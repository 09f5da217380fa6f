package hookqueue

import (
	"context"
	"encoding/json"
	"sync"
	"time"

	"github.com/weftsync/weft/cluster/internal/checkpoint"
	"github.com/weftsync/weft/cluster/internal/schema"
	"github.com/weftsync/weft/room/webhook"
)

// Writer appends the events of a partition's rooms to its queue on behalf of the owner. The owner
// puts every event that applying the log produces, including repeats after a takeover: Redis
// deduplicates them by sequence. The owner must flush before it saves a room, because events
// covered by a checkpoint are not produced again. A Writer is safe for concurrent use.
type Writer struct {
	queue *Queue
	max   int

	writing sync.Mutex // held during a flush

	mu     sync.Mutex
	events []bufferedEvent // events that Redis lacks or might lose
	next   int             // index of the first unwritten event
}

type bufferedEvent struct {
	event webhook.Event
	at    time.Time
}

const (
	// MaxEvents is the default limit on the events in a partition's queue.
	MaxEvents = 100_000
	// dedupWindow is one day in [meta.Clock] units. A repeated event is never that old, unless there
	// has been no event since.
	dedupWindow = 24 * 3600 * 100_000
	// appendBatchSize is how many events one script appends.
	appendBatchSize = 200
)

// NewWriter returns a writer that limits q to the given number of events; 0 means [MaxEvents].
func NewWriter(q *Queue, limit int) *Writer {
	if limit <= 0 {
		limit = MaxEvents
	}
	return &Writer{queue: q, max: limit}
}

// Put buffers events for the next [Writer.Flush]. Each room's events must be in order.
func (w *Writer) Put(events ...webhook.Event) {
	w.mu.Lock()
	defer w.mu.Unlock()
	now := time.Now()
	for _, e := range events {
		w.events = append(w.events, bufferedEvent{e, now})
	}
}

// Flush writes the events put before the call. dropped is the number of oldest events removed to
// keep the queue within its event limit and roughly within bytes. An error loses nothing: the next
// call resumes. Written events are retained for retention, the time during which Redis may still lose
// them.
func (w *Writer) Flush(ctx context.Context, f checkpoint.Fence, retention time.Duration, bytes int64) (dropped int, err error) {
	w.writing.Lock()
	defer w.writing.Unlock()
	for {
		w.mu.Lock()
		some := w.events[w.next:]
		some = some[:min(appendBatchSize, len(some))]
		w.mu.Unlock()
		if len(some) == 0 {
			break
		}
		args := []any{w.max, bytes, some[0].event.Sequence - dedupWindow}
		for i := range some {
			e := &some[i].event
			text, err := json.Marshal(e)
			if err != nil {
				return dropped, err
			}
			args = append(args, e.Room, e.Sequence, text)
		}
		gone, err := f.Run(ctx, w.queue.client, w.queue.prefix, schema.HooksAppendScript, []string{w.queue.key(), w.queue.key("queued")}, args...).Int()
		if err != nil {
			return dropped, err
		}
		dropped += gone
		w.mu.Lock()
		w.next += len(some)
		w.mu.Unlock()
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	n := 0
	for n < w.next && time.Since(w.events[n].at) > retention {
		n++
	}
	w.events, w.next = append([]bufferedEvent(nil), w.events[n:]...), w.next-n
	return dropped, nil
}

// HasPending reports whether there is something to write.
func (w *Writer) HasPending() bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.next < len(w.events)
}

// Rewind makes the next [Writer.Flush] rewrite all events that Redis may have lost.
func (w *Writer) Rewind() {
	w.writing.Lock()
	defer w.writing.Unlock()
	w.mu.Lock()
	defer w.mu.Unlock()
	w.next = 0
}
