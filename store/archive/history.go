package archive

import (
	"context"
	"errors"
	"iter"
	"slices"

	"golang.org/x/sync/errgroup"

	"github.com/weftsync/weft/room"
	"github.com/weftsync/weft/room/history"
)

var _ history.Record = (*Archive)(nil)

// withRoom is [Archive.withHead] for a room that must have a head.
func (a *Archive) withRoom(ctx context.Context, id string, read func(*head) error) error {
	found := false
	err := a.withHead(ctx, id, func(h *head) error { found = true; return read(h) })
	if err == nil && !found {
		return room.ErrNoRoom
	}
	return err
}

// Outline implements [history.Record]. With a retention of less than a day, it first thins the room.
func (a *Archive) Outline(ctx context.Context, id string) (o history.Outline, err error) {
	now, due := a.now(), false
	read := func(h *head) error { o, due = h.outline(), a.visiblyDue(h, now); return nil }
	if err = a.withRoom(ctx, id, read); err != nil || !due {
		return o, err
	}
	if _, err := a.thinAll(ctx, id, now, a.visiblyDue); err != nil && ctx.Err() == nil {
		a.log.Warn("a room's history was not thinned; this will be retried", "room", id, "error", err)
	}
	err = a.withRoom(ctx, id, read)
	return o, err
}

func (h *head) outline() history.Outline {
	o := history.Outline{Oldest: h.Snapshots[0].point(), Latest: h.latest().point(), Whole: h.Origin, Versions: h.versions()}
	if runs := h.runs(); len(runs) > 0 {
		if last := runs[len(runs)-1]; last.Seq > h.latest().Seq {
			o.Latest = last.last()
		}
	}
	if first, has := h.firstRun(); has && h.Origin {
		o.Oldest = first.first()
	} else if len(h.Volumes) > 0 {
		o.Oldest = h.Volumes[0].Oldest.point()
	}
	return o
}

func (s snapshot) point() history.Point { return history.PointAt(s.Timestamp, s.Time) }

// first returns a point that is not after the span's first change, and last the point after its last.
func (s span) first() history.Point { return history.PointAt(s.From, s.Start) }
func (s span) last() history.Point  { return history.PointAt(s.To, s.End) }

// after returns the number of the change before the segment's first.
func (s segment) after() int64 { return s.Seq - s.Changes }

// runs returns the head's segments, and its own changes as a last one without a name.
func (h *head) runs() []segment {
	if h.Inline.Changes == 0 {
		return h.Segments
	}
	return append(slices.Clip(h.Segments), segment{object: object{Size: int64(len(h.inline))}, Seq: h.Seq, span: h.Inline})
}

func (a *Archive) readRun(ctx context.Context, id string, h *head, s segment) ([]room.Change, error) {
	if s.Name != "" {
		return a.readSegment(ctx, id, s)
	}
	changes, err := s.parse(h.inline)
	if err != nil {
		return nil, a.damaged(headKey(id), err)
	}
	return changes, nil
}

// readRuns reads runs in parallel.
func (a *Archive) readRuns(ctx context.Context, id string, h *head, runs []segment) ([][]room.Change, error) {
	parts := make([][]room.Change, len(runs))
	g, ctx := errgroup.WithContext(ctx)
	g.SetLimit(maxSegmentsBehind)
	for i, s := range runs {
		g.Go(func() (err error) { parts[i], err = a.readRun(ctx, id, h, s); return err })
	}
	return parts, g.Wait()
}

// runsAtOnce is how many runs a scan reads ahead.
const runsAtOnce = 5

