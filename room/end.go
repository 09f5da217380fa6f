package room

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"sync"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/weftsync/weft/internal/driver"
	"github.com/weftsync/weft/internal/engine/document"
	"github.com/weftsync/weft/internal/flow"
	"github.com/weftsync/weft/internal/storage/osfile"
	"github.com/weftsync/weft/room/protocol"
)

// ErrStillSaving means that closing a manager timed out while rooms were still being loaded or
// saved. That work continues as long as the process runs, so their storage must not be closed.
var ErrStillSaving = errors.New("rooms were still being loaded or saved")

const (
	// storageGrace is how long CloseAll waits for storage to react after its context ends.
	storageGrace = time.Second
	// shutTimeout is how long saving waits for rooms that are busy with a message.
	shutTimeout = time.Second
	// readBackWindow is how long a shutdown starts new read-backs of saved rooms, and readBackTimeout is when it
	// abandons those in progress.
	readBackWindow, readBackTimeout = time.Second, 3 * time.Second
	maxConcurrentReadBacks          = 4
)

// CloseAll closes every socket with c and then saves all rooms in parallel. A failed save does not
// block the others and is retried until the context's deadline, if there is one: a disk may be full
// only briefly, and closing sockets frees file descriptors. No message is applied once the sockets
// close, so every acknowledged change is included in the save. Afterwards the manager accepts no
// new sessions. Once the rooms are saved, it reads as many back from an [Archive] as a second allows.
//
// CloseAll returns at most one second after the context ends, whatever a room or storage does. It
// returns the joined errors of the unsaved rooms, or an [ErrStillSaving]. It may be called again to
// retry.
func (m *Manager) CloseAll(ctx context.Context, c protocol.Close) error {
	ended := make(chan error, 1)
	go func() { ended <- m.closeAll(ctx, c) }()
	select {
	case err := <-ended:
		return err
	case <-ctx.Done():
	}
	select {
	case err := <-ended:
		return err
	case <-time.After(storageGrace):
		return fmt.Errorf("%w: %w", ErrStillSaving, ctx.Err())
	}
}

func (m *Manager) closeAll(ctx context.Context, c protocol.Close) error {
	m.mu.Lock()
	m.closed = true
	m.mu.Unlock()
	m.stopServing()
	rooms := m.live()
	var shuts, saves sync.WaitGroup
	shut := make([]chan struct{}, len(rooms))
	for i, r := range rooms {
		shut[i] = make(chan struct{})
		shuts.Go(func() {
			defer close(shut[i])
			r.shut(c)
		})
	}
	all := make(chan struct{})
	go func() {
		shuts.Wait()
		close(all)
	}()
	select {
	case <-all:
	case <-time.After(shutTimeout): // a room is busy with a message; the others need not wait for it
	}
	errs := make([]error, len(rooms))
	for i, r := range rooms {
		saves.Go(func() {
			<-shut[i]
			errs[i] = r.retryUntilDeadline(ctx, r.flushUnlessGone)
		})
	}
	saves.Wait()
	if m.ctx.Err() == nil { // after an earlier call, the storage may be closed
		errs = append(errs, m.wal.saveRest(ctx)...)
		m.readBackLatest(ctx, rooms)
	}
	for i, r := range rooms {
		saves.Go(func() {
			if errs[i] == nil { // it is unsaved again if the archive turns out to have been rolled back
				errs[i] = r.retryUntilDeadline(ctx, r.flushUnlessGone)
			}
			r.mu.Lock()
			defer r.mu.Unlock()
			m.stop(r.saver.timer)
			if errs[i] == nil {
				r.releaseResourcesLocked()
			}
		})
	}
	saves.Wait()
	m.awaitCallbacks(ctx)
	m.cancel()
	m.tasks.Wait()
	m.wal.close(ctx)
	m.gated.tasks.Wait()
	return errors.Join(errs...)
}

// readBackLatest reads saved rooms back for a fixed time, however many there are. It begins with the latest
// changes, because an archive that goes back in time loses those first.
func (m *Manager) readBackLatest(ctx context.Context, rooms []*Room) {
	changed := map[*Room]int64{}
	for _, r := range rooms {
		r.mu.Lock()
		if r.savedLocked() && !r.mayLeaveLocked() {
			changed[r] = document.ChangedAt(r.state.Document().Snapshot())
		}
		r.mu.Unlock()
	}
	ctx, cancel := context.WithTimeout(ctx, readBackTimeout)
	defer cancel()
	var reads errgroup.Group
	reads.SetLimit(maxConcurrentReadBacks)
	began := time.Now()
	for _, r := range slices.SortedFunc(maps.Keys(changed), func(a, b *Room) int { return cmp.Compare(changed[b], changed[a]) }) {
		reads.Go(func() error {
			if time.Since(began) >= readBackWindow {
				return nil
			}
			return r.retryUntilDeadline(ctx, r.readBack)
		})
	}
	if err := reads.Wait(); err != nil {
		m.config.Logger.Warn("a saved room could not be read back before the stop; `weft archive verify` checks all rooms", "error", err)
	}
}

// retryUntilDeadline calls try until it succeeds. If the context has no deadline, it calls try only once.
func (r *Room) retryUntilDeadline(ctx context.Context, try func(context.Context) error) error {
	err := try(ctx)
	if _, ends := ctx.Deadline(); !ends {
		return err
	}
	backoff := flow.Backoff{First: 50 * time.Millisecond, Max: time.Second}
	for err != nil && !r.isGivenUp(ctx) && backoff.Wait(ctx) {
		if retryErr := try(ctx); retryErr == nil || ctx.Err() == nil { // do not replace the real error with a timeout
			err = retryErr
		}
	}
	return err
}

func (r *Room) isGivenUp(ctx context.Context) bool {
	u := r.saver.failure.Load()
	if u == nil {
		return false
	}
	// On a full disk, the log has every change that was acknowledged.
	return r.hasLastingLog() && osfile.IsDiskFull(u.Err) || driver.GivesUp(ctx, u.Err, u.Since)
}

// expediteSaves saves the changed rooms without waiting for the save interval. It skips a room that is busy with a message.
func (m *Manager) expediteSaves() {
	for _, r := range m.live() {
		if r.mu.TryLock() {
			r.saver.expediteLocked()
			r.mu.Unlock()
		}
	}
}

// Unsaved returns the sorted ids of the rooms with unsaved changes. A room that is busy with a
// message counts as unsaved.
func (m *Manager) Unsaved() (ids []string) {
	for _, r := range m.live() {
		if !r.mu.TryLock() {
			ids = append(ids, r.id)
			continue
		}
		if !r.savedLocked() {
			ids = append(ids, r.id)
		}
		r.mu.Unlock()
	}
	ids = append(ids, m.wal.log.Load().Pending()...)
	slices.Sort(ids)
	return slices.Compact(ids)
}
