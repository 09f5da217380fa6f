package archive

import (
	"context"
	"errors"
	"time"

	"github.com/weftsync/weft/store/archive/internal/backup"
	"github.com/weftsync/weft/store/archive/internal/repair"
)

// Tend does the periodic maintenance: it sweeps erased rooms a second time, deletes webhooks that no node has taken, and
// thins the history of idle rooms. One node calls it every few minutes. It makes three requests if nothing is due.
func (a *Archive) Tend(ctx context.Context, now time.Time) error {
	return errors.Join(a.store.SweepErased(ctx, now), a.Spool().expire(ctx, now), a.continueRound(ctx, now))
}

// Sweep deletes the objects of a room that its head does not reference, and the damaged objects that a repair kept from
// before an erasure. Any process may call it at any time.
func (a *Archive) Sweep(ctx context.Context, id string) error { return a.store.Sweep(ctx, id) }

// RepairOptions are the options of [Archive.Repair].
type RepairOptions struct {
	// Rooms are the rooms to repair. Empty means all rooms, and the objects that belong to no room.
	Rooms []string
	// From is a copy of the archive from which damaged objects are restored. It is only read, and may be nil.
	From *Archive
	// DryRun reports the outcome without changing anything.
	DryRun bool
}

// Repaired is the outcome of a repair for one room. Its texts are for people.
type Repaired struct {
	Room      string   // empty for the objects that belong to no room
	Timestamp int64    // the timestamp of the room's document after the repair
	Damaged   []string // the damage that was found; empty if the room is intact
	Lost      []string // the data that could not be recovered
	Err       error    // why the room was not repaired
}

// Repair reads every object of each room, brings a damaged room to its newest recoverable state, and keeps the damaged
// objects under damaged/. It reports each room, one call at a time, and continues after a room that fails. An error
// means that some rooms were not tried. Repair may run beside nodes.
func (a *Archive) Repair(ctx context.Context, o RepairOptions, report func(Repaired)) error {
	options := repair.Options{Rooms: o.Rooms, DryRun: o.DryRun}
	if o.From != nil {
		options.From = o.From.store
	}
	return repair.Run(ctx, a.store, options, func(r repair.Result) { report(Repaired(r)) })
}

// Salvage is a partial [Archive.Repair] without a backup: it makes a damaged room fit to be opened and written. It
// leaves damage in older history, so that a backup can still restore those objects. A host calls Salvage before it
// replaces or erases a room that it cannot open.
func (a *Archive) Salvage(ctx context.Context, id string) error {
	return repair.Partial(ctx, a.store, id)
}

// Progress is reported by [Archive.Verify] and [Archive.Copy] after each room, one call at a time. The
// numbers are totals so far.
type Progress struct {
	Room    string // empty for a problem that belongs to no room
	Rooms   int    // rooms visited, including rooms with problems
	Objects int    // objects read or copied, including heads; a file counts as one
	Skipped int    // rooms that were already up to date in the target of a copy
	Bytes   int64  // the stored size of the objects
	Err     error  // this room's problem
}

func forwardProgress(report func(Progress)) func(backup.Progress) {
	if report == nil {
		return nil
	}
	return func(p backup.Progress) { report(Progress(p)) }
}

// Verify reads every head, snapshot, segment and file, and checks that each snapshot plus the changes after it is the next
// snapshot. It reports damaged objects and rooms that have lost their head, and continues. The error is nil only if it
// has read everything and found no problem. It writes nothing, and may run beside nodes. It also checks a single
// node's write-ahead log. report may be nil.
func (a *Archive) Verify(ctx context.Context, report func(Progress)) error {
	return backup.Verify(ctx, a.store, a.readLog(ctx), forwardProgress(report))
}

// CopyOptions are the options of [Archive.CopyWith].
type CopyOptions struct {
	// Replace names rooms that are copied even if the target loses data that only it has. A named room that the archive
	// lacks is removed from the target.
	Replace []string
	// Quick trusts the objects that the target has. Otherwise each is read, and copied again if it is damaged.
	Quick bool
	// Prefix, unless it is empty, selects the rooms whose ids begin with it. The target is then an archive of its own, whose
	// id follows from this archive's id and the prefix. It gets no cluster name, no revocations and nothing about other rooms.
	// For a new target, the prefix must select a room, and must not end in a letter or digit: c1 would take c12 too.
	Prefix string
}

// Copy is [Archive.CopyWith] without options.
func (a *Archive) Copy(ctx context.Context, to Config, report func(Progress)) error {
	return a.CopyWith(ctx, to, CopyOptions{}, report)
}

// CopyWith copies the archive, with its id, to a location that is empty or holds an earlier copy that no node has used.
// Only objects that are missing or damaged in the target are copied, and erased content is removed from the target.
// Nodes may be running on the original: each room is copied in a state that it had during the call. That includes its
// changes in a single node's write-ahead log, which the target gets as saved changes.
//
// The target never gets worse. A room there is replaced only by an intact continuation of it, and a revocation
// is removed only if it has expired or was lifted. A damaged room that the target lacks is copied with its damage.
// Each such case is reported and makes the call fail, but the rest is copied and the target can be used.
//
// If a store fails, call CopyWith again: nodes refuse a new target until one call has reached every room. report
// may be nil.
func (a *Archive) CopyWith(ctx context.Context, to Config, o CopyOptions, report func(Progress)) error {
	target, err := newStore(to)
	if err != nil {
		return err
	}
	return backup.Copy(ctx, a.store, target, a.readLog(ctx), backup.Options(o), forwardProgress(report))
}
