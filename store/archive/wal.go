package archive

import (
	"context"
	"errors"
	"slices"

	"github.com/weftsync/weft/internal/storage/wal"
	"github.com/weftsync/weft/room"
	"github.com/weftsync/weft/store/archive/internal/format"
)

func (h *leaseholder) walInfo() wal.StorageInfo {
	rec, _ := h.lease.State()
	logInfo := h.archive.walInfo(rec.Token(), h.lease.Previous())
	logInfo.SetPlace = h.lease.SetLog
	return logInfo
}

// walInfo describes the log of the node that wrote the record last.
func (a *Archive) walInfo(token string, last format.LeaseRecord) wal.StorageInfo {
	return wal.StorageInfo{
		Segments: wal.SegmentsOf(a.store.Backend, token), ID: a.ID(), Location: a.store.Location,
		Place: last.Log, Unsettled: !last.Settled(),
		Preview: func(ctx context.Context, tails *wal.Tails, id string) (any, error) {
			view, _, err := a.preview(ctx, tails, id)
			return view, err
		},
	}
}

// drainWAL saves the changes that a crashed single node has left in its log, for the cluster that follows it.
func (h *leaseholder) drainWAL(ctx context.Context) error {
	save := func(ctx context.Context, id string, r wal.Replayed) error {
		u := updateOf(r)
		u.Confirm = h.Confirm
		return h.Writer(id)(ctx, u)
	}
	logInfo := h.walInfo()
	logInfo.Report(ctx, "", h.archive.store.Log)
	left, err := wal.Drain(ctx, logInfo.Unused(ctx, ""), wal.Storage{Load: h.archive.Load, Save: save}, h.archive.store.Log)
	for _, failure := range left {
		if !errors.Is(failure, room.ErrBadSnapshot) { // a damaged room must not keep the cluster down
			return failure
		}
	}
	if err == nil {
		logInfo.Record(ctx, "", h.archive.store.Log)
	}
	return err
}

func updateOf(r wal.Replayed) Update {
	changes := func(context.Context, int64) ([]room.Change, error) { return slices.Clone(r.Changes), nil }
	return Update{Snapshot: r.Snapshot, Changes: changes, own: r.Changes}
}

// purgeWAL removes a room that a cluster has erased from the remains of a single node's log.
func (h *leaseholder) purgeWAL(ctx context.Context, id string, s *room.Snapshot) error {
	if rec, _ := h.lease.State(); rec.Holder.Kind != format.KindCluster || !s.Deleted() || s.Erased() == 0 {
		return nil
	}
	return wal.Purge(ctx, h.walInfo().Segments, id)
}
