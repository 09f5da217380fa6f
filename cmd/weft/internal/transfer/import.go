package transfer

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/weftsync/weft/cmd/weft/internal/api"
	"github.com/weftsync/weft/internal/engine/document"
	"github.com/weftsync/weft/internal/engine/meta"
	"github.com/weftsync/weft/internal/engine/rules"
	"github.com/weftsync/weft/room"
)

// Rooms is a collection of rooms. Its methods match those of [room.Host], and changes are durable
// once they return.
type Rooms interface {
	Exporter
	room.Moderator
	Restore(ctx context.Context, room string, r room.Restore) (room.Restored, error)
	Document(ctx context.Context, room string, keys ...string) (*room.Snapshot, error)
	Create(ctx context.Context, room string, s *room.Snapshot) (room.Info, error)
	Delete(ctx context.Context, room string, closedFor time.Duration) error
}

// Destination is where rooms are imported to.
type Destination struct {
	Rooms       Rooms
	Revocations Revocations
	// Preview returns a document as the destination's rules would repair it. It is nil if they repair nothing.
	Preview func(context.Context, *room.Snapshot) (*room.Snapshot, rules.List, error)
}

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

// Import copies all that a source has to a destination. Revocations go first, so that they protect
// the rooms as these appear.
func (j *Job) Import(ctx context.Context, from Source, to Destination, o ImportOptions) error {
	j.unlisted(ctx, from)
	j.revocations(Created, func() (int, error) { return importRevocations(ctx, from.Revocations, to.Revocations, o) })
	err := j.run(ctx, allIDs(ctx, from, ""), func(ctx context.Context, id string) (Result, error) {
		s, err := from.Export(ctx, id)
		if err != nil {
			return "", err
		}
		a := &roomImport{to: to.Rooms, id: id, file: s, wanted: s, ImportOptions: o}
		var repairs rules.List
		if to.Preview != nil && !s.OnlyBans() {
			if a.wanted, repairs, err = to.Preview(ctx, s); err != nil {
				return "", err
			}
		}
		ctx, made := api.WithRepairs(ctx)
		result, err := a.run(ctx)
		if len(made.Items) > len(repairs.Items) { // a preview in parts does not find all
			repairs = *made
		}
		if err == nil && repairs.Items != nil && (result == Created || result == Restored) {
			j.reportMu.Lock()
			defer j.reportMu.Unlock()
			j.Repaired(id, repairs)
		}
		return result, err
	})
	if err != nil {
		return err
	}
	return j.copyFiles(ctx, from.Files, FilesAt(to.Rooms), o)
}

// roomImport is the import of one room.
type roomImport struct {
	to   Rooms
	id   string
	file *room.Snapshot
	// wanted is the file's document as the rules leave it.
	wanted *room.Snapshot
	ImportOptions
}

func (a *roomImport) run(ctx context.Context) (result Result, err error) {
	switch {
	case a.file.OnlyBans():
		result = Unchanged
	case a.file.Deleted():
		result, err = a.deletion(ctx)
	default:
		result, err = a.document(ctx)
	}
	if err != nil || result == Skipped {
		return result, err
	}
	lacked, err := importMeasures(ctx, a.to, a.id, a.file, a.DryRun)
	if a.DryRun && result != Unchanged && errors.Is(err, room.ErrDamaged) { // the real run has restored the room by now
		return result, nil
	}
	if lacked && result == Unchanged {
		result = Restored
	}
	if err != nil || !a.Verify || a.DryRun {
		return result, err
	}
	return result, a.verify(ctx)
}

