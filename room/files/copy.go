package files

import (
	"cmp"
	"context"
	"errors"
	"fmt"

	"golang.org/x/sync/errgroup"

	"github.com/weftsync/weft/internal/driver"
	"github.com/weftsync/weft/internal/storage/filestore"
	"github.com/weftsync/weft/room"
)

// A call of Copy works on up to maxCopiesPerCall files, and all calls together on maxCopiesPerNode. The others wait without
// counting as transfers.
const maxCopiesPerCall, maxCopiesPerNode = 4, 8

// Copy gives a room that is about to be created all files of another, under the same ids. The two rooms share nothing
// afterwards. If there is something to copy and the room exists, Copy returns [room.ErrExists]. A repeat continues it.
func (s *Service) Copy(ctx context.Context, from, to string) error {
	kept := s.host.Files.ForCopies()
	if has, err := kept.Has(ctx, from); !has {
		return err
	}
	source, err := s.filesOf(ctx, from, always)
	if err != nil {
		return err
	}
	target, err := s.filesOf(ctx, to, unlessExists)
	if err != nil {
		return err
	}
	source, target = kept.Room(from, source.Erased), kept.Room(to, target.Erased)
	list, err := source.All(ctx)
	if err != nil {
		return err
	}
	g, copying := errgroup.WithContext(ctx)
	g.SetLimit(maxCopiesPerCall)
	for _, file := range list {
		g.Go(func() error {
			if err := s.copyFile(copying, source, target, file); err != nil && !errors.Is(err, ErrNoFile) {
				return fmt.Errorf("file %s: %w", file.ID, err)
			}
			return nil
		})
	}
	return cmp.Or(g.Wait(), s.confirm(context.WithoutCancel(ctx), target, always))
}

func unlessExists(s driver.Standing) error {
	if s.Exists {
		return room.ErrExists
	}
	return nil
}

func (s *Service) copyFile(ctx context.Context, from, to filestore.Room, file Info) error {
	if err := s.copying.Acquire(ctx); err != nil {
		return err
	}
	defer s.copying.Release()
	if held, err := to.Stat(ctx, file.ID); err == nil && held.SHA256 == file.SHA256 {
		return nil
	}
	if !s.host.HasSpace(max(file.Size, 0)) {
		return room.ErrNoSpace
	}
	for _, d := range []direction{download, upload} {
		end, err := s.begin(d)
		if err != nil {
			return err
		}
		defer end()
	}
	_, err := filestore.Copy(ctx, from.Through(s.cache), to, file.ID)
	return err
}
