package room

import (
	"context"
	"slices"
	"time"

	"github.com/weftsync/weft/internal/engine"
	"github.com/weftsync/weft/internal/engine/request"
	"github.com/weftsync/weft/internal/flow"
	"github.com/weftsync/weft/internal/memory/budget"
)

// A deletion takes up to twice the memory of its room: for the tombstones, and for their record in the log. On a node that
// lacks the memory it waits, before its room is loaded and again before it is applied. It then goes ahead regardless, unless its
// request has run out of time.

// deletionPatience bounds each of these waits, so that a deletion whose turn has come fits into a request's time.
const deletionPatience = 8 * time.Second

// deletionLoadShare is the divisor of the memory limit that the large rooms which are being loaded for deletions may take.
const deletionLoadShare = 5

// awaitTurnToDelete precedes the load of a large room, if that is for its deletion. Deletions queue here, and not for the memory
// of loads, so a page that opens another large room does not wait behind all of them.
func (l *loadMemory) awaitTurnToDelete(ctx context.Context, bytes int) error {
	if l.purpose != toDelete {
		return nil
	}
	m := l.manager
	turn := min(int64(bytes), m.config.env.Memory.Limit()/deletionLoadShare)
	if m.deletionLoads.Acquire(ctx, turn) != nil {
		return ErrNoMemory
	}
	l.turn = turn
	if m.awaitEvictionsToDelete(ctx, bytes); ctx.Err() != nil { // the storage is not to blame
		return ErrNoMemory
	}
	return nil
}

// awaitEvictionsToDelete lets the large rooms of earlier deletions leave memory, if the deletion of a room that is about to be
// loaded would not fit beside them. So a backend that deletes many large rooms has only one in memory at a time.
func (m *Manager) awaitEvictionsToDelete(ctx context.Context, bytes int) {
	ctx, cancel := context.WithTimeout(ctx, deletionPatience)
	defer cancel()
	isInTheWay := func(r *Room) bool {
		r.mu.Lock()
		defer r.mu.Unlock()
		deleted := engine.DocumentOf(r.state).Record().Deleted != 0 || r.deletions > 0 || !r.used // a deletion may be about to reach it
		return deleted && r.config.Storage != nil && len(r.order) == 0 && r.weight.Total() > bytes/4
	}
	for wait := (flow.Backoff{}); ; {
		if grant, err := m.config.env.Memory.Acquire(ctx, budget.Ask{Class: budget.Optional, For: budget.Work, Bytes: 2 * bytes}); err == nil {
			grant.Release()
			return
		}
		if !slices.ContainsFunc(m.live(), isInTheWay) {
			return
		}
		if m.expediteEvictions(); !wait.Wait(ctx) {
			return
		}
	}
}

// awaitMemoryToDelete waits for other large work and reserves memory, if a request deletes the room. It fails only if ctx ends.
// The room is not evicted until release is called, since it might not fit again.
func (r *Room) awaitMemoryToDelete(ctx context.Context, q *request.Request) (release func(), err error) {
	if q.Kind.Unguarded() != request.AskDelete {
		return func() {}, nil
	}
	r.mu.Lock()
	bytes := 2 * r.weight.Total()
	r.deletions++
	r.mu.Unlock()
	waiting, cancel := context.WithTimeout(ctx, deletionPatience)
	defer cancel()
	grant, err := r.config.env.Memory.Acquire(waiting, budget.Ask{Class: budget.Yields, For: budget.Work, Bytes: bytes})
	if err != nil {
		grant, _ = r.config.env.Memory.Acquire(ctx, budget.Ask{Class: budget.GoesAhead, For: budget.Work, Bytes: bytes})
	}
	release = func() {
		grant.Release()
		r.mu.Lock()
		defer r.mu.Unlock()
		r.deletions--
	}
	if err := ctx.Err(); err != nil {
		release()
		return nil, err
	}
	return release, nil
}

// awaitsDeletionLocked reports whether a deletion needs the room to stay in memory. The caller holds r.mu.
func (r *Room) awaitsDeletionLocked() bool { return r.deletions > 0 && r.gone.Load() == nil }
