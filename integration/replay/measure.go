package replay

import (
	"math"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/weftsync/weft/internal/flow"
)

// Result is what the users saw in the measured time.
type Result struct {
	Duration time.Duration
	Frames   int64 // of the recording, which a user with the module may merge
	Bytes    int64 // of the messages that all users received
	// Delivered is the share of edits that reached the other users. One who was offline gets a diff instead.
	Delivered float64
	// Edits and Cursors are the times from when a frame was due until another user had it, in ascending order.
	Edits, Cursors []time.Duration
	// LastSlowEdit is when the last edit arrived that took longer than [SlowEdit], from the start of the measured time.
	LastSlowEdit time.Duration
	// Steps are the times between two positions of a cursor that kept moving, in ascending order.
	Steps []time.Duration
	// Acks are the times from the sending of an edit until its ack, in ascending order. An edit that is repeated on a new socket
	// counts from then: Outages has the times for which users were offline. An ack that has not come in the end counts with
	// the time until then.
	Acks, Outages   []time.Duration
	Closed, Refused int64 // sockets
	// Joins are the times that the new pages of [Manner.Revisits] took to get their boards, retries included, in ascending
	// order. A page that still waits in the end counts with the time until then.
	Joins []time.Duration
	// Lags are how late the users' own process was with each frame, in ascending order. Edits and Cursors include that.
	Lags []time.Duration
	// AfterWarmUp is how much of one pass of the recording is left when the measured time of [Run] begins.
	AfterWarmUp time.Duration
}

// SlowEdit is half of the time that the benchmarks allow an edit.
const SlowEdit = 50 * time.Millisecond

// All returns the times of edits and cursors together, in ascending order.
func (r Result) All() []time.Duration {
	return slices.Sorted(slices.Values(slices.Concat(r.Edits, r.Cursors)))
}

// window collects the result for the frames that are due between two times of the crowd's clock.
type window struct {
	from                        time.Duration
	to, lastSlow                atomic.Int64
	frames, bytes, due, arrived atomic.Int64

	mu                                         sync.Mutex
	edits, cursors, steps, acks, outages, lags []time.Duration
	joins                                      []time.Duration
	joining                                    map[*user]time.Duration // when each unfinished join began
}

// windowAt returns the window that has a time, or nil.
func (c *Crowd) windowAt(at time.Duration) *window {
	if w := c.window.Load(); w != nil && w.has(at) {
		return w
	}
	return nil
}

func (w *window) has(at time.Duration) bool { return at >= w.from && int64(at) < w.to.Load() }

func (w *window) add(list *[]time.Duration, d time.Duration) {
	w.mu.Lock()
	defer w.mu.Unlock()
	*list = append(*list, d)
}

func (w *window) beginJoin(page *user, now time.Duration) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.joining[page] = now
}

func (w *window) endJoin(page *user, now time.Duration) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.joins = append(w.joins, now-w.joining[page])
	delete(w.joining, page)
}

func (w *window) hasOpenJoins() bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	return len(w.joining) > 0
}

// drainLimit is how long the last edits and joins are waited for. The load goes on meanwhile.
const drainLimit = 10 * time.Second

// Measure measures the frames that are due while during runs.
func (c *Crowd) Measure(during func()) Result {
	w := &window{from: c.now(), joining: map[*user]time.Duration{}}
	w.to.Store(math.MaxInt64)
	closed, refused := c.closed.Load(), c.refused.Load()
	c.window.Store(w)
	during()
	end := c.now()
	w.to.Store(int64(end))
	for flow.Sleep(c.ctx, 50*time.Millisecond, nil) && c.now() < end+drainLimit {
		// A user whose socket was closed gets a diff instead of the edits, so those are not waited for.
		delivered := w.arrived.Load() >= w.due.Load() || c.closed.Load() > closed
		if delivered && len(c.awaitedSince(w)) == 0 && !w.hasOpenJoins() {
			break
		}
	}
	c.window.Store(nil)
	for _, sent := range c.awaitedSince(w) {
		w.add(&w.acks, c.now()-sent)
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	for _, began := range w.joining {
		w.joins = append(w.joins, c.now()-began)
	}
	sorted := func(list []time.Duration) []time.Duration { return slices.Sorted(slices.Values(list)) }
	return Result{
		Duration: end - w.from, Frames: w.frames.Load(), Bytes: w.bytes.Load(),
		Delivered: float64(w.arrived.Load()) / float64(max(1, w.due.Load())),
		Edits:     sorted(w.edits), Cursors: sorted(w.cursors), Steps: sorted(w.steps), Acks: sorted(w.acks), Outages: sorted(w.outages),
		LastSlowEdit: time.Duration(w.lastSlow.Load()),
		Closed:       c.closed.Load() - closed, Refused: c.refused.Load() - refused, Joins: sorted(w.joins), Lags: sorted(w.lags),
	}
}

func (c *Crowd) awaitedSince(w *window) (sent []time.Duration) {
	for _, u := range c.users {
		sent = append(sent, u.awaitedSince(w)...)
	}
	return sent
}
