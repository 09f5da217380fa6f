package transfer

import (
	"context"
	"errors"

	"github.com/weftsync/weft/internal/engine"
	"github.com/weftsync/weft/internal/engine/document"
	"github.com/weftsync/weft/internal/engine/meta"
	"github.com/weftsync/weft/room"
)

// Restore makes a room's document match a snapshot; see [room.Host.Restore]. It creates the room if
// needed. A damaged room always counts as restored, and its dry run counts the whole document as new.
func Restore(ctx context.Context, to Rooms, id string, r room.Restore) (Result, room.Restored, error) {
	_, err := to.Document(ctx, id, "") // the restore reports any other failure
	damaged := errors.Is(err, room.ErrDamaged)
	done, err := to.Restore(ctx, id, r)
	switch {
	case r.DryRun && errors.Is(err, room.ErrDamaged): // only the real call salvages the room
		return Restored, allNew(r.Document), nil
	case r.DryRun && errors.Is(err, room.ErrNoRoom):
		return Created, allNew(r.Document), nil
	case errors.Is(err, room.ErrNoRoom):
		if info, err := to.Create(ctx, id, r.Document); !errors.Is(err, room.ErrExists) {
			done = allNew(r.Document)
			done.Timestamp, done.Created = info.Timestamp, info.Keys
			return Created, done, err
		}
		done, err = to.Restore(ctx, id, r)
	}
	if done.Created+done.Changed+done.Deleted == 0 && !damaged {
		return Unchanged, done, err
	}
	return Restored, done, err
}

// allNew counts a document as if it went into an empty room.
func allNew(s *room.Snapshot) room.Restored {
	info, _ := engine.StoredInfo(s, nil)
	return room.Restored{Timestamp: info.Timestamp, Created: info.Keys, Entities: meta.Counts{Created: len(document.Entities(s))}}
}
