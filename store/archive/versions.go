package archive

import (
	"context"
	"errors"

	"github.com/weftsync/weft/room/history"
)

func (h *head) versions() []history.Version { return nil }

// pinned returns the snapshot of the version that [history.Moment.Version] names.
func (h *head) pinned(idOrName string) (snapshot, error) { return snapshot{}, history.ErrNoVersion }

// Pin implements [history.Record].
func (a *Archive) Pin(ctx context.Context, id, name string, at history.Moment, afford func(bytes int) error) (history.Version, error) {
	return history.Version{}, errors.ErrUnsupported
}

// Unpin implements [history.Record].
func (a *Archive) Unpin(ctx context.Context, id, version string) error { return errors.ErrUnsupported }
