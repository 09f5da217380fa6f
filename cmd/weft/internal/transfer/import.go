package transfer

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/weftsync/weft/room"
)

// IfExists says what to do with a room that already exists.
type IfExists string

// The values of IfExists.
const (
	IsFailure  IfExists = "fail"
	IsSkipped  IfExists = "skip"
	IsRestored IfExists = "restore"
)

// ImportOptions says how rooms are imported.
type ImportOptions struct {
	IfExists IfExists
	DryRun   bool // only report what would happen
	Verify   bool // read back what was written
	Resume   bool // treat rooms from an earlier import as done, not as conflicts
}

// Import copies the rooms of a source to a destination.
func (j *Job) Import(ctx context.Context, from Source, to Rooms, o ImportOptions) error {
	return j.run(ctx, from.IDs, func(ctx context.Context, id string) (Result, error) {
		s, err := from.Load(ctx, id)
		if err != nil {
			return "", err
		}
		result, err := bring(ctx, to, id, s, o)
		if err != nil || !o.Verify || o.DryRun || result == Skipped {
			return result, err
		}
		return result, verify(ctx, to, id, s)
	})
}

func bring(ctx context.Context, to Rooms, id string, s *room.Snapshot, o ImportOptions) (Result, error) {
	var err error
	if o.DryRun {
		if _, err = to.Document(ctx, id, ""); err == nil {
			err = room.ErrExists
		} else if errors.Is(err, room.ErrNoRoom) {
			err = nil
		}
	} else {
		_, err = to.Create(ctx, id, s)
	}
	if !errors.Is(err, room.ErrExists) {
		return Created, err
	}
	if o.Resume {
		if is, err := to.Document(ctx, id); err != nil || is.Continues(s) {
			return Unchanged, err
		}
	}
	switch {
	case o.IfExists == IsSkipped:
		return Skipped, nil
	case o.IfExists == IsFailure:
		return "", errExists
	case o.DryRun:
		is, err := to.Document(ctx, id)
		if err != nil || string(room.Difference(is, s)) == "[]" {
			return Unchanged, err
		}
		return Restored, nil
	}
	result, _, err := Restore(ctx, to, id, s)
	return result, err
}

var errExists = fmt.Errorf("%w: --if-exists skip leaves it unchanged, --if-exists restore makes it match its file", room.ErrExists)

// verify compares a room with the imported snapshot, allowing for later edits.
func verify(ctx context.Context, to Rooms, id string, s *room.Snapshot) error {
	is, err := to.Document(ctx, id)
	if err != nil {
		return fmt.Errorf("it cannot be read back: %w", err)
	}
	if !is.Continues(s) && string(room.Difference(is, s)) != "[]" {
		return errors.New("the document read back differs from what was written; someone may be editing the room")
	}
	return nil
}

// mostTries limits how often a restore starts over because of concurrent edits. tryAgain is the
// longest delay between attempts.
const (
	mostTries = 100
	tryAgain  = 100 * time.Millisecond
)

// Restore makes a room's document match a snapshot. It does so with new edits, so connected clients
// see the change and reconnecting clients do not undo it. It creates the room if needed, and
// returns the document's timestamp.
func Restore(ctx context.Context, to Rooms, id string, s *room.Snapshot) (_ Result, timestamp int64, err error) {
	for try := range mostTries {
		is, err := to.Document(ctx, id)
		if errors.Is(err, room.ErrNoRoom) {
			info, err := to.Create(ctx, id, s)
			if errors.Is(err, room.ErrExists) {
				continue
			}
			return Created, info.Timestamp, err
		}
		if err != nil {
			return "", 0, err
		}
		patches, at := room.Difference(is, s), is.Timestamp()
		if string(patches) == "[]" {
			return Unchanged, at, nil
		}
		timestamp, err := to.Write(ctx, id, room.Write{Patches: patches, If: &at})
		if !errors.Is(err, room.ErrChanged) {
			return Restored, timestamp, err
		}
		select {
		case <-ctx.Done():
			return "", 0, context.Cause(ctx)
		case <-time.After(min(time.Duration(try)*time.Millisecond, tryAgain)):
		}
	}
	return "", 0, errors.New("the room was edited during every attempt to write it: try again when it is quieter")
}
