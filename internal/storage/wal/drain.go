package wal

import (
	"context"
	"fmt"
	"log/slog"
	"maps"
	"sync"

	"golang.org/x/sync/errgroup"

	"github.com/weftsync/weft/internal/engine/document"
)

// Storage is the rooms into which a log is drained.
type Storage struct {
	// Load returns a stored room, or nil if there is none.
	Load func(ctx context.Context, room string) (*document.Snapshot, error)
	// Save stores a room that a replay has changed.
	Save func(ctx context.Context, room string, r Replayed) error
}

const (
	maxConcurrentDrains = 4
	drainMemory         = 16 << 20 // see [Config.Memory]
)

// Drain saves the tails in the logs of [StorageInfo.Unused] and empties them, for a process that goes on without them. The
// caller holds the storage's lock or lease. A room that fails stays in the log, and has its error in left.
func Drain(ctx context.Context, unused []StorageInfo, to Storage, log *slog.Logger) (left map[string]error, err error) {
	left = map[string]error{}
	for _, info := range unused {
		failed, err := drain(ctx, info, to, log)
		if err != nil {
			return nil, err
		}
		maps.Copy(left, failed)
	}
	return left, nil
}

// drain is [Drain] for one log.
func drain(ctx context.Context, info StorageInfo, to Storage, log *slog.Logger) (left map[string]error, err error) {
	t, err := readWithin(ctx, info.Segments, drainMemory)
	if err != nil || t.isEmpty() {
		return nil, err
	}
	t.repair(ctx, info.Segments, log)
	// The log will not know of later changes and saves.
	if err := info.Segments.Replace(ctx, marker, nil); err != nil {
		return nil, err
	}
	if f, ok := info.Segments.(*Folder); ok {
		if err := f.removeLeftovers(); err != nil {
			return nil, err
		}
	}
	var (
		rooms errgroup.Group
		mu    sync.Mutex
	)
	left = map[string]error{}
	rooms.SetLimit(maxConcurrentDrains)
	for _, room := range t.Rooms() {
		rooms.Go(func() error {
			replayed, err := t.replayAndSave(ctx, room, info.Files, to)
			mu.Lock()
			defer mu.Unlock()
			if err == nil && replayed.Lost != nil {
				tail, _ := t.lookup(room)
				err = t.quarantine(ctx, tail, log, replayed.Lost)
			}
			t.remove(room)
			if err != nil && ctx.Err() == nil {
				log.Error("a room's changes cannot be saved, and stay in the write-ahead log", "room", room, "error", err)
				left[room] = fmt.Errorf("save the changes of room %q from the write-ahead log: %w", room, err)
			}
			return nil
		})
	}
	_ = rooms.Wait() // left has the errors
	if err := ctx.Err(); err != nil {
		return nil, err
	}
	isUnsaved := func(r record) bool { return left[r.room] != nil }
	return left, keepOnly(ctx, info.Segments, isUnsaved, func(n int64) bool { return !isQuarantined(n) })
}

// replayAndSave brings one stored room up to date.
func (t *Tails) replayAndSave(ctx context.Context, room string, files bool, to Storage) (Replayed, error) {
	memory, err := t.Reserve(ctx, room)
	if err != nil {
		return Replayed{}, err
	}
	defer memory.Release()
	stored, err := to.Load(ctx, room)
	if err != nil {
		return Replayed{}, err
	}
	r, err := t.replay(ctx, room, stored, files)
	if r.Changed {
		err = to.Save(ctx, room, r)
	}
	return r, err
}