// Stretches implements [history.Record]. If the head changes under it, it goes on with the new one.
func (a *Archive) Stretches(ctx context.Context, id string, scan history.Scan) iter.Seq2[history.Stretch, error] {
	return func(yield func(history.Stretch, error) bool) {
		var after int64 // going forward, the last change that was yielded
		stopped := false
		scanListed := func(h *head) error {
			runs := slices.DeleteFunc(slices.Clone(h.runs()), func(s segment) bool {
				return s.Seq <= after || scan.Before != 0 && s.after()+1 >= scan.Before || !scan.Span.Overlaps(s.first(), s.last())
			})
			if !scan.Forward {
				slices.Reverse(runs)
			} else if after != 0 && len(runs) > 0 && runs[0].after() > after {
				return &history.GoneError{Oldest: runs[0].first()}
			}
			for some := range slices.Chunk(runs, runsAtOnce) {
				parts, err := a.readRuns(ctx, id, h, some)
				if err != nil {
					return err
				}
				for i, s := range some {
					if !yield(history.Stretch{First: s.after() + 1, Changes: parts[i], Bytes: int(s.Size)}, nil) {
						stopped = true
						return nil
					}
					if scan.Forward {
						after = s.Seq
					} else {
						scan.Before = s.after() + 1
					}
				}
			}
			return nil
		}
		err := a.withRoom(ctx, id, func(h *head) error {
			if scan.Forward && after < h.Thinned.Seq {
				if err := h.lacks(scan.Span.From); err != nil {
					return err
				}
			}
			shelved := slices.ContainsFunc(h.Volumes, func(v volume) bool {
				return v.Span.Changes > 0 && v.Seq > after && scan.Span.Overlaps(v.Span.first(), v.Span.last())
			})
			if !shelved || !scan.Forward {
				if err := scanListed(h); err != nil || stopped || !shelved {
					return err
				}
			}
			h, err := a.whole(ctx, id, h)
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

// DocumentAt implements [history.Record].
func (a *Archive) DocumentAt(ctx context.Context, id string, at history.Moment, afford func(bytes int) error) (doc *room.Snapshot, err error) {
	err = a.withRoom(ctx, id, func(h *head) (err error) {
		var reached snapshot
		if doc, reached, err = a.documentAt(ctx, id, h, at, afford); err == nil {
			doc = doc.WithChanged(reached.point().Time)
		}
		return err
	})
	return doc, err
}

// documentAt also returns the document's number, timestamp and time, as a snapshot without an object.
func (a *Archive) documentAt(ctx context.Context, id string, h *head, at history.Moment, afford func(int) error) (*room.Snapshot, snapshot, error) {
	base, seq, err := a.locate(ctx, id, &h, at)
	if err != nil {
		return nil, base, err
	}
	doc, reached, err := a.replay(ctx, id, h, base, seq, afford)
	if err == nil && at.Version == "" {
		doc = doc.WithWrittenOf(h.extras)
	}
	return doc, reached, err
}

// replay applies the changes up to a number to a snapshot, or as many of them as can be replayed.
func (a *Archive) replay(ctx context.Context, id string, h *head, base snapshot, seq int64, afford func(int) error) (_ *room.Snapshot, _ snapshot, err error) {
	runs, size := h.runs(), base.Size
	runs = slices.DeleteFunc(slices.Clone(runs), func(s segment) bool { return seq == base.Seq || s.Seq <= base.Seq || s.after() >= seq })
	for _, s := range runs {
		size += s.Size
	}
	if afford != nil {
		if err := afford(int(min(size, maxObject))); err != nil {
			return nil, base, err
		}
	}
	doc, parts := new(room.Snapshot), [][]room.Change(nil)
	g, reading := errgroup.WithContext(ctx)
	if base.Name != "" {
		g.Go(func() (err error) { doc, err = a.readSnapshot(reading, id, base); return err })
	}
	g.Go(func() (err error) { parts, err = a.readRuns(reading, id, h, runs); return err })
	if err := g.Wait(); err != nil || len(runs) == 0 {
		return doc, snapshot{Seq: base.Seq, Timestamp: base.Timestamp, Time: base.Time}, err
	}
	changes := slices.Concat(parts...)[base.Seq-runs[0].after() : seq-runs[0].after()]
	if n := slices.IndexFunc(changes, unreplayable); n >= 0 {
		changes = changes[:n]
	}
	reached := snapshot{Seq: base.Seq + int64(len(changes)), Timestamp: base.Timestamp, Time: base.Time}
	for _, c := range changes {
		reached.Timestamp, reached.Time = c.Timestamp, c.Time
	}
	if doc, err = doc.Replay(changes); err != nil { // it may quote them
		return nil, base, a.damaged(headKey(id), errors.New("its changes do not follow from their snapshot"))
	}
	return doc, reached, nil
}

// locate returns the number of the last change up to a moment, and the snapshot from which to replay.
// That has no name if it is the empty room. It may replace the head with its whole form.
func (a *Archive) locate(ctx context.Context, id string, of **head, at history.Moment) (base snapshot, seq int64, err error) {
	h := *of
	if at.Version != "" {
		base, err = h.pinned(at.Version)
		return base, base.Seq, err
	}
	if at.Before(h.Snapshots[0].point()) {
		if h, err = a.whole(ctx, id, h); err != nil {
			return base, 0, err
		}
		*of = h
	}
	runs := h.runs()
	seq = h.Seq
	if n := slices.IndexFunc(runs, func(s segment) bool { return at.Before(s.last()) }); n >= 0 {
		changes, err := a.readRun(ctx, id, h, runs[n])
		if err != nil {
			return base, 0, err
		}
		next := slices.IndexFunc(changes, func(c room.Change) bool { return at.Before(history.PointAt(c.Timestamp, c.Time)) })
		if next < 0 {
			return base, 0, a.damaged(headKey(id), errChanges)
		}
		if seq = runs[n].after() + int64(next); seq == 0 && h.Origin && at != history.Timestamp(0) && (unreplayable(changes[0]) || at.Before(runs[0].first())) {
			return base, 0, &history.GoneError{Oldest: history.PointAt(changes[0].Timestamp, changes[0].Time)}
		}
	}
	for _, s := range slices.Backward(h.Snapshots) {
		switch {
		case s.Seq > seq || at.Before(s.point()):
		case len(runs) > 0 && s.Seq >= runs[0].after():
			return s, seq, nil
		default: // the changes after it are no longer kept
			return s, s.Seq, nil
		}
	}
	if h.partial() { // timestamps or times have gone back
		if *of, err = a.whole(ctx, id, h); err != nil {
			return base, 0, err
		}
		return a.locate(ctx, id, of, at)
	}
	if !h.Origin || len(runs) == 0 {
		return base, 0, &history.GoneError{Oldest: h.outline().Oldest}
	}
	return snapshot{Time: runs[0].Start}, seq, nil
}
