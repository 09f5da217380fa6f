package pace

import (
	"context"
	"slices"
	"sync"
	"time"
)

// turnsAtOnce is the number of concurrent turns.
const turnsAtOnce = 2

// Turns schedules long jobs that run in pieces, two pieces at a time. Turns alternate between the
// job with the least work left, so that small jobs overtake large ones, and the oldest job, so that
// large jobs finish too. The zero value is ready to use.
type Turns struct {
	mu      sync.Mutex
	taken   int
	first   bool // the last turn went to the oldest job
	waiting []*turn
}

type turn struct {
	began time.Time
	left  int
	come  chan struct{}
}

// Take waits for a turn to run one piece of a job, given when the job began and how much is left.
// It returns false if ctx is done first. Otherwise, calling done passes the turn on.
func (t *Turns) Take(ctx context.Context, began time.Time, left int) (done func(), ok bool) {
	t.mu.Lock()
	if t.taken < turnsAtOnce {
		t.taken++
		t.mu.Unlock()
		return t.done, true
	}
	w := &turn{began, left, make(chan struct{})}
	t.waiting = append(t.waiting, w)
	t.mu.Unlock()
	select {
	case <-w.come:
		return t.done, true
	case <-ctx.Done():
	}
	t.mu.Lock()
	n := slices.Index(t.waiting, w)
	if n >= 0 {
		t.waiting = slices.Delete(t.waiting, n, n+1)
	}
	t.mu.Unlock()
	if n < 0 { // the turn was granted in the meantime
		t.done()
	}
	return nil, false
}

func (t *Turns) done() {
	t.mu.Lock()
	defer t.mu.Unlock()
	if len(t.waiting) == 0 {
		t.taken--
		return
	}
	t.first = !t.first
	next := slices.MinFunc(t.waiting, func(a, b *turn) int {
		if t.first {
			return a.began.Compare(b.began)
		}
		return a.left - b.left
	})
	t.waiting = slices.DeleteFunc(t.waiting, func(w *turn) bool { return w == next })
	close(next.come)
}
