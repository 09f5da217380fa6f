package transfer

import (
	"context"
	"errors"
	"time"

	"github.com/weftsync/weft/internal/engine/document"
	"github.com/weftsync/weft/internal/engine/meta"
	"github.com/weftsync/weft/internal/storage"
	"github.com/weftsync/weft/room"
)

// ErrDiverged is the error for a room that was edited both in a folder and elsewhere.
var ErrDiverged = errors.New("the folder and the archive each have changes that the other lacks")

// TakeOver gives a storage that no room is using all that a source has and it lacks. Unlike an import,
// it stores each room as it is, so the room's clients continue where they were. It never replaces a
// state that the source's does not continue: such a room fails with [ErrDiverged].
func (j *Job) TakeOver(ctx context.Context, from Source, to room.Storage, revocations Revocations) error {
	j.revocations(Created, func() (int, error) { return importRevocations(ctx, from.Revocations, revocations, ImportOptions{}) })
	err := j.run(ctx, allIDs(ctx, from, ""), func(ctx context.Context, id string) (Result, error) {
		file, err := from.Export(ctx, id)
		if err != nil {
			return "", err
		}
		held, err := to.Load(ctx, id)
		switch {
		case err != nil:
			return "", err
		case held == nil:
			return Created, to.Save(ctx, id, file)
		case follows(held, file) && held.Erased() > file.Erased(): // its files must not come back
			return Skipped, nil
		case follows(held, file):
			return Unchanged, nil
		case follows(file, held):
			return Restored, to.Save(ctx, id, withMeasuresOf(file, held))
		case !sameContent(held, file):
			return "", ErrDiverged
		case held.Timestamp() == file.Timestamp() && file.ClosedUntil() > held.ClosedUntil():
			return Restored, to.Save(ctx, id, withMeasuresOf(file, held))
		}
		if more := withMeasuresOf(held, file); more != held {
			return Restored, to.Save(ctx, id, more)
		}
		return Unchanged, nil
	})
	if err != nil {
		return err
	}
	return j.copyFiles(ctx, from.Files, storedFiles(storage.Describe(to).Files, erasureIn(to.Load)), ImportOptions{})
}

// withMeasuresOf adds to s the bans and grants of other that are in effect. It returns s itself if it lacks none.
func withMeasuresOf(s, other *room.Snapshot) *room.Snapshot {
	lacks := missingMeasures(document.MeasuresOf(other), document.MeasuresOf(s), time.Now())
	if len(lacks) == 0 {
		return s
	}
	return document.WithRecord(s, meta.AddMeasures(document.RecordOf(s), lacks))
}

// follows reports whether s is a later state of the room than earlier, and has all of its changes.
func follows(s, earlier *room.Snapshot) bool {
	return s.Timestamp() > earlier.Timestamp() && s.Follows(earlier.Timestamp()) && s.Continues(earlier)
}
