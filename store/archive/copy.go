package archive

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
)

// Copy makes the location to a copy of the archive, with the same id. That must be empty, or an earlier
// copy that no node has used. Only what it lacks is copied, and what has been erased is removed from it.
// Nodes may be running on the original: each room is copied in a state that it had during the call.
//
// Copy reports a room that it cannot copy and goes on. Nodes refuse the location until one call has
// copied every room. After an error, call it again. report may be nil.
func (a *Archive) Copy(ctx context.Context, to Config, report func(Progress)) error {
	target, err := newArchive(to)
	if err != nil {
		return err
	}
	target.id = a.id
	source, _, err := a.readMarker(ctx)
	if err != nil {
		return err
	}
	if err := target.beginCopy(ctx); err != nil {
		return err
	}
	w := &walk{report: report}
	err = a.eachPage(ctx, headsPrefix, func(keys []string) error {
		if _, _, err := target.unused(ctx); err != nil {
			return err
		}
		return w.rooms(ctx, keys, func(id string, p *Progress) error { return a.copyRoom(ctx, target, id, p) })
	})
	if err != nil {
		return err
	}
	w.problem(a.copyMemos(ctx, target))
	w.problem(a.copyNotes(ctx, target))
	if err := cmp.Or(w.err(), a.present(ctx)); err != nil {
		return err
	}
	return again(func() error {
		m, tag, err := target.unused(ctx)
		if err != nil || !m.Unfinished && m.Cluster == source.Cluster {
			return err
		}
		m.Unfinished, m.Cluster = false, source.Cluster
		return target.putMarker(ctx, m, tag)
	})
}

// unused returns the marker of a copy's target, unless that must not be written.
func (a *Archive) unused(ctx context.Context) (marker, Tag, error) {
	m, tag, err := a.getMarker(ctx)
	switch {
	case err != nil:
	case m.ID != a.id:
		err = unfit("%s is another archive: copy to an empty location, on which `weft archive init` has not been run", a.location)
	case m.Holder.Kind != "":
		err = unfit("%s is in use by a %s: copy to another location; if that %[2]s has stopped for good, "+
			"run `weft archive init --release` on this one", a.location, m.Holder.Kind)
	}
	return m, tag, err
}

// beginCopy checks a copy's target, and gives it a marker if it is empty.
func (a *Archive) beginCopy(ctx context.Context) error {
	_, _, err := a.unused(ctx)
	if err == nil {
		return a.checkConditions(ctx)
	} else if !errors.Is(err, ErrNotFound) {
		return err
	}
	if heads, err := a.list(ctx, headsPrefix, "", 1); err != nil {
		return err
	} else if len(heads) > 0 {
		return unfit("%s has rooms but no marker, so they may be another archive's: copy to an empty location", a.location)
	}
	if err := a.checkConditions(ctx); err != nil {
		return err
	}
	return a.putMarker(ctx, marker{ID: a.id, Format: format, Unfinished: true}, "")
}

// copyRoom copies the objects, then the head, and then deletes what that no longer names.
func (a *Archive) copyRoom(ctx context.Context, target *Archive, id string, p *Progress) error {
	had, err := target.readHead(ctx, id)
	if err != nil {
		return err
	}
	had = cmp.Or(had, new(head))
	return a.withHead(ctx, id, func(h *head) error {
		same := h.Write == had.Write
		if same {
			if p.Skipped = 1; h.Erased == 0 { // otherwise an earlier call may have ended before it deleted
				return nil
			}
		} else if had.Seq > h.Seq || had.Erased > h.Erased {
			return fmt.Errorf("%s in %s is later than the original, and is left as it is", headKey(id), target.location)
		}
		h, err := a.whole(ctx, id, h)
		if err != nil {
			return err
		}
		there, err := target.listData(ctx, id)
		if err != nil {
			return err
		}
		for _, o := range h.objects() {
			key := dataPrefix(id) + o.Name
			if _, found := slices.BinarySearch(there, key); found {
				continue
			}
			body, err := a.download(ctx, id, o)
			if err != nil {
				return err
			}
			if _, err := target.put(ctx, key, body, ""); err != nil {
				return err
			}
			p.count(o.Stored)
		}
		if !same {
			if _, err := target.put(ctx, headKey(id), h.body, had.tag); err != nil {
				return err
			}
			p.count(int64(len(h.body)))
		}
		return target.remove(ctx, without(there, h.keys(id)))
	})
}

func (a *Archive) copyMemos(ctx context.Context, target *Archive) error {
	memos, err := a.Memos(ctx)
	if err != nil {
		return err
	}
	return target.updateMemos(ctx, func(context.Context) error { return nil }, func(copied map[string]string) {
		clear(copied)
		maps.Copy(copied, memos)
	})
}

// copyNotes copies the notes of erasures, so that whoever uses the copy finishes them.
func (a *Archive) copyNotes(ctx context.Context, target *Archive) error {
	return a.eachPage(ctx, erasedPrefix, func(keys []string) error {
		for _, key := range keys {
			body, _, err := a.get(ctx, key, maxNote)
			if err == nil {
				_, err = target.put(ctx, key, body, "")
			}
			if err != nil && !errors.Is(err, ErrNotFound) && !errors.Is(err, ErrConflict) {
				return err
			}
		}
		return nil
	})
}
