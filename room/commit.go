package room

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/weftsync/weft/internal/engine/request"
	"github.com/weftsync/weft/internal/storage/wal"
)

// ErrNotSaved means that a backend's change was applied, and clients may have seen it, but that it
// could not be saved. The room keeps trying; until it succeeds, a crash loses the change.
var ErrNotSaved = errors.New("the change was applied but is not saved")

// commit is one save that any number of backends wait for.
type commit struct {
	done chan struct{} // closed when err is set
	err  error
}

// awaitDurable waits until a request may be answered. No client resends a backend's change after a crash, so the change
// must be durable first. Any other answer waits for the log's write, so it reveals no change that a crash would lose,
// unless the log fails: rooms stay readable then.
func (r *Room) awaitDurable(ctx context.Context, q *request.Request, a *request.Answer) error {
	r.mu.Lock()
	last := r.log.Last()
	r.mu.Unlock()
	if q.Whole && a.Err() == nil {
		r.storeExported(ctx, last)
	}
	if !commits(q, a) {
		if err := r.log.AwaitWrite(ctx, last); err != nil { // a room that cannot be saved must stay readable
			return &NotAsked{fmt.Errorf("wait for the write-ahead log: %w", err)}
		}
		return nil
	}
	err := r.syncLog(ctx, last)
	kind := q.Kind.Unguarded()
	switch {
	case errors.Is(err, wal.ErrMissed):
		return r.commit(ctx)
	case err != nil:
		return fmt.Errorf("%w: %w", ErrNotSaved, err)
	case kind == request.AskCreate && a.Err() == nil: // so that an import of many rooms cannot outrun the storage and fill the log
		return r.commit(ctx)
	case kind == request.AskDelete && r.log.IsDiskFull(): // only the save frees space
		_ = r.commit(ctx) // the log has the deletion, and the saver reports failures
	}
	return nil
}

// hasLastingLog reports whether the room has a log that the next node will find.
func (r *Room) hasLastingLog() bool { return r.log != nil && !r.manager.config.EphemeralWAL }

// syncLog waits until the room's changes up to last survive the machine's failure. It returns [wal.ErrMissed] if only a save
// can make them.
func (r *Room) syncLog(ctx context.Context, last int64) error {
	if !r.hasLastingLog() {
		return wal.ErrMissed
	}
	return r.log.Sync(ctx, last)
}

// storeExported makes the changes in an export durable. If a crash lost them, pages would differ from the room once the
// export is put back. An export is also the rescue of a room that cannot be saved, so it goes on after a failure.
func (r *Room) storeExported(ctx context.Context, last int64) {
	const timeout = 2 * time.Second
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	if errors.Is(r.syncLog(ctx, last), wal.ErrMissed) {
		_ = r.commit(ctx) // the saver reports failures
	}
}

// commit returns once the room's current state is saved. Callers that arrive during a save share the
// next one. The save does not depend on ctx, which limits only the wait.
func (r *Room) commit(ctx context.Context) (err error) {
	if c, closed := r.nextCommit(); closed {
		err = r.Flush(ctx)
	} else if c != nil {
		select {
		case <-c.done:
			err = c.err
		case <-ctx.Done():
			err = ctx.Err()
		}
	}
	if err != nil {
		return fmt.Errorf("%w: %w", ErrNotSaved, err)
	}
	return nil
}

// nextCommit returns a commit that has not begun yet, or nil if none is needed or the room is closed.
func (r *Room) nextCommit() (c *commit, closed bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	s := &r.saver
	switch {
	case r.config.Storage == nil || s.upToDateLocked():
		return nil, false
	case r.closed:
		return nil, true
	case s.waiting != nil:
		return s.waiting, false
	}
	c, running := &commit{done: make(chan struct{})}, s.running
	s.waiting = c
	r.manager.tasks.Go(func() {
		defer close(c.done)
		if running != nil {
			<-running.done
		}
		r.mu.Lock()
		s.running, s.waiting = c, nil
		r.mu.Unlock()
		c.err = r.Flush(r.manager.ctx)
	})
	return c, false
}

// commits reports whether an answer confirms that the room is in the state that a backend requested. That includes two
// refusals, which are what a backend gets when it repeats a request whose save failed.
func commits(r *request.Request, a *request.Answer) bool {
	err := a.Err()
	return !r.Kind.Reads() && !r.DryRun && (err == nil || errors.Is(err, ErrExists) || errors.Is(err, ErrNoRoom))
}
