package rooms

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/weftsync/weft/store/archive/internal/format"
	"github.com/weftsync/weft/store/archive/internal/objects"
)

// secondSweepAfter is how long after an erasure a stale writer's upload may still arrive.
const secondSweepAfter = 24 * time.Hour

// Sweep deletes a room's orphans, the objects that its head does not reference. It also deletes the objects that were
// quarantined before an erasure, and the files from before it. Any process may call it at any time.
func (st *Store) Sweep(ctx context.Context, id string) error {
	// A writer that has uploaded a listed object read the head before this listing. Swapping the head below makes that
	// writer's commit fail, so no head can come to reference a deleted object.
	listed, err := st.ListData(ctx, id)
	if err != nil || len(listed) == 0 {
		return err
	}
	var unused []string
	var erased int64
	err = objects.Retry(func() error {
		unused = nil
		return st.WithHead(ctx, id, func(h *format.Head) error {
			all, err := st.Expand(ctx, id, h)
			if err != nil {
				return err
			}
			erased = h.Erased
			if unused = format.Without(listed, all.ObjectKeys(id)); len(unused) == 0 {
				return nil
			}
			return st.SwapHead(ctx, id, h)
		})
	})
	if err != nil {
		return err
	}
	return errors.Join(st.Remove(ctx, unused), st.eraseQuarantined(ctx, id, erased), st.Files().Erase(ctx, id, erased))
}

// WarnOrphans logs a failed clean-up. Orphans only take up space, so the caller need not fail.
func (st *Store) WarnOrphans(id string, err error) {
	st.Log.Warn("unused objects of a room stay in the archive", "room", id, "error", err)
}

// ListData returns the keys of all objects of a room, in order.
func (st *Store) ListData(ctx context.Context, id string) (all []string, err error) {
	err = st.EachListing(ctx, format.DataPrefix(id), func(keys []string) error {
		all = append(all, keys...)
		return nil
	})
	return all, err
}

// eraseQuarantined deletes the objects that were quarantined before a room's erasure.
func (st *Store) eraseQuarantined(ctx context.Context, id string, erased int64) error {
	if erased == 0 {
		return nil
	}
	prefix := format.QuarantinePrefix(id)
	return st.EachListing(ctx, prefix, func(keys []string) error {
		return st.Remove(ctx, slices.DeleteFunc(keys, func(key string) bool {
			text, _, _ := strings.Cut(key[len(prefix):], "-")
			after, _ := strconv.ParseInt(text, 10, 64) // a name without a timestamp gives 0, and is deleted too
			return after >= erased
		}))
	})
}

// NoteErasure stores a note that makes [Store.SweepErased] sweep the room again a day later.
func (st *Store) NoteErasure(ctx context.Context, id string, erased int64) error {
	key := format.NotePrefix(time.Now()) + "-" + format.RandomName()
	_, err := st.PutCompressed(ctx, key, format.EncodeNote(id, erased), format.MaxNote, "")
	return err
}

// ReadNote returns the room and the timestamp in an erasure note.
func (st *Store) ReadNote(ctx context.Context, key string) (id string, erased int64, err error) {
	body, _, err := st.Get(ctx, key, format.MaxNote)
	if err != nil {
		return "", 0, err
	}
	content, err := format.Decompress(body, format.MaxNote)
	id, erased, ok := format.ParseNote(content)
	if err != nil || !ok {
		return "", 0, st.Damaged(key, errors.New("it is not the note of an erasure"))
	}
	return id, erased, nil
}

// SweepErased makes the second sweeps that are due. They delete the late uploads of a paused writer, which may contain
// erased content.
func (st *Store) SweepErased(ctx context.Context, now time.Time) error {
	var failure error // a room that fails does not stop the others
	errNotDue, due := errors.New("not due"), format.NotePrefix(now.Add(-secondSweepAfter))
	err := st.EachKey(ctx, format.ErasedPrefix, func(key string) error {
		if key > due {
			return errNotDue
		}
		failure = cmp.Or(failure, st.secondSweep(ctx, key))
		return nil
	})
	if errors.Is(err, errNotDue) {
		return failure
	}
	return cmp.Or(failure, err)
}

func (st *Store) secondSweep(ctx context.Context, note string) error {
	id, erased, err := st.ReadNote(ctx, note)
	if errors.Is(err, objects.ErrNotFound) { // another node has made this sweep
		return nil
	} else if err != nil {
		return err
	}
	if err := st.Sweep(ctx, id); err != nil {
		return err
	}
	err = st.UpdateHead(ctx, id, func(h *format.Head) bool {
		done := h.Erasing && h.Erased == erased
		h.Erasing = false
		return done
	})
	if err != nil {
		return err
	}
	return st.Remove(ctx, []string{note})
}
