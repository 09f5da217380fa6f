package history

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/weftsync/weft/internal/engine/document"
	"github.com/weftsync/weft/internal/memory/cost"
)

// ErrNoTimestamp means that nothing was done, because the room never had a timestamp. A read takes such
// a number for the nearest earlier one, but for a write it is probably a mistake.
var ErrNoTimestamp = errors.New("the room never had the timestamp")

// Locate returns the state that a moment means. That is an earlier one where the changes are no longer
// kept. It may return [ErrNoTimestamp].
func (h *History) Locate(ctx context.Context, room string, at Moment) (Point, error) {
	t, o, err := h.beginAt(ctx, room, at)
	if err != nil {
		return Point{}, err
	}
	defer t.end()
	s, err := t.documentForWrite(ctx, o, at, 1)
	if err != nil {
		return Point{}, err
	}
	return PointOf(s), nil
}

// PointOf returns the state that a document from [History.Document] shows.
func PointOf(s *Snapshot) Point { return PointAt(s.Timestamp(), document.ChangedAt(s)) }

// document reads a document. The claim then covers that many documents of its size, and nothing else,
// since tasks that wait for more while they hold some could block each other.
func (t *task) document(ctx context.Context, o Outline, at Moment, copies int) (*Snapshot, error) {
	if o.unstored && at.Version == "" {
		return new(Snapshot), nil
	} else if o.unstored {
		return nil, ErrNoVersion
	}
	ctx = cost.Reading(ctx, t.held)
	s, err := t.record.DocumentAt(ctx, t.room, at, t.reserve(ctx, copies))
	if _, gone := errors.AsType[*GoneError](err); err == nil || gone {
		if v := o.nearer(at, s); v != "" {
			s, err = t.record.DocumentAt(ctx, t.room, Moment{Version: v}, t.reserve(ctx, copies))
		}
	}
	return s, wrapUnread(err)
}

// nearer returns the id of a version that is nearer to a moment than the state that thinning has kept,
// if there is one. Without such a state, the version must have the moment's timestamp.
func (o Outline) nearer(at Moment, kept *Snapshot) (id string) {
	if o.Whole || at.unit == 0 {
		return ""
	}
	var best Point
	if kept != nil {
		best = PointOf(kept)
	}
	for _, v := range o.Versions {
		p := Point{v.Timestamp, v.Time}
		if at == Timestamp(p.Timestamp) && p.Timestamp != best.Timestamp {
			return v.ID
		}
		if kept != nil && !at.Before(p) && p.Timestamp > best.Timestamp && p.Time.After(best.Time) {
			id, best = v.ID, p
		}
	}
	return id
}

// documentForRead is [task.document] for a moment that a user has typed. A Unix time that was passed as a timestamp would
// mean the empty room before its first change, so it is refused.
func (t *task) documentForRead(ctx context.Context, o Outline, at Moment, copies int) (*Snapshot, error) {
	if at.unit == timestamps && unixTime(at.value) && at.value < o.Latest.Timestamp {
		return t.documentForWrite(ctx, o, at, copies)
	}
	return t.document(ctx, o, at, copies)
}

// documentForWrite is [task.document] for a write. The timestamp just before a change counts as valid.
func (t *task) documentForWrite(ctx context.Context, o Outline, at Moment, copies int) (*Snapshot, error) {
	s, err := t.document(ctx, o, at, copies)
	_, gone := errors.AsType[*GoneError](err)
	switch {
	case at.unit != timestamps || err == nil && s.Timestamp() == at.value:
		return s, err
	case err != nil && (!gone || !unixTime(at.value)):
		return nil, err
	}
	if err := t.requireTimestamp(ctx, o, at.value, at.value+1); err != nil {
		return nil, err
	}
	return t.document(ctx, o, at, copies) // the claim covers only the last document that was read
}

// checkSpan returns [ErrNoTimestamp] unless each timestamp of a span is one that the room had, or next to one.
func (h *History) checkSpan(ctx context.Context, room string, s Span) error {
	if s.From.unit != timestamps && s.To.unit != timestamps || s.From.after(s.To) {
		return nil
	}
	t, o, err := h.beginAt(ctx, room, Moment{})
	if err != nil {
		return err
	}
	defer t.end()
	for _, m := range []Moment{s.From, s.To} {
		if m.unit == timestamps && err == nil && (o.Whole || !m.Before(o.Oldest) || unixTime(m.value)) {
			err = t.requireTimestamp(ctx, o, m.value, m.value-1, m.value+1)
		}
	}
	return err
}

// requireTimestamp returns [ErrNoTimestamp], about the first of the timestamps, unless the room has had one of them.
func (t *task) requireTimestamp(ctx context.Context, o Outline, timestamps ...int64) error {
	typed := timestamps[0]
	timestamps = slices.DeleteFunc(timestamps, func(n int64) bool { return n < 0 || n > o.Latest.Timestamp })
	if slices.Contains(timestamps, 0) || slices.Contains(timestamps, o.Latest.Timestamp) {
		return nil
	}
	if len(timestamps) > 0 && !unixTime(typed) { // the present knows which were skipped, also in thinned history
		if s, err := t.document(ctx, o, Moment{}, 1); err != nil || slices.ContainsFunc(timestamps, s.Follows) {
			return err
		}
	}
	for _, n := range timestamps { // it may count too many as skipped
		s, err := t.document(ctx, o, Timestamp(n), 1)
		if _, gone := errors.AsType[*GoneError](err); !gone && (err != nil || s.Timestamp() == n) {
			return err
		}
	}
	return fmt.Errorf("%w %d, and is at %d%s", ErrNoTimestamp, typed, o.Latest.Timestamp, timestampHint(typed))
}

// unixTime reports whether a number is too large for a room that counts from 1, and too small for one
// that has skipped to an [meta.Clock] value.
func unixTime(n int64) bool { return n >= 1e9 && n < 1e14 }

// timestampHint says what a number that is no timestamp may have meant, if anything.
func timestampHint(n int64) string {
	for unit, t := range map[string]time.Time{
		"seconds": time.Unix(n, 0), "milliseconds": time.UnixMilli(n), "microseconds": time.UnixMicro(n), "nanoseconds": time.Unix(0, n),
	} {
		if t.Year() >= 2002 && t.Year() < 2200 {
			return fmt.Sprintf(": if that is %s since 1970, give the time as %s", unit, t.UTC().Format(time.RFC3339Nano))
		}
	}
	if t, err := time.Parse("20060102", fmt.Sprint(n)); err == nil && t.Year() >= 2002 {
		return ": if that is a date, give a time such as " + t.Format(time.RFC3339)
	}
	if t, err := time.Parse("1504", fmt.Sprintf("%04d", n)); err == nil && n >= 100 {
		return ": if that is the time of day " + t.Format("15:04") + ", give it as a time"
	}
	return ""
}
