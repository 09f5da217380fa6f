package archive

import (
	"context"
	"errors"
	"iter"
	"slices"

	"github.com/weftsync/weft/internal/engine/meta"
	"github.com/weftsync/weft/internal/memory/cost"
	"github.com/weftsync/weft/room"
	"github.com/weftsync/weft/room/history"
	"github.com/weftsync/weft/store/archive/internal/format"
	"github.com/weftsync/weft/store/archive/internal/objects"
)

var _ history.Record = (*Archive)(nil)

// withRoom calls read with a room's head, and returns [room.ErrNoRoom] if the room does not exist.
func (a *Archive) withRoom(ctx context.Context, id string, read func(*format.Head) error) error {
	found := false
	err := a.store.WithHead(ctx, id, func(h *format.Head) error { found = true; return read(h) })
	if err == nil && !found {
		return room.ErrNoRoom
	}
	return err
}

// Outline implements [history.Record]. With a retention of less than a day, it first thins the room.
func (a *Archive) Outline(ctx context.Context, id string) (o history.Outline, err error) {
	now, due := a.now(), false
	read := func(h *format.Head) error { o, due = h.Outline(), a.visiblyDue(h, now); return nil }
	if err = a.withRoom(ctx, id, read); err != nil || !due {
		return o, err
	}
	if _, err := a.thinAll(ctx, id, now, a.visiblyDue); err != nil && ctx.Err() == nil {
		a.store.Log.Warn("a room's history was not thinned; this will be retried", "room", id, "error", err)
	}
	err = a.withRoom(ctx, id, read)
	return o, err
}

// A scan reads ahead by readAheadRuns runs of changes, or by readAheadBytes. A single run may hold a whole document.
const readAheadRuns, readAheadBytes = 5, 8 << 20

// readAhead returns the first runs, at least one, and their size.
func readAhead(runs []format.Segment) (some []format.Segment, bytes int) {
	n := 0
	for ; n < min(len(runs), readAheadRuns) && (n == 0 || bytes+int(runs[n].Size) <= readAheadBytes); n++ {
		bytes += int(runs[n].Size)
	}
	return runs[:n], bytes
}

// Stretches implements [history.Record]. If the head is replaced during the scan, it continues with the new head.
func (a *Archive) Stretches(ctx context.Context, id string, scan history.Scan) iter.Seq2[history.Stretch, error] {
	return func(yield func(history.Stretch, error) bool) {
		var after int64 // the last change that a forward scan has yielded
		stopped := false
		scanListed := func(h *format.Head) error {
			runs := slices.DeleteFunc(slices.Clone(h.Runs()), func(s format.Segment) bool {
				return s.Seq <= after || scan.Before != 0 && s.After()+1 >= scan.Before || !scan.Span.Overlaps(s.First(), s.Last())
			})
			if !scan.Forward {
				slices.Reverse(runs)
			} else if after != 0 && len(runs) > 0 && runs[0].After() > after {
				return &history.GoneError{Oldest: runs[0].First()}
			}
			for len(runs) > 0 {
				some, bytes := readAhead(runs)
				runs = runs[len(some):]
				if err := cost.ReserveRead(ctx, 0, func() int { return bytes }); err != nil {
					return err
				}
				parts, err := a.store.ReadRuns(ctx, id, h, some)
				if err != nil {
					return err
				}
				for i, s := range some {
					if !yield(history.Stretch{First: s.After() + 1, Changes: parts[i], Bytes: int(s.Size)}, nil) {
						stopped = true
						return nil
					}
					if scan.Forward {
						after = s.Seq
					} else {
						scan.Before = s.After() + 1
					}
				}
			}
			return nil
		}
		err := a.withRoom(ctx, id, func(h *format.Head) error {
			if scan.Forward && after < h.Thinned.Seq {
				if err := checkRetained(h, scan.Span.From); err != nil {
					return err
				}
			}
			inVolumes := slices.ContainsFunc(h.Volumes, func(v format.Volume) bool {
				return v.Span.Changes > 0 && v.Seq > after && scan.Span.Overlaps(v.Span.First(), v.Span.Last())
			})
			if !inVolumes || !scan.Forward {
				if err := scanListed(h); err != nil || stopped || !inVolumes {
					return err
				}
			}
			h, err := a.store.Expand(ctx, id, h)
			if err != nil {
				return err
			}
			return scanListed(h)
		})
		if err != nil {
			yield(history.Stretch{}, err)
		}
	}
}

// checkRetained returns a [history.GoneError] if thinning has dropped any change from the given moment on.
func checkRetained(h *format.Head, from history.Moment) error {
	last := h.Thinned
	if last.Seq == 0 || from.After(last.Point()) {
		return nil
	}
	return &history.GoneError{Oldest: history.PointAt(last.Timestamp+1, last.Time+1)}
}

// DocumentAt implements [history.Record].
func (a *Archive) DocumentAt(ctx context.Context, id string, at history.Moment, reserve func(bytes int) error) (doc *room.Snapshot, err error) {
	err = a.withRoom(ctx, id, func(h *format.Head) (err error) {
		var reached format.Snapshot
		if doc, reached, err = a.documentAt(ctx, id, h, at, reserve); err == nil {
			doc = doc.WithChanged(reached.Point().Time)
		}
		return err
	})
	return doc, err
}

