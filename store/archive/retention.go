package archive

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"math"
	"time"

	"github.com/weftsync/weft/internal/engine/meta"
	"github.com/weftsync/weft/store/archive/internal/format"
	"github.com/weftsync/weft/store/archive/internal/objects"
)

// Values of [Config.Retention].
const (
	DefaultRetention = 30 * day
	// OnlyPresent keeps nothing but a room's present state and its named versions.
	OnlyPresent time.Duration = -1
	// Forever thins nothing. It is for a program that works beside the servers and does not know their retention.
	Forever time.Duration = math.MaxInt64
)

const (
	day, year = 24 * time.Hour, 365 * day
	// thinTimeout bounds the thinning that follows a write.
	thinTimeout = 2 * time.Second
	// minThinInterval is the minimum time between background thinnings of a room, as each stores a snapshot.
	minThinInterval = 10 * time.Minute
)

// horizon returns the time from which every change is kept.
func (a *Archive) horizon(now time.Time) int64 {
	if a.retention < 0 {
		return math.MaxInt64
	}
	return meta.Clock(now.Add(-a.retention))
}

// thinningDue reports whether a room's history expired long enough ago. The delay lets thinning work in batches.
func (a *Archive) thinningDue(h *format.Head, now time.Time) bool {
	return a.expired(h, now.Add(-min(max(a.retention/4, minThinInterval), day)))
}

// visiblyDue is a stricter thinningDue for retentions under a day, where a reader would notice the usual delay.
func (a *Archive) visiblyDue(h *format.Head, now time.Time) bool {
	if a.retention < 0 {
		return len(h.Runs()) > 0 || a.expired(h, now)
	}
	return a.retention < day && a.expired(h, now.Add(-a.retention/10))
}

// expired reports whether any of a room's history had expired at the given time.
func (a *Archive) expired(h *format.Head, at time.Time) bool {
	first, has := h.FirstRun()
	switch {
	case a.retention == Forever:
		return false
	case has && first.Start < meta.Clock(at.Add(-max(a.retention, 0))):
		return true
	case a.retention < 0:
		return !has && len(h.Snapshots)+len(h.Volumes) > 1
	}
	return h.Thinned.Daily != 0 && h.Thinned.Daily < meta.Clock(at.Add(-year))
}

// thin takes one thinning step after a write, if the room is due and no other room is being thinned. A failure does not
// fail the write, because [Archive.Tend] thins the room later.
func (w *Writer) thin(ctx context.Context, final bool) {
	a, now := w.archive, w.archive.now()
	due := func(h *format.Head) bool { return a.thinningDue(h, now) || final && a.visiblyDue(h, now) }
	if w.head == nil || !due(w.head) || now.Before(w.thinAfter) {
		return
	}
	select {
	case a.thinning <- struct{}{}:
		defer func() { <-a.thinning }()
	default:
		return
	}
	ctx, cancel := context.WithTimeout(ctx, thinTimeout)
	defer cancel()
	w.head = nil
	if _, err := a.thinStep(ctx, w.id, now, due); err != nil {
		w.thinAfter = now.Add(minThinInterval)
		a.store.Log.Warn("a room's history was not thinned; this will be retried", "room", w.id, "error", err)
	}
}

// thinAll thins a room for as long as it is due, and returns the number of steps that it has finished.
func (a *Archive) thinAll(ctx context.Context, id string, now time.Time, due func(*format.Head, time.Time) bool) (steps int, err error) {
	for more := true; more; steps++ {
		select {
		case a.thinning <- struct{}{}:
		case <-ctx.Done():
			return steps, ctx.Err()
		}
		more, err = a.thinStep(ctx, id, now, func(h *format.Head) bool { return due(h, now) })
		if <-a.thinning; err != nil {
			return steps, err
		}
	}
	return steps, nil
}

// round is the stored progress of a periodic pass through all heads, which thins idle rooms.
type round struct {
	Began    int64  `json:"began"`           // when this round began, as a [meta.Clock] time
	Previous int64  `json:"previous"`        // when the previous round began
	After    string `json:"after,omitempty"` // the key of the last head that was visited
	Done     bool   `json:"done,omitempty"`
}

const (
	maxRound = 4 << 10
	// batchTimeout bounds one call of continueRound, which also stops after a page of heads.
	batchTimeout = time.Minute
)

// continueRound visits the next heads, one at a time, if a round is under way or due.
func (a *Archive) continueRound(ctx context.Context, now time.Time) error {
	if a.retention == Forever { // a round that thins nothing would make the servers skip the rooms that it has passed
		return nil
	}
	body, tag, err := a.store.Get(ctx, format.RoundKey, maxRound)
	if err != nil && !errors.Is(err, ErrNotFound) {
		return err
	}
	var r round
	if json.Unmarshal(body, &r) != nil {
		r = round{Done: true}
	}
	if r.Done {
		if now.Sub(meta.FromClock(r.Began)).Abs() < min(max(a.retention/4, time.Hour), 7*day) {
			return nil
		}
		r = round{Began: meta.Clock(now), Previous: r.Began}
	}
	keys, err := a.store.List(ctx, format.HeadsPrefix, r.After, objects.ListLimit)
	if err != nil || len(keys) == 0 && tag == "" {
		return err
	}
	timeout := batchTimeout
	if deadline, has := ctx.Deadline(); has { // the remaining time is for storing the progress
		timeout = min(timeout, time.Until(deadline)*2/3)
	}
	batch, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	var failure error // a room that fails does not stop the others
	r.Done = len(keys) < objects.ListLimit
	for i, key := range keys {
		steps, err := a.visit(batch, key, now, r.Previous)
		if err != nil && batch.Err() != nil && (i > 0 || steps > 0) { // the next call begins with this room
			r.Done = false
			break
		}
		r.After, failure = key, cmp.Or(failure, err)
	}
	body, _ = json.Marshal(r)                                                               // encoding strings and numbers cannot fail
	if _, err = a.store.Put(ctx, format.RoundKey, body, tag); errors.Is(err, ErrConflict) { // another node has taken over
		err = nil
	}
	return cmp.Or(failure, err)
}

// visit thins a room if it is due. It sweeps a room that any node has thinned after the time since, because a failed
// thinning step leaves unreferenced objects.
func (a *Archive) visit(ctx context.Context, key string, now time.Time, since int64) (steps int, err error) {
	id, ok := format.RoomOf(key)
	if !ok {
		return 0, nil
	}
	h, err := a.store.ReadHead(ctx, id)
	switch {
	case h == nil:
		return 0, err
	case a.thinningDue(h, now):
		if steps, err = a.thinAll(ctx, id, now, a.thinningDue); err != nil {
			return steps, err
		}
	case h.Thinned.At <= since:
		return 0, nil
	default:
		a.thinFiles(ctx, id, h)
	}
	return steps, a.store.Sweep(ctx, id)
}
