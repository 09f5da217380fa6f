package archive

import (
	"bytes"
	"cmp"
	"context"
	"slices"
	"time"

	"github.com/weftsync/weft/internal/engine/meta"
	"github.com/weftsync/weft/internal/storage/filestore"
	"github.com/weftsync/weft/store/archive/internal/format"
	"github.com/weftsync/weft/store/archive/internal/objects"
)

// One thinning step covers at most this many days and runs of changes, so that it stays short.
const daysPerStep, runsPerStep = 8, 256

// thinStep drops the oldest part of a room's expired history if due returns true, and reports whether more may be left.
// It needs no ownership of the room. A later sweep deletes the uploads of a failed attempt.
func (a *Archive) thinStep(ctx context.Context, id string, now time.Time, due func(*format.Head) bool) (more bool, err error) {
	err = objects.Retry(func() error {
		return a.store.WithHead(ctx, id, func(h *format.Head) error {
			if more = false; !due(h) {
				return nil
			}
			was, err := a.store.Expand(ctx, id, h)
			if err != nil {
				return err
			}
			t := thinner{Head: *was, archive: a, id: id, was: was}
			if more, err = t.thin(ctx, now); err != nil {
				return err
			}
			kept := format.KeysOf(id, t.Listing.Objects())
			if err := t.repack(ctx); err != nil {
				return err
			}
			if err := a.store.SwapHead(ctx, id, &t.Head); err != nil {
				return err
			}
			if err := a.store.Remove(ctx, format.Without(was.ObjectKeys(id), append(kept, t.ObjectKeys(id)...))); err != nil {
				return err
			}
			a.thinFiles(ctx, id, &t.Head)
			return nil
		})
	})
	return more, err
}

// thinFiles removes the files from before a room's deletion that its history no longer names. Only a deleted room loses
// files by itself, because no page can restore a reference to them with an undo. After a failure, the next round tries
// again.
func (a *Archive) thinFiles(ctx context.Context, id string, h *format.Head) {
	if h.Exists || h.Changed == 0 {
		return
	}
	if _, _, err := a.store.Files().Room(id, h.Erased).RemoveUnused(ctx, filestore.Pruning{Before: meta.FromClock(h.Changed), Texts: a.store.History(ctx, id)}); err != nil {
		a.store.WarnOrphans(id, err)
	}
}

// thinner builds the thinned successor of the expanded head was.
type thinner struct {
	format.Head
	archive *Archive
	id      string
	was     *format.Head
}

// dayEnd is the last expired change of a day. The state after that change is kept as a snapshot.
type dayEnd struct {
	seq int64
	format.Mark
}

// thin uploads the snapshots that replace the expired changes, and removes the expired entries from the index.
func (t *thinner) thin(ctx context.Context, now time.Time) (more bool, err error) {
	ends, more, err := t.dayEnds(ctx, t.archive.horizon(now))
	if err != nil {
		return false, err
	}
	t.Snapshots, t.Origin, t.Thinned.At = slices.Clone(t.Snapshots), false, meta.Clock(now)
	if len(ends) > 0 {
		if t.archive.retention < 0 {
			ends = ends[len(ends)-1:]
		}
		for _, e := range ends {
			if err := t.keepState(ctx, e.seq); err != nil {
				return false, err
			}
		}
		if err := t.dropChanges(ctx, ends[len(ends)-1]); err != nil {
			return false, err
		}
	}
	t.dropStates(now)
	if !t.Consistent() {
		return false, t.archive.store.Damaged(format.HeadKey(t.id), format.ErrBrokenChain)
	}
	return more, nil
}

func sameDay(a, b int64) bool {
	return meta.FromClock(a).Truncate(day).Equal(meta.FromClock(b).Truncate(day))
}

func sameMonth(a, b int64) bool {
	x, y := meta.FromClock(a), meta.FromClock(b)
	return x.Year() == y.Year() && x.Month() == y.Month()
}

// dayEnds returns the last change of each day before the horizon, within the limits of one step.
func (t *thinner) dayEnds(ctx context.Context, horizon int64) (ends []dayEnd, more bool, err error) {
	add := func(e dayEnd) bool {
		if n := len(ends); n > 0 && sameDay(ends[n-1].Time, e.Time) {
			ends = ends[:n-1]
		} else if n == daysPerStep {
			return false
		}
		ends = append(ends, e)
		return true
	}
	for i, s := range t.was.Runs() {
		if s.Start >= horizon {
			break
		}
		if i == runsPerStep {
			return ends, true, nil
		}
		if s.End < horizon && sameDay(s.Start, s.End) {
			if !add(dayEnd{s.Seq, format.Mark{Timestamp: s.To, Time: s.End}}) {
				return ends, true, nil
			}
			continue
		}
		changes, err := t.archive.store.ReadRun(ctx, t.id, t.was, s)
		if err != nil {
			return nil, false, err
		}
		for n, c := range changes {
			if c.Time >= horizon || !add(dayEnd{s.After() + int64(n) + 1, format.Mark{Timestamp: c.Timestamp, Time: c.Time}}) {
				return ends, c.Time < horizon, nil
			}
		}
	}
	return ends, false, nil
}

