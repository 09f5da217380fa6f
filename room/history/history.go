// Package history reads any earlier moment of a room, says who changed what, names versions, and undoes
// changes. Get a [History] from a room.Host.
//
// It includes every edit that was acknowledged before a call. Reading neither loads a room nor brings
// it into Redis.
package history

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"time"

	"github.com/weftsync/weft/internal/driver"
	"github.com/weftsync/weft/internal/engine/document"
	"github.com/weftsync/weft/internal/engine/request"
	"github.com/weftsync/weft/internal/flow"
	"github.com/weftsync/weft/internal/memory/budget"
	"github.com/weftsync/weft/internal/memory/cost"
)

// Snapshot is room.Snapshot.
type Snapshot = document.Snapshot

// Change is room.Change.
type Change = document.Change

// ErrNoHistory means that a host has no archive.
var ErrNoHistory = errors.New("rooms have no history without an archive")

// History is the history of a host's rooms. It is safe for concurrent use.
//
// Its methods may return room.ErrNoRoom for a room that never existed, a [GoneError], [ErrNoVersion],
// an [UnreadError], and the host's errors.
type History struct {
	record           Record
	rooms            driver.Host
	archive          func(ctx context.Context, room string) error
	maxDocumentBytes int
	working          *flow.Semaphore
}

// New returns the history that a host offers. Only Weft's own hosts can call it. archive returns once the record has every
// acknowledged edit of a room.
func New(record Record, rooms driver.Host, archive func(ctx context.Context, room string) error, maxDocumentBytes int) *History {
	return &History{record, rooms, archive, maxDocumentBytes, flow.NewSemaphore(max(2, flow.HalfOfProcessors()))}
}

// WithSubject returns a context whose writes to a host, restores and reverts are recorded as the subject's.
func WithSubject(ctx context.Context, subject string) context.Context {
	return driver.WithSubject(ctx, subject)
}

// OnBehalfOf returns a context whose writes, restores and reverts are made for the user with the given
// subject. The history keeps that beside the subject of [WithSubject], and a [Query] or a [Revert] finds a
// change by either. A write fails unless the subject is UTF-8 and no longer than a client id may be.
// An empty one names nobody.
func OnBehalfOf(ctx context.Context, subject string) context.Context {
	return driver.WithUser(ctx, subject)
}

// StoredBytes returns the space that the given rooms take in the archive, apart from their files. It does not wait for
// changes that are not archived yet.
func (h *History) StoredBytes(ctx context.Context, rooms []string) (int64, error) {
	bytes, err := h.record.StoredBytes(ctx, rooms)
	return bytes, wrapUnread(err)
}

// outline returns a room's outline, in which the given moment is final: the room is archived first
// unless the record already has a later change.
func (h *History) outline(ctx context.Context, room string, upto Moment) (Outline, error) {
	if !upto.IsZero() {
		if o, err := h.record.Outline(ctx, room); err == nil && (upto.Version != "" || upto.Before(o.Latest)) {
			return o, nil
		}
	}
	if err := h.archive(ctx, room); err != nil {
		return Outline{}, err
	}
	o, err := h.record.Outline(ctx, room)
	if errors.Is(err, request.ErrNoRoom) { // a room that was only viewed exists, but was never stored
		_, err = h.rooms.Document(ctx, room, []string{""})
		return Outline{Whole: true, unstored: true}, err
	}
	return o, wrapUnread(err)
}

// task is a call's CPU slot and memory claim. Concurrency is limited, so that edits do not wait.
type task struct {
	*History
	room  string
	grant *budget.Grant
	held  int // bytes of earlier results that the call keeps; see [cost.Reserve]
}

// begin must be followed by [task.end] unless there is an error.
func (h *History) begin(ctx context.Context, room string) (*task, error) {
	cost.Release(ctx)
	return &task{History: h, room: room}, h.working.Acquire(ctx)
}

// beginAt reads the room's outline up to a moment, and then begins a task.
func (h *History) beginAt(ctx context.Context, room string, upto Moment) (*task, Outline, error) {
	o, err := h.outline(ctx, room, upto)
	if err != nil {
		return nil, o, err
	}
	t, err := h.begin(ctx, room)
	return t, o, err
}

