// Package backup copies an archive to another location with [Copy], and checks an archive or a copy with [Verify]. Both
// only read the source, so they need no lease and may run beside nodes.
//
// A copy never makes its target worse, because the source may be damaged or rolled back. A room in the target is
// replaced (room.go) only if the source's room is a continuation of it (continuation.go), and the target keeps the
// revocations that the source has lost.
package backup

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"sync/atomic"
	"time"

	"github.com/weftsync/weft/store/archive/internal/format"
	"github.com/weftsync/weft/store/archive/internal/objects"
	"github.com/weftsync/weft/store/archive/internal/rooms"
)

// Options mirrors archive.CopyOptions, which documents the fields.
type Options struct {
	Replace []string
	Quick   bool
	Prefix  string
}

// These errors mark problems that repeating the copy would not solve, so they do not leave the target unfinished.
var (
	ErrKept         = errors.New("the copy keeps what it had")
	errCopiedDamage = errors.New("the copy has the same damage")
)

// Copy brings target, which must be empty or an unused earlier copy, up to date with st, and sets target.ID. It reports
// each problem and continues. report may be nil.
func Copy(ctx context.Context, st, target *rooms.Store, log Log, o Options, report func(Progress)) error {
	target.ID = st.ID
	source, _, err := st.ReadLeaseRecord(ctx)
	if err != nil {
		return err
	}
	if o.Prefix != "" {
		target.ID, source.Cluster = format.PartID(st.ID, o.Prefix), ""
	}
	if len(o.Prefix) > format.MaxID {
		return fmt.Errorf("the prefix is longer than any room's id, which has at most %d bytes", format.MaxID)
	}
	c := &copier{Options: o, from: st, to: target, log: log, walk: walk{report: report, prefix: o.Prefix}}
	if err := c.prepareTarget(ctx); err != nil {
		return err
	}
	c.problem(log.Err)
	if err := c.copyRooms(ctx); err != nil {
		return err
	}
	if o.Prefix == "" {
		c.problem(c.trackFailure(c.copyMetadata(ctx)))
	}
	c.problem(c.trackFailure(c.copyNotes(ctx)))
	c.problem(c.trackFailure(c.copyFiles(ctx)))
	if err := st.CheckPresent(ctx); err != nil || c.failed.Load() {
		return cmp.Or(c.err(), err)
	}
	return cmp.Or(c.finish(ctx, source), c.err())
}

// copier holds the state of one call of [Copy].
type copier struct {
	Options
	walk
	from, to *rooms.Store
	log      Log
	failed   atomic.Bool // a request has failed, so the target may be incomplete
}

// trackFailure returns err, and remembers whether err may have left the target incomplete.
func (c *copier) trackFailure(err error) error {
	if err != nil && !errors.Is(err, errCopiedDamage) && !errors.Is(err, ErrKept) && !errors.Is(err, errNotReplayed) {
		c.failed.Store(true)
	}
	return err
}

// copyRooms visits the rooms of the log, the other rooms of the source, and then the rooms that only the target has.
func (c *copier) copyRooms(ctx context.Context) (err error) {
	var headless rooms.Folders
	if c.Prefix == "" { // only its head says which room a folder belongs to
		if headless, err = c.from.DataFolders(ctx); err != nil {
			return err
		}
	}
	copyRoom := func(id string, p *Progress) error { return c.trackFailure(c.copyRoom(ctx, id, p)) }
	if err := c.eachRoom(ctx, c.log.keys(), copyRoom); err != nil {
		return err
	}
	inSource := map[string]bool{}
	err = c.from.EachListing(ctx, format.HeadsAround(c.Prefix), func(keys []string) error {
		if _, _, err := checkTarget(ctx, c.to); err != nil {
			return err
		}
		for _, key := range keys {
			inSource[key] = true
		}
		headless.DropHeads(keys)
		return c.eachRoom(ctx, c.log.others(keys), copyRoom)
	})
	if err != nil {
		return err
	}
	err = c.to.EachListing(ctx, format.HeadsAround(c.Prefix), func(keys []string) error {
		keys = slices.DeleteFunc(slices.Clone(keys), func(key string) bool { return inSource[key] })
		headless.DropHeads(keys)
		return c.eachRoom(ctx, c.log.others(keys), copyRoom)
	})
	if err != nil {
		return err
	}
	return c.from.EachHeadless(ctx, headless, func(folder string, damage error) {
		var p Progress
		p.Err = c.trackFailure(cmp.Or(c.copyUnchecked(ctx, folder, &p), fmt.Errorf("%w; %w", damage, errCopiedDamage)))
		c.add(p)
	})
}

// finish marks the target as complete, so that nodes accept it. source was read before the rooms were listed.
func (c *copier) finish(ctx context.Context, source format.LeaseRecord) error {
	return objects.Retry(func() error {
		was, tag, err := checkTarget(ctx, c.to)
		rec := was
		rec.Unfinished, rec.Cluster, rec.WentBack = false, source.Cluster, max(rec.WentBack, source.WentBack)
		if err != nil || rec == was {
			return err
		}
		return c.to.PutLeaseRecord(ctx, rec, tag)
	})
}

