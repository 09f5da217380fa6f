package backup

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/weftsync/weft/internal/storage/filestore"
	"github.com/weftsync/weft/internal/text/naming"
	"github.com/weftsync/weft/store/archive/internal/format"
)

// checkNewPrefix refuses a prefix that is probably a mistake, before it is bound to the target for good.
func (c *copier) checkNewPrefix(ctx context.Context) error {
	if c.Prefix == "" {
		return nil
	}
	if err := naming.CheckPrefix(c.Prefix); err != nil {
		return fmt.Errorf("the prefix %w", err)
	}
	if found, err := c.selectsAny(ctx); found || err != nil {
		return err
	}
	return fmt.Errorf("no copy was made, since no room in the archive begins with %q: a prefix is no pattern, and a new room may not be archived yet", c.Prefix)
}

// selectsAny reports whether the source has a selected room, even one that is only in the log or has only files.
func (c *copier) selectsAny(ctx context.Context) (found bool, err error) {
	if slices.ContainsFunc(c.log.Rooms, c.selects) {
		return true, nil
	}
	err = c.from.EachKey(ctx, format.HeadsAround(c.Prefix), func(key string) error {
		id, ok := format.RoomOf(key)
		found = found || ok && c.selects(id)
		return nil
	})
	if found || err != nil {
		return found, err
	}
	for r, err := range c.from.Files().Rooms(ctx, "") {
		switch {
		case errors.Is(err, filestore.ErrDamaged): // it may be any room
		case err != nil:
			return false, err
		case c.selects(r.ID):
			return true, nil
		}
	}
	return false, nil
}