func (t *task) end() {
	t.grant.Release()
	t.working.Release()
}

func (t *task) reserve(ctx context.Context, copies int) func(bytes int) error {
	return func(bytes int) (err error) {
		cost.Release(ctx)
		t.grant.Release()
		t.grant, err = t.rooms.Env.Memory.Acquire(ctx, budget.Ask{For: budget.Loading, Bytes: copies * budget.LoadedSize(bytes, t.maxDocumentBytes), Key: t.room})
		return err
	}
}

// Document returns a room's document as it was, limited to keys if any are given. Where the changes are
// no longer kept, that is the nearest earlier state.
func (h *History) Document(ctx context.Context, room string, at Moment, keys ...string) (*Snapshot, error) {
	t, o, err := h.beginAt(ctx, room, at)
	if err != nil {
		return nil, err
	}
	defer t.end()
	s, err := t.documentForRead(ctx, o, at, 1)
	if err != nil {
		return nil, err
	}
	return s.AsRead(keys), nil
}

// Difference is what changed between two states of a room.
type Difference struct {
	Since, Until int64           // the timestamps of the states
	Patches      json.RawMessage // a list that turns the first into the second
	// SinceTime and UntilTime are those of the changes that led to the states, or zero for the empty document.
	SinceTime, UntilTime time.Time
}

// ErrBackwards means that a span ends before it begins.
var ErrBackwards = errors.New("the span ends before it begins")

// Changes returns the merged difference between two moments. The zero since is the empty document.
func (h *History) Changes(ctx context.Context, room string, since, until Moment) (Difference, error) {
	last := until
	if !until.IsZero() && since.Version == "" && since.after(until) {
		return Difference{}, ErrBackwards
	}
	if since.isTime() != until.isTime() || until.Version != "" { // either may be the later one
		last = Moment{}
	}
	t, o, err := h.beginAt(ctx, room, last)
	if err != nil {
		return Difference{}, err
	}
	defer t.end()
	from := new(Snapshot)
	if !since.IsZero() && since != Timestamp(0) && !o.precedes(since) {
		if from, err = t.documentForRead(ctx, o, since, 1); err != nil {
			return Difference{}, err
		}
	}
	t.held = document.ResidentMemoryOf(from)
	to, err := t.documentForRead(ctx, o, until, 2)
	switch {
	case err != nil:
		return Difference{}, err
	case to.Timestamp() < from.Timestamp():
		return Difference{}, ErrBackwards
	}
	if err := cost.Reserve(ctx, t.held+document.ResidentMemoryOf(to), differenceMemory(from, to)); err != nil {
		return Difference{}, err
	}
	d := Difference{Since: from.Timestamp(), Until: to.Timestamp(), Patches: to.Since(from)}
	if d.Since != 0 {
		d.SinceTime = PointOf(from).Time
	}
	if d.Until != 0 {
		d.UntilTime = PointOf(to).Time
	}
	return d, nil
}

// differenceMemory estimates what [document.Snapshot.Since] takes, whose text grows by copying.
func differenceMemory(from, to *Snapshot) int {
	const perKey = 250
	if to.Follows(from.Timestamp()) {
		return 2 * document.DiffSize(to, float64(from.Timestamp()))
	}
	return 2*to.Size() + perKey*(from.Len()+to.Len())
}

// UnreadError means that the archive failed, or that one of its objects is damaged.
type UnreadError struct{ Why error }

func (e *UnreadError) Error() string { return fmt.Sprint("the history is not available: ", e.Why) }

// Is reports whether the cause is room.ErrDamaged. It hides any other, such as a time-out that is not the caller's.
func (e *UnreadError) Is(target error) bool {
	return target == request.ErrDamaged && errors.Is(e.Why, target)
}

// wrapUnread wraps an error of the record in an [UnreadError], unless it is one of the record's documented errors.
func wrapUnread(err error) error {
	if _, gone := errors.AsType[*GoneError](err); err == nil || gone || cost.IsRefusal(err) ||
		errors.Is(err, request.ErrNoRoom) || errors.Is(err, ErrNoVersion) || errors.Is(err, ErrManyVersions) {
		return err
	}
	return &UnreadError{err}
}
