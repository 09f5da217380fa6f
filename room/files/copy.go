package files

import (
	"cmp"
	"context"
	"errors"
	"fmt"

	"golang.org/x/sync/errgroup"

	"github.com/weftsync/weft/internal/driver"
	"github.com/weftsync/weft/internal/filestore"
	"github.com/weftsync/weft/room"
)

const copiesAtOnce = 4

// Copy gives a room that is about to be created all files of another, under the same ids. The two rooms share nothing
// afterwards. If there is something to copy and the room exists, Copy returns [room.ErrExists]. A repeat continues it.
func (s *Service) Copy(ctx context.Context, from, to string) error {
	if has, err := s.host.Files.Has(ctx, from); !has {
		return err
	}
	source, err := s.enter(ctx, from, always)
	if err != nil {
		return err
	}
	target, err := s.enter(ctx, to, unlessExists)
	if err != nil {
		return err
	}
	list, err := source.All(ctx)
	if err != nil {
		return err
	}
	g, copying := errgroup.WithContext(ctx)
	g.SetLimit(copiesAtOnce)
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
	if held, err := to.Stat(ctx, file.ID); err == nil && held.SHA256 == file.SHA256 {
		return nil
	}
	if !s.hasSpace(file.Size) {
		return room.ErrNoSpace
	}
	for _, d := range []direction{download, upload} {
		end, err := s.begin(d)
		if err != nil {
			return err
		}
		defer end()
	}
	_, err := filestore.Copy(ctx, from, to, file.ID)
	return err
}