// keepState ensures that there is a snapshot after the change seq, or as close before it as a replay gets.
func (t *thinner) keepState(ctx context.Context, seq int64) error {
	at, found := slices.BinarySearchFunc(t.Snapshots, seq, func(s format.Snapshot, seq int64) int { return cmp.Compare(s.Seq, seq) })
	var base format.Snapshot // the empty room
	if at > 0 {
		base = t.Snapshots[at-1]
	}
	if found || at == 0 && !t.was.Origin || base.Seq < t.was.ListedAfter() {
		return nil
	}
	doc, s, err := t.archive.store.Replay(ctx, t.id, t.was, base, seq, nil)
	if err != nil || s.Seq == base.Seq {
		return err
	}
	if s.Object, err = t.archive.store.Upload(ctx, t.id, doc); err == nil {
		t.Snapshots = slices.Insert(t.Snapshots, at, s)
	}
	return err
}

// dropChanges drops the changes up to last. If last lies within a run, the rest of that run is written anew.
func (t *thinner) dropChanges(ctx context.Context, last dayEnd) error {
	t.Thinned.Seq, t.Thinned.Mark, t.Segments = last.seq, last.Mark, slices.Clone(t.SegmentsAfter(last.seq))
	if last.seq == t.Seq {
		t.Inline, t.InlineData = format.Span{}, nil
	}
	if runs := t.Runs(); len(runs) > 0 && runs[0].After() < last.seq {
		changes, err := t.archive.store.ReadRun(ctx, t.id, t.was, runs[0])
		if err != nil {
			return err
		}
		var rest format.Span
		var text []byte
		for _, c := range changes[last.seq-runs[0].After():] {
			text = rest.Add(text, c)
		}
		if len(t.Segments) == 0 {
			t.Inline, t.InlineData = rest, text
		} else {
			t.Segments[0].Span = rest
			if t.Segments[0].Object, err = t.archive.store.Upload(ctx, t.id, bytes.NewReader(text)); err != nil {
				return err
			}
		}
	}
	var left int64
	for _, s := range t.Runs() {
		left += s.Size
	}
	t.Weight = min(t.Weight, left)
	return nil
}

// dropStates reduces the snapshots in thinned history to the last of each day, and after a year of each month.
func (t *thinner) dropStates(now time.Time) {
	all, dropped, monthly := t.Snapshots, t.ListedAfter(), meta.Clock(now.Add(-year))
	t.Snapshots, t.Thinned.Daily = nil, 0
	for i, s := range all {
		if i+1 < len(all) && all[i+1].Seq <= dropped {
			next := all[i+1].Time
			if t.archive.retention < 0 || sameDay(s.Time, next) || sameMonth(s.Time, next) && s.Time < monthly {
				continue
			}
			if sameMonth(s.Time, next) {
				t.Thinned.Daily = cmp.Or(t.Thinned.Daily, s.Time)
			}
		}
		t.Snapshots = append(t.Snapshots, s)
	}
}

// repack moves the older index entries back to volumes. The volumes that thinning has changed are merged.
func (t *thinner) repack(ctx context.Context) error {
	volumes, reached := t.Volumes, 0
	if t.Volumes, t.Expanded = nil, false; len(volumes) == 0 {
		return nil
	}
	// Thinning may have changed entries up to the end of the first run that is left.
	changed := t.Seq
	if len(t.Segments) > 0 {
		changed = t.Segments[0].Seq
	}
	for reached < len(volumes)-1 && volumes[reached].Seq < changed {
		reached++
	}
	last := volumes[len(volumes)-1].Seq
	older, _ := t.Split(volumes[reached].Seq)
	for len(older.Snapshots) == 0 && reached < len(volumes)-1 {
		reached++
		older, _ = t.Split(volumes[reached].Seq)
	}
	if len(older.Snapshots) == 0 { // all remaining entries belong in the head
		return nil
	}
	v, content := older.AsVolume(volumes[reached].Seq)
	var err error
	v.Object, err = t.archive.store.Upload(ctx, t.id, content)
	t.Volumes = append([]format.Volume{v}, volumes[reached+1:]...)
	_, t.Listing = t.Split(last)
	return err
}
