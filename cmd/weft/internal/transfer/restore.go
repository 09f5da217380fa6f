package transfer

import (
	"context"
	"errors"
	"time"

	"github.com/weftsync/weft/internal/engine"
	"github.com/weftsync/weft/internal/engine/document"
	"github.com/weftsync/weft/internal/engine/meta"
	"github.com/weftsync/weft/internal/flow"
	"github.com/weftsync/weft/room"
)

// Restore makes a room's document match a snapshot; see [room.Restorer]. It creates the room if
// needed.
func Restore(ctx context.Context, to Rooms, id string, r room.Restore) (Result, room.Restored, error) {
	done, err := restore(ctx, to, id, r)
	if errors.Is(err, room.ErrNoRoom) {
		info, _ := engine.StoredInfo(r.Document, nil)
		if err = nil; !r.DryRun {
			info, err = to.Create(ctx, id, r.Document)
		}
		if !errors.Is(err, room.ErrExists) {
			entities := meta.Counts{Created: len(document.Entities(r.Document))}
			return Created, room.Restored{Timestamp: info.Timestamp, Created: info.Keys, Entities: entities}, err
		}
		done, err = restore(ctx, to, id, r)
	}
	if done.Created+done.Changed+done.Deleted == 0 {
		return Unchanged, done, err
	}
	return Restored, done, err
}

func restore(ctx context.Context, to Rooms, id string, r room.Restore) (room.Restored, error) {
	done, err := to.Restore(ctx, id, r)
	if errors.Is(err, room.ErrUpgrading) {
		return restoreByWrite(ctx, to, id, r)
	}
	return done, err
}

// mostTries limits how often restoreByWrite starts over because of concurrent edits.
const mostTries = 100

// restoreByWrite restores a room on a server of an earlier version: it reads the document, and writes
// the difference unless the document has changed meanwhile.
func restoreByWrite(ctx context.Context, to Rooms, id string, r room.Restore) (room.Restored, error) {
	for try := range mostTries {
		is, err := to.Document(ctx, id)
		if err != nil {
			return room.Restored{}, err
		}
		patches, done := document.CountedDifference(is, r.Document)
		at := is.Timestamp()
		if done.Timestamp = at; r.DryRun || string(patches) == "[]" {
			return done, nil
		}
		done.Timestamp, err = to.Write(ctx, id, room.Write{Patches: patches, If: &at})
		if !errors.Is(err, room.ErrChanged) {
			return done, err
		}
		if !flow.Sleep(ctx, time.Duration(try)*time.Millisecond, nil) {
			return room.Restored{}, context.Cause(ctx)
		}
	}
	return room.Restored{}, errors.New("the room was edited during every attempt to write it: try again when it is quieter, or upgrade the server")
}
