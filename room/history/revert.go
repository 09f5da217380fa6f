package history

import (
	"context"
	"errors"
)

// Revert says whose changes to undo.
type Revert struct {
	Span
	// Subject and Author select the changes by their subject and their client. At least one must be set.
	Subject, Author string
	// DryRun only counts what would change.
	DryRun bool
	// Client, If, Key and Body are as in room.Write.
	Client    string
	If        *int64
	Key, Body string
}

// Reverted is the outcome of a revert.
type Reverted struct {
	Restored
	// Skipped lists the keys that were left, wholly or in part, because others have written them since.
	Skipped []string
}

// ErrNoAuthor means that a revert names nobody.
var ErrNoAuthor = errors.New("a revert needs a subject or a client id")

// Revert undoes what one author did in a span, as one new edit, and keeps every later change by others.
// It may return [ErrNoAuthor], [ErrBackwards] and the errors of room.Restorer.
func (h *History) Revert(ctx context.Context, room string, r Revert) (Reverted, error) {
	return Reverted{}, errors.ErrUnsupported
}
