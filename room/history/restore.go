package history

import (
	"context"
	"errors"
	"fmt"

	"github.com/weftsync/weft/internal/driver"
	"github.com/weftsync/weft/internal/engine/document"
	"github.com/weftsync/weft/internal/engine/meta"
	"github.com/weftsync/weft/internal/engine/request"
)

// Restore says which moment to put a room back to.
type Restore struct {
	At Moment
	// Keys limits the restore to these components, or whole entities by their ids; nil means all.
	Keys []string
	// OnlyDeleted brings back what existed then and is deleted now, and touches nothing else.
	OnlyDeleted bool
	// DryRun only counts what would change.
	DryRun bool
	// Client, If, Key and Body are as in room.Write.
	Client    string
	If        *int64
	Key, Body string
}

// Restored is the outcome of a restore. It is room.Restored.
type Restored = meta.Restored

// Restore puts a room back to a moment, as one new edit. That also brings back a deleted room, which
// clients may then join at once. Singletons and their fields are never deleted. If the room is already
// as it was, there is no edit. Restore may return [ErrNoTimestamp] and the errors of room.Host.Restore.
func (h *History) Restore(ctx context.Context, room string, r Restore) (Restored, error) {
	if r.Body == "" { // not derived from the document: a time or a name may resolve to another document later
		r.Body = describe(r.If, "restore", r.At, r.Keys, r.OnlyDeleted, r.Client)
	}
	q, err := h.restoreRequest(ctx, room, r)
	if err == nil {
		done, _, err := h.replace(ctx, room, q)
		return done, err
	}
	if r.Key != "" && !r.DryRun { // the moment may have gone since the first attempt
		if first, _ := h.rooms.Recall(ctx, room, r.Key, r.Body); first != nil {
			return *first, nil
		}
	}
	return Restored{}, err
}

// restoreRequest returns the request for a restore. The task ends before that is sent, since loading the
// room may need its memory.
func (h *History) restoreRequest(ctx context.Context, room string, r Restore) (*request.Request, error) {
	t, o, err := h.beginAt(ctx, room, r.At)
	if err != nil {
		return nil, err
	}
	defer t.end()
	s, err := t.documentForWrite(ctx, o, r.At, 2)
	if err != nil {
		return nil, err
	}
	to := request.Restore{Document: s, Keys: r.Keys, OnlyDeleted: r.OnlyDeleted, DryRun: r.DryRun, Client: r.Client, If: r.If, Key: r.Key, Body: r.Body}
	if err := driver.ReserveRestore(ctx, document.ResidentMemoryOf(s), to); err != nil {
		return nil, err
	}
	q, err := request.NewRestore(to)
	if err == nil {
		q.Past = &request.Past{From: s.Timestamp(), Time: document.ChangedAt(s), Revives: true}
	}
	return q, err
}

// replace sends a restore or a revert to its room.
func (h *History) replace(ctx context.Context, room string, q *request.Request) (done Restored, skipped []string, err error) {
	done, skipped, err = h.rooms.Replace(ctx, room, q)
	if errors.Is(err, request.ErrErased) {
		var o Outline
		if o, err = h.outline(ctx, room, Moment{}); err == nil {
			err = &GoneError{o.Oldest}
		}
	}
	return done, skipped, err
}

// describe returns a text that differs between requests with different conditions or other parts.
func describe(condition *int64, parts ...any) string {
	if condition != nil {
		parts = append(parts, *condition)
	}
	return fmt.Sprintf("%#v", parts)
}
