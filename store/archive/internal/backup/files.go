package backup

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"

	"golang.org/x/sync/errgroup"

	"github.com/weftsync/weft/internal/storage/filestore"
	"github.com/weftsync/weft/store/archive/internal/format"
	"github.com/weftsync/weft/store/archive/internal/objects"
	"github.com/weftsync/weft/store/archive/internal/rooms"
)

// eachFileRoom calls do in parallel for each selected room that has files, and stops at the first error.
func (w *walk) eachFileRoom(ctx context.Context, files *filestore.Store, do func(context.Context, filestore.Room) error) error {
	g, ctx := errgroup.WithContext(ctx)
	g.SetLimit(maxConcurrentRooms)
	for r, err := range files.Rooms(ctx, "") {
		switch {
		case errors.Is(err, filestore.ErrDamaged):
			w.problem(err)
		case err != nil:
			return cmp.Or(g.Wait(), err)
		case w.selects(r.ID):
			g.Go(func() error { return do(ctx, r) })
		}
	}
	return g.Wait()
}

// addFile reports a file, which counts as one object. A file that was removed meanwhile is no problem.
func (w *walk) addFile(room, id string, size int64, err error) {
	switch {
	case errors.Is(err, filestore.ErrNoFile):
	case errors.Is(err, filestore.ErrDamaged):
		w.add(Progress{Room: room, Err: fmt.Errorf("file %s: %w; see docs/files.md#a-damaged-file", id, err)})
	case err != nil:
		w.add(Progress{Room: room, Err: fmt.Errorf("file %s: %w", id, err)})
	default:
		w.add(Progress{Room: room, Objects: 1, Bytes: size})
	}
}

// verifyFiles reads every file, and compares it with its checksums.
func (w *walk) verifyFiles(ctx context.Context, st *rooms.Store) error {
	return w.eachFileRoom(ctx, st.Files(), func(ctx context.Context, r filestore.Room) error {
		ids, err := r.IDs(ctx)
		for _, id := range ids {
			info, err := filestore.Verify(ctx, r, id)
			if ctx.Err() != nil {
				return ctx.Err()
			}
			w.addFile(r.ID, id, info.Size, err)
		}
		return err
	})
}

// copyFiles follows the copying of the rooms, so that the target has every file that was uploaded for their documents.
func (c *copier) copyFiles(ctx context.Context) error {
	from := c.from.Files()
	to := c.to.Files()
	err := c.eachFileRoom(ctx, from, func(ctx context.Context, source filestore.Room) error {
		if erased, err := c.lastErasure(ctx, source.ID); err != nil || source.Erased < erased {
			return err
		}
		ids, err := source.IDs(ctx)
		for _, id := range ids {
			if err := c.copyFile(ctx, source, to.Room(source.ID, source.Erased), id); err != nil {
				return err
			}
		}
		return err
	})
	if err != nil {
		return err
	}
	return c.eachFileRoom(ctx, to, func(ctx context.Context, target filestore.Room) error {
		switch erased, err := c.lastErasure(ctx, target.ID); {
		case err != nil:
			return err
		case target.Erased < erased:
			return to.Erase(ctx, target.ID, erased)
		}
		return c.dropFiles(ctx, from.Room(target.ID, target.Erased), target)
	})
}

// lastErasure returns the timestamp of a room's latest erasure that either side knows of.
func (c *copier) lastErasure(ctx context.Context, id string) (erased int64, err error) {
	for _, st := range []*rooms.Store{c.from, c.to} {
		h, err := st.ReadHead(ctx, id)
		if objects.IgnoreDamage(err) != nil { // copyRooms has reported damage
			return 0, err
		}
		if h != nil {
			erased = max(erased, h.Erased)
		}
	}
	return erased, nil
}

// copyFile ensures that the target has a file intact. It reports a problem of the file, and returns the failure of a store.
func (c *copier) copyFile(ctx context.Context, source, target filestore.Room, id string) error {
	info, err := source.Stat(ctx, id)
	if err == nil {
		var current bool
		if current, err = c.checkFile(ctx, target, info); current {
			return nil
		}
	}
	if err == nil {
		_, err = filestore.Copy(ctx, source, target, id)
	}
	if err != nil && !errors.Is(err, filestore.ErrDamaged) && !errors.Is(err, filestore.ErrNoFile) && !errors.Is(err, ErrKept) {
		return err
	}
	c.addFile(source.ID, id, info.Size, err)
	return nil
}

// checkFile reports whether the target has a file already. If not, it frees the file's id there, unless that loses data.
func (c *copier) checkFile(ctx context.Context, target filestore.Room, file filestore.Info) (current bool, err error) {
	held, err := target.Stat(ctx, file.ID)
	if err == nil && !c.Quick {
		_, err = filestore.Verify(ctx, target, file.ID)
	}
	switch {
	case errors.Is(err, filestore.ErrNoFile):
		return false, nil
	case errors.Is(err, filestore.ErrDamaged):
	case err != nil:
		return false, err
	case held.SHA256 == file.SHA256:
		return true, nil
	case !slices.Contains(c.Replace, target.ID):
		return false, errLostFiles("has other bytes under this id")
	}
	return false, target.Remove(ctx, file.ID)
}

// dropFiles removes the target's files that the source has pruned. It keeps and reports those that the room still names.
func (c *copier) dropFiles(ctx context.Context, source, target filestore.Room) error {
	held, err := target.IDs(ctx)
	if err != nil {
		return err
	}
	wanted, err := source.IDs(ctx)
	if err != nil {
		return err
	}
	extra := format.Without(held, wanted)
	unused := extra
	if !slices.Contains(c.Replace, target.ID) {
		unused, err = filestore.Unnamed(extra, c.to.History(ctx, target.ID))
		if objects.IgnoreDamage(err) != nil { // a damaged history may name any file
			return err
		}
	}
	for _, id := range unused {
		if err := target.Remove(ctx, id); err != nil {
			return err
		}
	}
	if lost := format.Without(extra, unused); len(lost) > 0 {
		c.add(Progress{Room: target.ID, Err: errLostFiles(fmt.Sprintf("lacks files that the room names (%d, such as %s)", len(lost), lost[0]))})
	}
	if c.Quick {
		return nil
	}
	_, _, err = target.RemoveUnused(ctx, filestore.Pruning{}) // no file is that old, so only the leftovers of interrupted copies go
	return err
}

func errLostFiles(what string) error {
	return fmt.Errorf("the archive %s, so %w: see docs/files.md#a-damaged-file; "+
		"if the room is now as it should be, `--replace ROOM` gives up what only the backup has", what, ErrKept)
}
