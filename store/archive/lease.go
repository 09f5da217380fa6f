package archive

import (
	"cmp"
	"context"
	"errors"
	"time"

	"github.com/weftsync/weft/internal/engine/meta"
	"github.com/weftsync/weft/internal/storage/writebehind"
	"github.com/weftsync/weft/room"
	"github.com/weftsync/weft/store/archive/internal/lease"
)

// Holder names the single node that holds the archive's lease. held is false if there is none, as after a clean stop.
func (a *Archive) Holder(ctx context.Context) (name string, held bool, err error) {
	rec, _, err := a.store.ReadLeaseRecord(ctx)
	return rec.Holder.Name, rec.Holder.Token != "", err
}

// WentBack returns when a node last detected a rollback of the store, or the zero time.
func (a *Archive) WentBack(ctx context.Context) (time.Time, error) {
	rec, _, err := a.store.ReadLeaseRecord(ctx)
	if err != nil || rec.WentBack == 0 {
		return time.Time{}, err
	}
	return meta.FromClock(rec.WentBack), nil
}

// Release removes the cluster or node from the lease record, so that another cluster or node may use the archive. The
// error wraps [ErrUnfit] if the holder still runs, which may take four seconds to find out.
func Release(ctx context.Context, c Config) error {
	a, err := Open(ctx, c)
	if err != nil {
		return err
	}
	return lease.Release(ctx, a.store.Store)
}

// Attach checks that the backend honours conditional writes, and notes in the lease record that the
// cluster with the given id, which may be empty, uses the archive. The error wraps [ErrUnfit] if the
// archive belongs to another id, or if a node holds the lease and still runs.
func (a *Archive) Attach(ctx context.Context, clusterID string) error {
	return lease.Attach(ctx, a.store.Store, clusterID)
}

// Abandoned reports whether the lease has a holder that does not answer within four seconds. That holder has crashed,
// or is cut off from the archive.
func (a *Archive) Abandoned(ctx context.Context) (bool, error) {
	return lease.Abandoned(ctx, a.store.Store)
}

// AwaitVacancy returns once the lease has been free for two seconds, or its holder has been silent for about fifteen, or
// with the context's error. A node that has handed the archive over calls it to learn that it may be needed again, and
// then sets [SingleConfig.Yield].
func (a *Archive) AwaitVacancy(ctx context.Context) error {
	return lease.AwaitVacancy(ctx, a.store.Store)
}

// Hold acquires the archive's lease for a node of a cluster. Package cluster calls it; other programs cannot.
func (a *Archive) Hold(ctx context.Context, c writebehind.Claim) (*leaseholder, error) {
	if err := a.store.CheckConditionalWrites(ctx); err != nil {
		return nil, err
	}
	h, err := a.acquire(ctx, lease.Config{Claim: c})
	if err != nil {
		return nil, err
	}
	h.lease.Start(ctx)
	if err := h.drainWAL(ctx); err != nil {
		return nil, errors.Join(err, h.Close(ctx, false))
	}
	return h, nil
}

func (a *Archive) acquire(ctx context.Context, c lease.Config) (*leaseholder, error) {
	c.Store, c.Heads, c.Maintain = a.store.Store, a.store, a.Tend
	l, err := lease.Acquire(ctx, c)
	if err != nil {
		return nil, err
	}
	return &leaseholder{archive: a, lease: l}, nil
}

// leaseholder loads and writes rooms under a lease. The lease is not embedded, as its methods would become public.
type leaseholder struct {
	archive *Archive
	lease   *lease.Lease
}

func (h *leaseholder) Confirm(ctx context.Context) error { return h.lease.ConfirmCached(ctx) }
func (h *leaseholder) Rollbacks() writebehind.Rollbacks  { return h.lease.Rollbacks() }
func (h *leaseholder) Close(ctx context.Context, release bool) error {
	return h.lease.Close(ctx, release)
}

// Fetch is [Archive.Fetch] for a room that is about to be served. If a rollback may have lost later states, the room
// takes its next timestamp from the clock, and asks clients to resend the changes that it lacks.
func (h *leaseholder) Fetch(ctx context.Context, id string, reserve func(bytes int) error) (*Room, error) {
	began := meta.Clock(time.Now()) // the caller may resume the room again, and needs a later time for that
	refused := false
	stored, err := h.archive.Fetch(ctx, id, func(bytes int) (err error) {
		if reserve != nil {
			err = reserve(bytes)
		}
		refused = err != nil
		return err
	})
	if !refused && ctx.Err() == nil {
		h.archive.store.NoteLoad(id, err)
	}
	if err != nil {
		return nil, err
	}
	r := cmp.Or(stored, &Room{Snapshot: new(room.Snapshot)})
	stale, lastRollback, err := h.lease.CheckLoad(ctx, r.saved)
	if err != nil {
		return nil, err
	} else if !stale {
		return stored, nil
	}
	r.Snapshot = r.Snapshot.Resume(max(began, lastRollback))
	return r, nil
}

// Writer returns a function that writes a room with rollback detection. It is not safe for concurrent use.
func (h *leaseholder) Writer(id string) func(context.Context, Update) error {
	w := &Writer{archive: h.archive, id: id, tracker: h.lease.Track(id)}
	return func(ctx context.Context, u Update) error {
		if rolledBack := w.tracker.Begin(); rolledBack {
			w.head = nil
		}
		if err := h.purgeWAL(ctx, id, u.Snapshot); err != nil { // first, since the new head ends an erasure's wait
			return err
		}
		if err := w.Write(ctx, u); err != nil {
			return err
		}
		return w.tracker.End(ctx, u.Final || u.evicting)
	}
}
