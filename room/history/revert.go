package history

import (
	"context"
	"encoding/json"
	"errors"
	"slices"

	"github.com/weftsync/weft/internal/engine/meta"
	"github.com/weftsync/weft/internal/engine/request"
)

// Revert says whose changes to undo.
type Revert struct {
	Span
	// Subject and Author select the changes by their subject and their client. [History.Revert] needs at least one.
	// With both, a change must match both. Subject also matches the user of [OnBehalfOf].
	Subject, Author string
	// DryRun only counts what would change.
	DryRun bool
	// Client, If, Key and Body are as in room.Write.
	Client    string
	If        *int64
	Key, Body string
}

// Author selects changes by their subject, by their client or by both, as a [Revert] does.
type Author struct{ Subject, Client string }

// Reverted is the outcome of a revert.
type Reverted struct {
	Restored
	// Skipped lists the keys that were left, wholly or in part, because later work builds on them,
	// in bytewise order. A key that is already as the revert would make it is not listed.
	Skipped []string
	// Absent lists those of several authors who have no change in the span.
	Absent []Author
}

// ErrNoAuthor means that a revert names nobody.
var ErrNoAuthor = errors.New("a revert needs a subject or a client id")

// Revert undoes what one author did in a span, as one new edit, and keeps every later change by others.
// If there is nothing to undo, there is no edit.
//
//   - A field that the author wrote last gets the value that anyone else, or the author outside the span,
//     last gave it. A field that the author added is removed. A buffer is one field.
//   - What the author deleted comes back, unless it has been created again, or the rest of its entity has
//     been deleted.
//   - What the author created is deleted, unless others have written it. Then the other components that
//     the author had given its entity stay too. So they do if others have added to the author's entity.
//   - What others' later work refers to stays, and a reference to what they have deleted does not come back.
//   - A write that changed no value, work that has been undone, and the undoing are nobody's later change.
//     Nor is an arrow's geometry that an editor has recomputed, if the rules have follows.
//   - A component is left as it is if undoing would mix the values of two _versions.
//   - Singletons and their fields are never deleted.
//   - The author's restores, reverts and imports are undone like edits, and so is a deletion of the room.
//     A room that someone else has deleted stays deleted, and the error is room.ErrNoRoom. Nothing of a
//     deleted room gets into a new one with its id.
//   - What the author's client has resent is the author's. Changes in a gap count as someone else's.
//     For a moment after a gap, earlier values are not known; what the author wrote then is skipped.
//
// The error is a [GoneError] unless every change since the span's beginning is still kept. Revert may also
// return [ErrNoAuthor], [ErrNoTimestamp], [ErrBackwards] and the errors of room.Host.Restore.
func (h *History) Revert(ctx context.Context, room string, r Revert) (Reverted, error) {
	return h.RevertAuthors(ctx, room, r)
}

// RevertAuthors is like [History.Revert] for several authors at once: those in the list, and the author that r names,
// if any. Their changes do not stand in each other's way. So naming all authors since a moment gives the state at that
// moment, except that singletons lose nothing.
func (h *History) RevertAuthors(ctx context.Context, room string, r Revert, authors ...Author) (Reverted, error) {
	if own := (Author{r.Subject, r.Author}); own != (Author{}) {
		authors = append([]Author{own}, authors...)
	}
	if len(authors) == 0 || slices.Contains(authors, Author{}) {
		return Reverted{}, ErrNoAuthor
	}
	if r.Body == "" {
		parts := []any{"revert", r.Span}
		for _, a := range authors {
			parts = append(parts, a.Subject, a.Client)
		}
		r.Body = describe(r.If, append(parts, r.Client)...)
	}
	if r.Key != "" && !r.DryRun {
		first, err := h.rooms.Recall(ctx, room, r.Key, r.Body)
		if err != nil {
			return Reverted{}, err
		}
		if first != nil {
			return h.repeat(ctx, room, r.Span, authors, *first), nil
		}
	}
	if err := h.checkSpan(ctx, room, r.Span); err != nil {
		return Reverted{}, err
	}
	p, err := h.plan(ctx, room, r.Span, authors, Moment{})
	if err != nil {
		return Reverted{}, err
	}
	q := request.NewRevert(p.text, p.past, r.Client, r.DryRun, request.Guard{If: r.If, Key: r.Key, Body: r.Body})
	p.text = nil // the host may replace the request's text with a copy
	done, skipped, err := h.replace(ctx, room, q)
	if err != nil {
		return Reverted{}, err
	}
	return Reverted{done, unquoted(append(p.skipped, skipped...)), p.absent}, nil
}

func scopeOf(authors ...Author) meta.Scope {
	if len(authors) == 1 {
		return meta.Scope{Subject: authors[0].Subject, Client: authors[0].Client}
	}
	var each []meta.Scope
	for _, a := range authors {
		each = append(each, scopeOf(a))
	}
	return meta.Scope{Authors: &each}
}

// repeat answers a retry. A room remembers only the counts, so the skipped keys are worked out again, if
// the history still allows it.
func (h *History) repeat(ctx context.Context, room string, span Span, authors []Author, first Restored) Reverted {
	before := first.Timestamp
	if first.Created+first.Changed+first.Deleted > 0 {
		before--
	}
	p, _ := h.plan(ctx, room, span, authors, Timestamp(before))
	return Reverted{first, unquoted(p.skipped), p.absent}
}

// unquoted turns JSON strings into a sorted set.
func unquoted(keys []string) []string {
	for i, key := range keys {
		_ = json.Unmarshal([]byte(key), &keys[i]) // the engine has made them
	}
	slices.Sort(keys)
	return slices.Compact(keys)
}