// document imports a room that exists.
func (a *roomImport) document(ctx context.Context) (Result, error) {
	err := a.create(ctx)
	if !errors.Is(err, room.ErrExists) {
		return Created, err
	}
	// Every later state of a room descends from its backup, so that does not show whether an interrupted run has
	// restored it.
	if a.IfExists == IsRestored {
		result, _, err := Restore(ctx, a.to, a.id, room.Restore{Document: a.wanted, DryRun: a.DryRun})
		return result, err
	}
	if a.Resume {
		switch is, err := a.to.Document(ctx, a.id); {
		case errors.Is(err, room.ErrDamaged):
		case err != nil || is.Continues(a.wanted) || sameContent(is, a.wanted):
			return Unchanged, err
		case lacksParts(is, a.wanted):
			result, _, err := Restore(ctx, a.to, a.id, room.Restore{Document: a.wanted, DryRun: a.DryRun})
			return result, err
		}
	}
	return a.conflict()
}

// deletion imports a deleted room: it creates the room from its tombstones, which keep a page that
// returns from bringing anything back, and deletes it again.
func (a *roomImport) deletion(ctx context.Context) (Result, error) {
	is, unread := a.to.Export(ctx, a.id)
	if is != nil && is.Deleted() { // after an error, the attempt to create it gives a better one
		return Unchanged, nil
	}
	err := a.create(ctx)
	if errors.Is(err, room.ErrExists) {
		if err = nil; a.IfExists != IsRestored && !a.halfDeleted(ctx) {
			return a.conflict()
		}
		if unread != nil && !a.DryRun { // a damaged room can be restored, but not deleted
			_, _, err = Restore(ctx, a.to, a.id, room.Restore{Document: a.wanted})
		}
	}
	if err != nil || a.DryRun {
		return Deleted, err
	}
	return Deleted, a.to.Delete(ctx, a.id, max(0, time.Until(meta.FromClock(a.file.ClosedUntil()))))
}

// halfDeleted reports whether the run that is being resumed created the room, and stopped before it
// deleted it.
func (a *roomImport) halfDeleted(ctx context.Context) bool {
	if !a.Resume {
		return false
	}
	is, err := a.to.Document(ctx, a.id)
	return err == nil && is.Timestamp() == a.file.Timestamp() && sameContent(is, a.file)
}

func (a *roomImport) create(ctx context.Context) error {
	if !a.DryRun {
		_, err := a.to.Create(ctx, a.id, a.file)
		return err
	}
	_, err := a.to.Document(ctx, a.id, "")
	if err == nil || errors.Is(err, room.ErrDamaged) {
		return room.ErrExists
	}
	if errors.Is(err, room.ErrNoRoom) {
		return nil
	}
	return err
}

// conflict returns the outcome for a room that exists and is to be left as it is.
func (a *roomImport) conflict() (Result, error) {
	if a.IfExists == IsSkipped {
		return Skipped, nil
	}
	return "", fmt.Errorf("%w: --if-exists skip leaves it unchanged, --if-exists restore makes it match its file, --resume completes an earlier import; if it is damaged, try `weft archive repair` first", room.ErrExists)
}

// verify compares the room's content with its file.
func (a *roomImport) verify(ctx context.Context) error {
	is, err := a.to.Document(ctx, a.id)
	switch {
	case a.file.OnlyBans(), a.file.Deleted() && errors.Is(err, room.ErrNoRoom):
	case err != nil:
		return fmt.Errorf("it cannot be read back: %w", err)
	case a.file.Deleted():
		return errors.New("it exists, but its file says that it was deleted; someone may have joined or created it")
	case !sameContent(is, a.wanted):
		return errors.New("its document differs from its file; someone may have edited it")
	}
	lacks, err := measuresToImport(ctx, a.to, a.id, a.file, time.Now().Add(expiryTolerance))
	if err == nil && len(lacks) > 0 {
		err = errors.New("it lacks bans or grants that its file has")
	}
	return err
}

func sameContent(is, file *room.Snapshot) bool { return string(room.Difference(is, file)) == "[]" }

// lacksParts reports whether a room is what an interrupted import in parts leaves: it has nothing that its file lacks, and has
// never had the rest.
func lacksParts(is, file *room.Snapshot) bool {
	_, n := document.CountedDifference(is, file)
	return is.Timestamp() >= file.Timestamp() && n.Changed+n.Deleted == 0 && is.Len()+n.Created <= file.Len()
}
