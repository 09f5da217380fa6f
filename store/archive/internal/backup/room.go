package backup

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/weftsync/weft/store/archive/internal/format"
	"github.com/weftsync/weft/store/archive/internal/objects"
	"github.com/weftsync/weft/store/archive/internal/rooms"
)

// copyRoom brings one room of the target up to date, unless the target would lose data.
func (c *copier) copyRoom(ctx context.Context, id string, p *Progress) error {
	found := false
	err := c.log.withHead(ctx, c.from, id, func(view *rooms.Store, h *format.Head) error {
		found = true
		return headCopier{c.Options, view, c.to}.copyHead(ctx, id, h, p)
	})
	switch {
	case err == nil && !found && slices.Contains(c.Replace, id):
		existing, err := c.to.ListData(ctx, id)
		if err == nil {
			err = c.to.Remove(ctx, existing)
		}
		if err != nil {
			return err
		}
		return c.to.Remove(ctx, []string{format.HeadKey(id)})
	case err == nil && !found:
		if old, err := c.to.ReadHead(ctx, id); old == nil && err == nil && c.log.has(id) { // its changes have left nothing to store
			return nil
		}
		return errLost("this room")
	case !objects.IsDamage(err) || errors.Is(err, errCopiedDamage):
		return err
	}
	damage := err
	switch old, err := c.to.ReadHead(ctx, id); {
	case old != nil || objects.IsDamage(err):
		return fmt.Errorf("%w; %w", damage, ErrKept)
	case err != nil:
		return err
	}
	// The target lacks the room, so the damage is copied too. Otherwise the room would open there as an empty room.
	if err := c.copyUnchecked(ctx, format.DataPrefix(id), p); err != nil {
		return err
	}
	return cmp.Or(c.copyBytes(ctx, format.HeadKey(id), format.MaxHead, p), fmt.Errorf("%w; %w", damage, errCopiedDamage))
}

// errLost returns the error for a room in which the source has lost data that the target still has.
func errLost(what string) error {
	return fmt.Errorf("the archive has lost %s, so %w: check that --to names the backup; "+
		"if it does, see `weft archive repair --from BACKUP --dry-run`, or keep this backup and copy to an empty location; "+
		"if the room is now as it should be, `--replace ROOM` gives up what only the backup has", what, ErrKept)
}

// headCopier copies an intact room from the source, or from a preview of it.
type headCopier struct {
	Options
	from, to *rooms.Store
}

// copyHead copies a room's objects, then its head, and then deletes the target's unreferenced objects. In this order,
// an interrupted copy leaves the room readable.
func (c headCopier) copyHead(ctx context.Context, id string, h *format.Head, p *Progress) error {
	old, err := c.to.ReadHead(ctx, id)
	if err != nil && !objects.IsDamage(err) {
		return err
	}
	broken, same := err != nil, old != nil && old.Write == h.Write
	if h, err = c.from.Expand(ctx, id, h); err != nil {
		return err
	}
	if old != nil && !same && !slices.Contains(c.Replace, id) {
		if what, err := c.describeLoss(ctx, id, h, old); err != nil {
			return err
		} else if what != "" {
			return errLost(what)
		}
	}
	existing, err := c.to.ListData(ctx, id)
	if err != nil {
		return err
	}
	var shared error // damage to an object that both heads reference does not stop the rest of the copy
	for _, o := range h.Objects() {
		_, listed := slices.BinarySearch(existing, format.DataPrefix(id)+o.Name)
		if err := c.copyObject(ctx, id, o, listed, p); objects.IsDamage(err) && c.references(ctx, id, old, o) {
			shared = cmp.Or(shared, fmt.Errorf("%w; %w", err, errCopiedDamage))
		} else if err != nil {
			return err
		}
	}
	switch {
	case same:
		if p.Objects == 0 && shared == nil {
			p.Skipped = 1
		}
	case broken:
		err = overwrite(ctx, c.to, format.HeadKey(id), h.Body, format.MaxHead)
	default:
		_, err = c.to.Put(ctx, format.HeadKey(id), h.Body, cmp.Or(old, new(format.Head)).Tag)
	}
	if err != nil {
		return err
	} else if !same {
		p.count(int64(len(h.Body)))
	}
	// Unless this call has replaced a readable head, a repair may need the unreferenced objects, so they stay. After an
	// erasure they must always go, because an earlier call may have ended before it deleted them.
	if h.Erased == 0 && (same || old == nil) {
		return shared
	}
	return cmp.Or(c.to.Remove(ctx, format.Without(existing, h.ObjectKeys(id))), shared)
}

// references reports whether a head of the target, which may be nil, is known to reference an object.
func (c headCopier) references(ctx context.Context, id string, old *format.Head, o format.Object) bool {
	if old == nil {
		return false
	}
	all, _ := c.to.Expand(ctx, id, old) // on failure, the head's own entries are used
	return slices.Contains(cmp.Or(all, old).Objects(), o)
}

// copyObject ensures that the target has an intact object. listed says whether the key exists in the target.
func (c headCopier) copyObject(ctx context.Context, id string, o format.Object, listed bool, p *Progress) error {
	if listed && c.Quick {
		return nil
	} else if listed {
		if _, err := c.to.Download(ctx, id, o); !objects.IsDamage(err) {
			return err
		}
	}
	body, err := c.from.Download(ctx, id, o)
	if err != nil {
		return err
	}
	if key := format.DataPrefix(id) + o.Name; listed {
		err = overwrite(ctx, c.to, key, body, o.Stored)
	} else {
		_, err = c.to.Put(ctx, key, body, "")
	}
	if err == nil {
		p.count(o.Stored)
	}
	return err
}

// copyUnchecked copies the objects under a prefix that the target lacks, even if they are damaged.
func (c *copier) copyUnchecked(ctx context.Context, prefix string, p *Progress) error {
	return c.from.EachKey(ctx, prefix, func(key string) error {
		existing, err := c.to.List(ctx, key, "", 1)
		if err == nil && !slices.Contains(existing, key) {
			err = c.copyBytes(ctx, key, format.MaxObject, p)
		}
		return err
	})
}

// copyBytes copies an object without validating it. An object that no longer exists is skipped.
func (c *copier) copyBytes(ctx context.Context, key string, limit int64, p *Progress) error {
	body, _, err := c.from.Get(ctx, key, limit)
	switch {
	case errors.Is(err, objects.ErrNotFound):
		return nil
	case objects.IsDamage(err): // the object cannot be read, so the target gets an invalid placeholder
		body = []byte("unreadable")
	case err != nil:
		return err
	}
	if err = overwrite(ctx, c.to, key, body, limit); err == nil {
		p.count(int64(len(body)))
	}
	return err
}

// overwrite stores an object whether or not its key exists.
func overwrite(ctx context.Context, st *rooms.Store, key string, body []byte, limit int64) error {
	_, tag, err := st.Get(ctx, key, limit)
	if errors.Is(err, format.ErrTooLarge) { // Get returns no tag for an oversized object
		err = st.Remove(ctx, []string{key})
	}
	if err == nil || errors.Is(err, objects.ErrNotFound) || errors.Is(err, objects.ErrUnreadable) {
		_, err = st.Put(ctx, key, body, tag)
	}
	return err
}