// checkTarget returns the target's lease record. It fails if the target is another archive, or a node has used it.
func checkTarget(ctx context.Context, st *rooms.Store) (format.LeaseRecord, format.Tag, error) {
	rec, tag, err := st.ReadAnyLeaseRecord(ctx)
	switch {
	case err != nil:
	case rec.ID != st.ID:
		err = objects.Unfit("%s is another archive, or a copy with another prefix: copy to an empty location, on which `weft archive init` has not been run", st.Location)
	case rec.Holder.Kind != "":
		err = objects.Unfit("%s is or was in use by a %s: check that --to names the backup; "+
			"to restore a backup, copy it to an empty location and start the servers there", st.Location, rec.Holder.Kind)
	}
	return rec, tag, err
}

// prepareTarget checks the target, and marks an empty location as an unfinished copy.
func (c *copier) prepareTarget(ctx context.Context) error {
	st := c.to
	_, _, err := checkTarget(ctx, st)
	if err == nil {
		return st.CheckConditionalWrites(ctx)
	} else if !errors.Is(err, objects.ErrNotFound) {
		return err
	}
	if err := c.checkNewPrefix(ctx); err != nil {
		return err
	}
	if heads, err := st.List(ctx, format.HeadsPrefix, "", 1); err != nil {
		return err
	} else if len(heads) > 0 {
		return objects.Unfit("%s has rooms but no marker, so they may be another archive's: copy to an empty location", st.Location)
	}
	if err := st.CheckConditionalWrites(ctx); err != nil {
		return err
	}
	return st.PutLeaseRecord(ctx, format.LeaseRecord{ID: st.ID, Format: format.Version, Unfinished: true}, "")
}

// copyNotes copies the erasure notes, so that a node that uses the copy makes the pending second sweeps.
func (c *copier) copyNotes(ctx context.Context) error {
	return c.from.EachKey(ctx, format.ErasedPrefix, func(key string) error {
		if _, _, err := c.to.ReadNote(ctx, key); err == nil {
			return nil
		}
		if c.Prefix != "" {
			switch id, _, err := c.from.ReadNote(ctx, key); {
			case errors.Is(err, objects.ErrNotFound):
				return nil
			case !c.selects(id): // or the note is damaged, and may be about any room
				return objects.IgnoreDamage(err)
			}
		}
		return c.copyBytes(ctx, key, format.MaxNote, new(Progress))
	})
}

// copyMetadata gives the target the source's metadata, but keeps the revocations that the source has lost.
func (c *copier) copyMetadata(ctx context.Context) error {
	source, _, damage := c.from.ReadMetadata(ctx)
	_, _, err := c.to.ReadMetadata(ctx)
	switch absent := errors.Is(err, objects.ErrNotFound); {
	case err != nil && !absent && !objects.IsDamage(err):
		return err
	case objects.IsDamage(damage) && absent: // without any metadata, a server on the copy would admit revoked users
		return cmp.Or(c.copyBytes(ctx, format.MetadataKey, format.MaxMetadata, new(Progress)), fmt.Errorf("%w; %w", damage, errCopiedDamage))
	case objects.IsDamage(damage):
		return fmt.Errorf("%w; %w", damage, ErrKept)
	case damage != nil && !errors.Is(damage, objects.ErrNotFound):
		return damage
	case objects.IsDamage(err):
		return c.copyBytes(ctx, format.MetadataKey, format.MaxMetadata, new(Progress))
	}
	var lost []string
	now := time.Now()
	err = c.to.UpdateMetadata(ctx, func(context.Context) error { return nil }, func(target map[string]string) {
		lost = nil
		next := maps.Clone(source)
		maps.DeleteFunc(next, func(name, text string) bool { // only the target knows that this revocation was lifted
			return objects.ParseRevocation(target[objects.TombstonePrefix+name]).Set.After(objects.ParseRevocation(text).Set)
		})
		for name, text := range target {
			t := objects.ParseRevocation(text)
			if !t.Until.After(now) || !t.Set.After(objects.ParseRevocation(source[name]).Set) || !t.Set.After(objects.ParseRevocation(source[objects.TombstonePrefix+name]).Set) {
				continue
			}
			if next[name] = text; t.Active(now) && !objects.IsTombstone(name, text) {
				lost = append(lost, name)
			}
		}
		clear(target)
		maps.Copy(target, next)
	})
	if err != nil || len(lost) == 0 {
		return err
	}
	slices.Sort(lost)
	return fmt.Errorf("the archive has lost revocations (%d, such as %.40q), so %w: check that --to names the backup; "+
		"if it does, revoke them again", len(lost), lost[:min(len(lost), 3)], ErrKept)
}
