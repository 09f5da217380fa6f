package store

import (
	"context"
	"slices"
	"sync"
)

// turns serializes the callers for each room in FIFO order. Different rooms proceed concurrently.
// The zero value is ready for use.
type turns struct {
	mu sync.Mutex
	// waiting has an entry for every room whose turn is taken. It holds one channel per waiter,
	// closed when that waiter's turn comes.
	waiting map[string][]chan struct{}
}

// take waits for the room's turn. On success the caller must call pass.
func (t *turns) take(ctx context.Context, id string) error {
	t.mu.Lock()
	if t.waiting == nil {
		t.waiting = map[string][]chan struct{}{}
	}
	line, taken := t.waiting[id]
	if !taken {
		t.waiting[id] = nil
		t.mu.Unlock()
		return nil
	}
	mine := make(chan struct{})
	t.waiting[id] = append(line, mine)
	t.mu.Unlock()
	select {
	case <-mine:
		return nil
	case <-ctx.Done():
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	if i := slices.Index(t.waiting[id], mine); i >= 0 {
		t.waiting[id] = slices.Delete(t.waiting[id], i, i+1)
	} else { // the turn came just as ctx ended
		t.passLocked(id)
	}
	return ctx.Err()
}

// pass gives the room's turn to the next waiter.
func (t *turns) pass(id string) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.passLocked(id)
}

func (t *turns) passLocked(id string) {
	line := t.waiting[id]
	if len(line) == 0 {
		delete(t.waiting, id)
		return
	}
	close(line[0])
	t.waiting[id] = line[1:]
}
