package archive

import (
	"context"
	"errors"

	"github.com/weftsync/weft/internal/storage/wal"
	"github.com/weftsync/weft/room"
	"github.com/weftsync/weft/store/archive/internal/backup"
	"github.com/weftsync/weft/store/archive/internal/rooms"
)

// preview returns a read-only view of the archive in which a node has saved one room's changes in the write-ahead log.
// lost says why the view lacks some of them.
func (a *Archive) preview(ctx context.Context, tails *wal.Tails, id string) (view *Archive, lost, err error) {
	if !tails.Has(id) {
		return a, nil, nil
	}
	memory, err := tails.Reserve(ctx, id)
	if err != nil {
		return nil, nil, err
	}
	defer memory.Release()
	r, err := tails.Load(ctx, id, false, func() (*room.Snapshot, error) { return a.Load(ctx, id) })
	if err != nil {
		return nil, nil, err
	}
	if !r.Changed {
		return a, r.Lost, nil
	}
	store := a.store.Overlay()
	view = new(*a)
	view.store = &rooms.Store{Store: store}
	view.checker = newChecker()
	u := updateOf(r)
	u.preview = true
	err = view.Writer(id).attempt(ctx, u, extend)
	if _, saved := errors.AsType[*AheadError](err); saved { // a running node has saved the changes first
		return a, nil, nil
	}
	return view, r.Lost, err
}

// readLog reads the write-ahead log for a pass through all rooms.
func (a *Archive) readLog(ctx context.Context) backup.Log {
	rec, _, err := a.store.ReadLeaseRecord(ctx)
	if err != nil {
		return backup.Log{} // the pass fails for the same reason
	}
	logInfo := a.walInfo("", rec)
	// A log elsewhere may be intact on its node's machine, but one in the storage is visible from everywhere.
	if logInfo.Place == wal.InStorage && rec.Holder.Token != "" {
		if err := logInfo.CheckLast(ctx, nil); err != nil {
			return backup.Log{Err: err}
		}
	}
	tails, err := wal.Read(ctx, logInfo.Last(ctx))
	if err != nil {
		return backup.Log{Err: err}
	}
	return backup.Log{Rooms: tails.Rooms(), Err: tails.Damage(), Preview: func(ctx context.Context, id string) (*rooms.Store, error, error) {
		view, lost, err := a.preview(ctx, tails, id)
		if err != nil {
			return nil, nil, err
		}
		return view.store, lost, nil
	}}
}
