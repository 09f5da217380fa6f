package driver

import (
	"context"
	"errors"

	"github.com/weftsync/weft/internal/engine/document"
	"github.com/weftsync/weft/internal/engine/meta"
	"github.com/weftsync/weft/internal/engine/request"
	"github.com/weftsync/weft/internal/engine/rules"
	"github.com/weftsync/weft/internal/memory/cost"
)

// A room carries out whatever it is sent, so an API request reserves the room's work first; see package cost.

// smallWork is the most that a room may take for a request without a reservation. The CPU slots and the rooms' locks
// bound how many of those run at once.
const smallWork = 1 << 20

// perComparedKey is what a restore takes for a key that it only compares, and perDeletedKey for one that it deletes.
const perComparedKey, perDeletedKey = 200, 750

// reserveWrite reserves the memory to validate a write's patches, and to check them against the rules.
func (h Host) reserveWrite(ctx context.Context, patches []byte) error {
	if !cost.Applies(ctx) {
		return nil
	}
	shape := cost.OfPatches(patches)
	if rules.Current(h.Rules) != nil {
		return cost.Reserve(ctx, 0, shape.Inspect())
	}
	return cost.Reserve(ctx, 0, shape.Parsed())
}

// reserveText reserves the memory for the JSON of a snapshot, which may be nil.
func reserveText(ctx context.Context, s *document.Snapshot) error {
	if s == nil {
		return nil
	}
	return cost.Reserve(ctx, 0, s.Size())
}

// ReserveRestore reserves the memory for [request.NewRestore]. held is as for [cost.Reserve].
func ReserveRestore(ctx context.Context, held int, r request.Restore) error {
	if r.Document == nil {
		return nil
	}
	more := r.Document.Size()
	if r.Keys != nil {
		more += perComparedKey * (len(r.Keys) + r.Document.Len())
	}
	return cost.Reserve(ctx, held, more)
}

// admit reserves the memory in which a room carries out a request. Unless there is an error, the caller must call
// release, with whether the room has answered.
func (h Host) admit(ctx context.Context, room string, r *request.Request) (release func(answered bool), err error) {
	kind := r.Kind.Unguarded()
	if !cost.Applies(ctx) || !kind.Adds() {
		return func(bool) {}, nil
	}
	cost.Release(ctx)
	w := workOf(r)
	if kind != request.AskRestore && w.in(meta.Info{Timestamp: 1}) <= smallWork { // a restore depends on the room's size
		return func(bool) {}, nil
	}
	a, err := h.Ask(ctx, room, &request.Request{Kind: request.AskInfo, DryRun: r.DryRun}) // this loads the room
	switch {
	case errors.Is(err, request.ErrDamaged): // the request may replace the room
		a = new(request.Answer)
	case a == nil:
		return nil, err
	case kind == request.AskCreate && err == nil: // it exists, so the room parses nothing
		return func(bool) {}, nil
	}
	more := w.in(a.Info)
	if more <= smallWork {
		return func(bool) {}, nil
	}
	release, err = h.Reserve(ctx, room, r, more)
	if cost.IsRefusal(err) && kind == request.AskRestore && a.Info.Keys > 0 {
		if less, readErr := h.restoreWork(ctx, room, r, w); readErr == nil && less < more {
			return h.Reserve(ctx, room, r, less)
		}
	}
	return release, err
}

// work is what a request makes a room do.
type work struct {
	kind     request.Kind
	shape    cost.Shape    // of the components that it may write
	document cost.Document // of its snapshot, if it has one
	keys     int           // how many it names
}

func workOf(r *request.Request) work {
	w := work{kind: r.Kind.Unguarded(), keys: len(r.Keys)}
	if w.kind == request.AskWrite || w.kind == request.AskRevert {
		w.shape = cost.OfPatches(r.Text)
	} else {
		w.document = cost.OfDocument(r.Text)
		w.shape = w.document.State
	}
	if w.kind == request.AskRevert { // a plan has two entries for each key
		w.shape.Keys /= 2
	}
	return w
}

// in returns the memory that the work takes in a room, which may be deleted or new.
func (w work) in(room meta.Info) int {
	bytes := max(w.document.Parse(), w.shape.Restore())
	switch {
	case w.kind == request.AskCreate && room.Timestamp == 0:
		return w.document.Create()
	case w.kind == request.AskWrite:
		return w.shape.Write()
	case w.kind == request.AskRevert:
		return w.shape.Revert()
	case w.kind == request.AskRestore && w.keys == 0:
		return bytes + perDeletedKey*max(0, room.Keys-w.shape.Keys)
	case w.kind == request.AskRestore:
		return bytes + perComparedKey*w.keys + perDeletedKey*min(room.Keys, w.keys)
	}
	return bytes
}

// restoreWork returns the memory of a restore by what it would change now. That is usually a small part of the room, but
// finding it takes both documents.
func (h Host) restoreWork(ctx context.Context, room string, r *request.Request, w work) (int, error) {
	defer cost.Release(ctx)
	present, err := h.Document(ctx, room, nil)
	if err != nil {
		return 0, err
	}
	compare := w.document.Parse() + perComparedKey*(present.Len()+w.keys)
	if err := cost.Reserve(ctx, len(r.Text), compare); err != nil {
		return 0, err
	}
	to, err := document.ParseSnapshot(r.Text)
	if err != nil {
		return 0, err
	}
	var changed cost.Shape
	now, deleted := document.Open(present), 0
	for range now.Components().Live() {
		deleted++
	}
	for c := range document.ComponentsOf(to).Live() {
		old := now.Live([]byte(c.Key))
		if old == nil {
			changed.Add(c)
			continue
		}
		deleted--
		if differs, missing := c.Compare(old); differs || missing {
			changed.Add(c)
		}
	}
	if r.OnlyDeleted {
		deleted = 0
	}
	return max(compare, changed.Restore()+perDeletedKey*deleted), nil
}