// documentAt returns the document at a moment, and an index entry for that document without an Object.
func (a *Archive) documentAt(ctx context.Context, id string, h *format.Head, at history.Moment, reserve func(int) error) (*room.Snapshot, format.Snapshot, error) {
	base, seq, err := a.locate(ctx, id, &h, at)
	if err != nil {
		return nil, base, err
	}
	doc, reached, err := a.store.Replay(ctx, id, h, base, seq, reserve)
	if err == nil && at.Version == "" {
		doc = doc.WithWrittenOf(h.Extras)
	}
	return doc, reached, err
}

// locate returns the snapshot from which to replay to a moment, and the last change to apply. A snapshot without a name
// is the empty room. If locate needs the volumes, it replaces *head with the expanded head.
func (a *Archive) locate(ctx context.Context, id string, head **format.Head, at history.Moment) (base format.Snapshot, seq int64, err error) {
	h := *head
	if at.Version != "" {
		base, err = h.Pinned(at.Version)
		return base, base.Seq, err
	}
	if at.Before(h.Snapshots[0].Point()) {
		if h, err = a.store.Expand(ctx, id, h); err != nil {
			return base, 0, err
		}
		*head = h
	}
	runs := h.Runs()
	seq = h.Seq
	if n := slices.IndexFunc(runs, func(s format.Segment) bool { return at.Before(s.Last()) }); n >= 0 {
		changes, err := a.store.ReadRun(ctx, id, h, runs[n])
		if err != nil {
			return base, 0, err
		}
		next := slices.IndexFunc(changes, func(c room.Change) bool { return at.Before(history.PointAt(c.Timestamp, c.Time)) })
		if next < 0 {
			return base, 0, a.store.Damaged(format.HeadKey(id), format.ErrChanges)
		}
		if seq = runs[n].After() + int64(next); seq == 0 && h.Origin && at != history.Timestamp(0) && (format.Unreplayable(changes[0]) || at.Before(runs[0].First())) {
			return base, 0, &history.GoneError{Oldest: history.PointAt(changes[0].Timestamp, changes[0].Time)}
		}
	}
	for _, s := range slices.Backward(h.Snapshots) {
		switch {
		case s.Seq > seq || at.Before(s.Point()):
		case len(runs) > 0 && s.Seq >= runs[0].After():
			return s, seq, nil
		default: // thinning has dropped the changes after this snapshot
			return s, s.Seq, nil
		}
	}
	if h.Partial() { // timestamps or times have gone back, so a volume may have the moment after all
		if *head, err = a.store.Expand(ctx, id, h); err != nil {
			return base, 0, err
		}
		return a.locate(ctx, id, head, at)
	}
	if !h.Origin || len(runs) == 0 {
		return base, 0, &history.GoneError{Oldest: h.Outline().Oldest}
	}
	return format.Snapshot{Time: runs[0].Start}, seq, nil
}

// Pin implements [history.Record].
func (a *Archive) Pin(ctx context.Context, id, name string, at history.Moment, reserve func(bytes int) error) (history.Version, error) {
	p := format.Pin{ID: format.NewVersionID(), Label: name, Saved: meta.Clock(a.now())}
	var doc *history.Snapshot
	var erased int64
	err := objects.Retry(func() error {
		return a.withRoom(ctx, id, func(h *format.Head) (err error) {
			if h.PinIndex(p.ID) >= 0 { // an earlier attempt has succeeded and lost its reply
				return nil
			}
			if p.Name != "" { // an earlier attempt has uploaded this object, but its swap failed
				if err := a.store.Remove(ctx, []string{format.DataPrefix(id) + p.Name}); err != nil {
					return err
				}
				p.Object = format.Object{}
			}
			if h.CountPins("") >= format.MaxVersions {
				return history.ErrManyVersions
			}
			if doc == nil || h.Erased != erased {
				if doc, p.Snapshot, err = a.documentAt(ctx, id, h, at, reserve); err != nil {
					doc = nil
					return err
				}
				erased, p.Timestamp = h.Erased, doc.Timestamp()
			}
			// Each attempt uploads anew, because a sweep may delete any upload that is older than the head's tag.
			if p.Object, err = a.store.Upload(ctx, id, doc); err != nil {
				return err
			}
			h.Pins = append(h.Pins, p)
			return a.store.SwapHead(ctx, id, h)
		})
	})
	// After a sweep, a swap with an unknown outcome has either happened or never will.
	if err != nil && p.Name != "" && a.store.Sweep(ctx, id) == nil {
		if h, _ := a.store.ReadHead(ctx, id); h != nil && h.PinIndex(p.ID) >= 0 { // the swap has succeeded despite its error
			err = nil
		}
	}
	if err != nil {
		return history.Version{}, err
	}
	return p.Version(), nil
}

// Unpin implements [history.Record].
func (a *Archive) Unpin(ctx context.Context, id, version string) error {
	var name string // the name of the version's object, once an attempt has found the version
	err := objects.Retry(func() error {
		return a.withRoom(ctx, id, func(h *format.Head) error {
			at := h.PinIndex(version)
			if at < 0 {
				return history.ErrNoVersion
			}
			name = h.Pins[at].Name
			h.Pins, h.Unpinned = slices.Delete(h.Pins, at, at+1), h.Unpinned+1
			return a.store.SwapHead(ctx, id, h)
		})
	})
	if name == "" || err != nil && !errors.Is(err, history.ErrNoVersion) {
		return err
	}
	if err := a.store.Remove(ctx, []string{format.DataPrefix(id) + name}); err != nil {
		a.store.WarnOrphans(id, err)
	}
	return nil
}
