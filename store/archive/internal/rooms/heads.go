// Package rooms reads and writes the heads and objects of rooms, and replays their changes. Its callers decide which
// content a head gets and who may write it.
//
// Three rules let any number of processes work on a room without locks. A writer reads the head first, then calls
// [Store.Upload], and commits with [Store.SwapHead]; after a conflict it uploads again. [Store.Sweep] swaps the head
// before it deletes unreferenced objects, so no writer can still commit them. A reader uses [Store.WithHead], which
// starts again if an object was deleted during the read.
package rooms

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/weftsync/weft/internal/flow"
	"github.com/weftsync/weft/room"
	"github.com/weftsync/weft/store/archive/internal/format"
	"github.com/weftsync/weft/store/archive/internal/objects"
)

// Store gives access to the rooms of one archive. It is safe for concurrent use.
type Store struct{ *objects.Store }

// ReadHead returns a room's head, or nil if there is none. The room may then have lost it; see [Store.CheckAbsent].
func (st *Store) ReadHead(ctx context.Context, id string) (*format.Head, error) {
	if len(id) > format.MaxID {
		return nil, nil
	}
	body, tag, err := st.Get(ctx, format.HeadKey(id), format.MaxHead)
	if errors.Is(err, objects.ErrNotFound) {
		return nil, nil
	} else if err != nil {
		return nil, err
	}
	return st.DecodeHead(id, body, tag)
}

// DecodeHead decodes a stored head. A later format does not count as damage, so that no repair overwrites it.
func (st *Store) DecodeHead(id string, body []byte, tag format.Tag) (*format.Head, error) {
	content, err := format.Decompress(body, format.MaxHead)
	if err != nil {
		return nil, st.Damaged(format.HeadKey(id), err)
	}
	h, err := format.ParseHead(id, content)
	if errors.Is(err, format.ErrLaterFormat) {
		return nil, objects.Unfit("%s in %s: %v", format.HeadKey(id), st.Location, err)
	} else if err != nil {
		return nil, st.Damaged(format.HeadKey(id), err)
	}
	h.Tag, h.Body = tag, body
	return h, nil
}

// WithHead calls read with a room's head, and does nothing if the room does not exist. If read fails with [ErrMissing]
// and the head has changed meanwhile, WithHead calls read again with the new head.
func (st *Store) WithHead(ctx context.Context, id string, read func(*format.Head) error) error {
	var last format.Tag
	var missed error
	for range objects.MaxAttempts {
		h, err := st.ReadHead(ctx, id)
		switch {
		case err != nil:
			return err
		case h == nil && missed == nil:
			if err := st.CheckAbsent(ctx, id); !errors.Is(err, objects.ErrConflict) {
				return err
			}
			continue
		case h == nil || h.Tag == last:
			return missed
		}
		if last, missed = h.Tag, read(h); !errors.Is(missed, ErrMissing) {
			return missed
		}
	}
	return st.Failed("read", format.HeadKey(id), objects.ErrConflict)
}

// Expand returns a read-only head that lists all snapshots and segments of the room, including those in volumes.
func (st *Store) Expand(ctx context.Context, id string, h *format.Head) (*format.Head, error) {
	if !h.Partial() {
		return h, nil
	}
	parts := make([]format.Listing, len(h.Volumes))
	g, ctx := errgroup.WithContext(ctx)
	g.SetLimit(objects.MaxConcurrentRequests)
	for i, v := range h.Volumes {
		g.Go(func() (err error) { parts[i], err = st.ReadVolume(ctx, id, v); return err })
	}
	if err := g.Wait(); err != nil {
		return nil, err
	}
	w := *h
	w.Listing, w.Expanded = format.Listing{}, true
	for _, l := range append(parts, h.Listing) {
		w.Snapshots, w.Segments = append(w.Snapshots, l.Snapshots...), append(w.Segments, l.Segments...)
	}
	if !w.Consistent() {
		return nil, st.Damaged(format.HeadKey(id), errors.New("its volumes do not fit together"))
	}
	return &w, nil
}

// SwapHead stores h if the stored head still has the tag h.Tag, and then updates h.Tag.
func (st *Store) SwapHead(ctx context.Context, id string, h *format.Head) (err error) {
	if h.Expanded {
		return errors.New("archive: an expanded head must not be stored")
	}
	h.Format, h.Room, h.Write, h.Body = format.Version, format.EncodeID(id), format.RandomName(), nil
	h.Tag, err = st.PutCompressed(ctx, format.HeadKey(id), h.Encode(), format.MaxHead, h.Tag)
	return err
}

// UpdateHead lets change edit a room's head, if it exists, and stores the head if change returns true. After a conflict
// it calls change again.
func (st *Store) UpdateHead(ctx context.Context, id string, change func(*format.Head) bool) error {
	return objects.Retry(func() error {
		h, err := st.ReadHead(ctx, id)
		if h == nil || !change(h) {
			return err
		}
		return st.SwapHead(ctx, id, h)
	})
}

