package archive

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"slices"
	"time"

	"github.com/weftsync/weft/room"
)

// One step of thinning ends after so many days or runs of changes.
const daysPerStep, runsPerStep = 8, 256

// thinStep drops the oldest of what has expired in a room, if that is due, and reports whether more may
// be left. Anyone may call it at any time. What a failed attempt leaves behind is for a sweep.
func (a *Archive) thinStep(ctx context.Context, id string, now time.Time, due func(*head) bool) (more bool, err error) {
	err = again(func() error {
		return a.withHead(ctx, id, func(h *head) error {
			if more = false; !due(h) {
				return nil
			}
			was, err := a.whole(ctx, id, h)
			if err != nil {
				return err
			}
			t := thinner{head: *was, archive: a, id: id, was: was}
			if more, err = t.thin(ctx, now); err != nil {
				return err
			}
			kept := keysOf(id, t.listing.objects())
			if err := t.repack(ctx); err != nil {
				return err
			}
			if err := a.swap(ctx, id, &t.head); err != nil {
				return err
			}
			return a.remove(ctx, without(was.keys(id), append(kept, t.keys(id)...)))
		})
	})
	return more, err
}

// thinner makes the head that follows was, which is whole.
type thinner struct {
	head
	archive *Archive
	id      string
	was     *head
}

// end is a change after which the state is kept.
type end struct {
	seq int64
	mark
}

// thin stores the states that replace the expired changes, and takes what has expired off the lists.
func (t *thinner) thin(ctx context.Context, now time.Time) (more bool, err error) {
	ends, more, err := t.ends(ctx, t.archive.horizon(now))
	if err != nil {
		return false, err
	}
	t.Snapshots, t.Origin, t.Thinned.At = slices.Clone(t.Snapshots), false, room.Clock(now)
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
	if !t.consistent() {
		return false, t.archive.damaged(headKey(t.id), errors.New("its changes do not lead from its snapshot to its timestamp"))
	}
	return more, nil
}

func sameDay(a, b int64) bool {
	return room.FromClock(a).Truncate(day).Equal(room.FromClock(b).Truncate(day))
}

func sameMonth(a, b int64) bool {
	x, y := room.FromClock(a), room.FromClock(b)
	return x.Year() == y.Year() && x.Month() == y.Month()
}

// ends returns the last change of each day before the horizon, as far as one step goes.
func (t *thinner) ends(ctx context.Context, horizon int64) (ends []end, more bool, err error) {
	add := func(e end) bool {
		if n := len(ends); n > 0 && sameDay(ends[n-1].Time, e.Time) {
			ends = ends[:n-1]
		} else if n == daysPerStep {
			return false
		}
		ends = append(ends, e)
		return true
	}
	for i, s := range t.was.runs() {
		if s.Start >= horizon {
			break
		}
		if i == runsPerStep {
			return ends, true, nil
		}
		if s.End < horizon && sameDay(s.Start, s.End) {
			if !add(end{s.Seq, mark{s.To, s.End}}) {
				return ends, true, nil
			}
			continue
		}
		changes, err := t.archive.readRun(ctx, t.id, t.was, s)
		if err != nil {
			return nil, false, err
		}
		for n, c := range changes {
			if c.Time >= horizon || !add(end{s.after() + int64(n) + 1, mark{c.Timestamp, c.Time}}) {
				return ends, c.Time < horizon, nil
			}
		}
	}
	return ends, false, nil
}

// keepState makes sure of a snapshot after a change, or of the nearest earlier state that can be had.
func (t *thinner) keepState(ctx context.Context, seq int64) error {
	at, found := slices.BinarySearchFunc(t.Snapshots, seq, func(s snapshot, seq int64) int { return cmp.Compare(s.Seq, seq) })
	var base snapshot // the empty room
	if at > 0 {
		base = t.Snapshots[at-1]
	}
	if found || at == 0 && !t.was.Origin || base.Seq < t.was.dropped() {
		return nil
	}
	doc, s, err := t.archive.replay(ctx, t.id, t.was, base, seq, nil)
	if err != nil || s.Seq == base.Seq {
		return err
	}
	if s.object, err = t.archive.upload(ctx, t.id, doc); err == nil {
		t.Snapshots = slices.Insert(t.Snapshots, at, s)
	}
	return err
}

// dropChanges drops the changes up to one, and writes the rest of its run anew.
func (t *thinner) dropChanges(ctx context.Context, last end) error {
	t.Thinned.Seq, t.Thinned.mark, t.Segments = last.seq, last.mark, slices.Clone(t.segmentsAfter(last.seq))
	if last.seq == t.Seq {
		t.Inline, t.inline = span{}, nil
	}
	if runs := t.runs(); len(runs) > 0 && runs[0].after() < last.seq {
		changes, err := t.archive.readRun(ctx, t.id, t.was, runs[0])
		if err != nil {
			return err
		}
		var rest span
		var text []byte
		for _, c := range changes[last.seq-runs[0].after():] {
			text = rest.add(text, c)
		}
		if len(t.Segments) == 0 {
			t.Inline, t.inline = rest, text
		} else {
			t.Segments[0].span = rest
			if t.Segments[0].object, err = t.archive.upload(ctx, t.id, bytes.NewReader(text)); err != nil {
				return err
			}
		}
	}
	var left int64
	for _, s := range t.runs() {
		left += s.Size
	}
	t.Weight = min(t.Weight, left)
	return nil
}

// dropStates keeps, of the snapshots in thinned history, the last of each day, and after a year the last
// of each month.
func (t *thinner) dropStates(now time.Time) {
	all, dropped, monthly := t.Snapshots, t.dropped(), room.Clock(now.Add(-year))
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

// repack moves entries back to volumes. The volumes that thinning has reached become one.
func (t *thinner) repack(ctx context.Context) error {
	volumes, reached := t.Volumes, 0
	if t.Volumes, t.inlined = nil, false; len(volumes) == 0 {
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
	older, _ := t.split(volumes[reached].Seq)
	for len(older.Snapshots) == 0 && reached < len(volumes)-1 {
		reached++
		older, _ = t.split(volumes[reached].Seq)
	}
	if len(older.Snapshots) == 0 { // the head has all that is left
		return nil
	}
	v, content := older.volume(volumes[reached].Seq)
	var err error
	v.object, err = t.archive.upload(ctx, t.id, content)
	t.Volumes = append([]volume{v}, volumes[reached+1:]...)
	_, t.listing = t.split(last)
	return err
}
