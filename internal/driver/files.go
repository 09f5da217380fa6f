package driver

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/weftsync/weft/internal/engine/meta"
	"github.com/weftsync/weft/internal/engine/request"
)

// Standing is what decides who may use a room's files, and which files those are.
type Standing struct {
	// Record has the measures that are in effect, and Deleted and Erased.
	meta.Record
	Exists   bool
	Sessions int
	// Timestamp and LastChange are as in [meta.Info].
	Timestamp  int64
	LastChange *time.Time
}

// Standing asks a room, which need not exist, for its standing.
func (h Host) Standing(ctx context.Context, room string) (Standing, error) {
	a, err := h.send(ctx, room, &request.Request{Kind: request.AskBans, Whole: true})
	if a == nil || err != nil && !errors.Is(err, request.ErrNoRoom) {
		return Standing{}, err
	}
	record := meta.Record{Bans: a.Bans, Subjects: a.Subjects, Deleted: a.Removal.Deleted, Erased: a.Removal.Erased}
	return Standing{Record: record, Exists: err == nil, Sessions: a.Info.Sessions, Timestamp: a.Info.Timestamp, LastChange: a.Info.LastChange}, nil
}

// createForFiles creates a room that has nothing but files, so that it can be erased like any other. It returns
// [request.ErrNoRoom] if there are no files either.
func (h Host) createForFiles(ctx context.Context, room string) error {
	switch has, err := h.Files.Has(ctx, room); {
	case err != nil:
		return err
	case !has:
		return request.ErrNoRoom
	}
	if _, err := h.Create(ctx, room, nil); !errors.Is(err, request.ErrExists) {
		return err
	}
	return nil
}

// dropFiles follows a deletion or an erasure. Files go with a room's history, so in a storage without history they go
// now. An archive removes them when it sweeps or thins the room.
func (h Host) dropFiles(ctx context.Context, room string) error {
	if h.Files == nil || h.Files.InArchive() {
		return nil
	}
	if has, err := h.Files.Has(ctx, room); err == nil && !has {
		return nil
	}
	now, err := h.Standing(ctx, room)
	if err == nil {
		err = h.Files.Erase(ctx, room, now.Erased)
	}
	if err == nil && !now.Exists { // the request may have been a repeat, after the room was created again
		err = h.Files.Room(room, now.Erased).Clear(ctx)
	}
	if err != nil {
		return fmt.Errorf("the room is deleted, but its storage may still have its files: %w", err)
	}
	return nil
}