// IDs lists the rooms that have a head, in bytewise order. It returns fewer than o.Limit only at the end.
func (st *Store) IDs(ctx context.Context, o room.ListOptions) (ids []string, err error) {
	if len(o.Prefix) > format.MaxID {
		return nil, nil
	}
	prefix, after := format.HeadsAround(o.Prefix), ""
	if o.Prefix != "" {
		after = format.HeadPath(format.EncodeID(o.Prefix))
	}
	if o.After != "" {
		after = max(after, format.HeadKey(o.After[:min(len(o.After), format.MaxID)]))
	}
	for len(ids) < o.Limit {
		limit := min(o.Limit-len(ids), objects.ListLimit)
		keys, err := st.List(ctx, prefix, after, limit)
		if err != nil {
			return nil, err
		}
		for _, after = range keys {
			switch id, ok := format.RoomOf(after); {
			case !ok || id == "": // the key is not a head's, or is that of the empty id, which never sorts after o.After
			case !strings.HasPrefix(id, o.Prefix):
				return ids, nil
			default:
				ids = append(ids, id)
			}
		}
		if len(keys) < limit {
			if err := st.CheckPresent(ctx); err != nil {
				return nil, err
			}
			break
		}
	}
	return ids, nil
}

var errHeadless = errors.New("the room has data, but this head does not exist")

func firstWriteKey(id string) string { return format.DataPrefix(id) + format.FirstWriteName }

// CheckAbsent confirms that a room without a head does not exist. It reports damage if the room has objects and so has
// lost its head, and a conflict if a head has appeared meanwhile.
func (st *Store) CheckAbsent(ctx context.Context, id string) error {
	var keys []string
	var g errgroup.Group
	g.Go(func() error { return st.CheckPresent(ctx) })
	g.Go(func() (err error) { keys, err = st.ListData(ctx, id); return err })
	if err := g.Wait(); err != nil || len(keys) == 0 || slices.Contains(keys, firstWriteKey(id)) {
		return err
	}
	if h, err := st.ReadHead(ctx, id); err != nil {
		return err
	} else if h != nil {
		return st.Failed("read", format.HeadKey(id), objects.ErrConflict)
	}
	return st.Damaged(format.HeadKey(id), errHeadless)
}

// FirstWrite runs write, which uploads a room's first objects and stores its first head. It flags the room until write
// has succeeded, so that the objects without a head do not count as damage.
func (st *Store) FirstWrite(ctx context.Context, id string, write func() error) error {
	if _, err := st.Put(ctx, firstWriteKey(id), []byte(format.RandomName()), ""); err != nil && !errors.Is(err, objects.ErrConflict) {
		return err
	}
	if err := write(); err != nil {
		return err
	}
	if err := st.Remove(ctx, []string{firstWriteKey(id)}); err != nil {
		st.WarnOrphans(id, err)
	}
	return nil
}

// firstWriteGrace is how long a room's first objects may wait for its first head before they count as damage.
const firstWriteGrace = 2 * time.Second

// Folders is a set of rooms' data prefixes. A scan of the archive uses it to find rooms that have lost their head.
type Folders map[string]bool

// DataFolders lists the folders that have objects, except those of an unfinished first write. Call it before listing
// the heads, because a head is written after its objects.
func (st *Store) DataFolders(ctx context.Context) (Folders, error) {
	all, size := Folders{}, len(format.DataPrefix(""))
	err := st.EachListing(ctx, "data/", func(keys []string) error {
		for _, key := range keys {
			if len(key) <= size {
				continue
			}
			if _, known := all[key[:size]]; key[size:] == format.FirstWriteName || !known && format.IsName(key[size:]) {
				all[strings.Clone(key[:size])] = key[size:] != format.FirstWriteName
			}
		}
		return nil
	})
	maps.DeleteFunc(all, func(_ string, needsHead bool) bool { return !needsHead })
	return all, err
}

// DropHeads removes the rooms with the given head keys from the set.
func (f Folders) DropHeads(keys []string) {
	for _, key := range keys {
		if id, ok := format.RoomOf(key); ok {
			delete(f, format.DataPrefix(id))
		}
	}
}

// EachHeadless waits for first writes to finish, and then reports each folder in f that still has no head.
func (st *Store) EachHeadless(ctx context.Context, f Folders, report func(folder string, damage error)) error {
	if len(f) == 0 {
		return nil
	}
	flow.Sleep(ctx, firstWriteGrace, nil) // if ctx has ended, the listing below fails
	if err := st.EachListing(ctx, format.HeadsPrefix, func(keys []string) error { f.DropHeads(keys); return nil }); err != nil {
		return err
	}
	for _, folder := range slices.Sorted(maps.Keys(f)) {
		report(folder, fmt.Errorf("%w: a room has lost its head, and its objects are in %s (the SHA-256 of its id): "+
			"see `weft archive repair --from BACKUP --dry-run`", room.ErrBadSnapshot, folder))
	}
	return nil
}
