package archiver

import (
	"context"
	"log/slog"

	"github.com/weftsync/weft/internal/driver"
	"github.com/weftsync/weft/internal/storage"
	"github.com/weftsync/weft/internal/storage/writebehind"
	"github.com/weftsync/weft/room"
	"github.com/weftsync/weft/store/archive"
)

// Store is what a cluster uses of an [archive.Archive], which documents the methods.
type Store interface {
	ID() string
	Summaries(ctx context.Context, ids []string) (map[string]archive.Summary, error)
	IDs(ctx context.Context, o room.ListOptions) ([]string, error)
	Sweep(ctx context.Context, id string) error
	Memos(ctx context.Context) (map[string]string, error)
	UpdateMemos(ctx context.Context, change func(map[string]string)) error
	DueCheck() func(ctx context.Context, reserve func(bytes int) error)
	Checks() (checks, mismatches int64)
	acquire(ctx context.Context, c writebehind.Claim) (Lease, error)
	isApp() bool
}

// Lease is a node's right to write to a [Store]; see [archive.Archive.Hold].
type Lease interface {
	Fetch(ctx context.Context, id string, reserve func(bytes int) error) (*archive.Room, error)
	Writer(id string) writer
	Confirm(ctx context.Context) error
	Rollbacks() writebehind.Rollbacks
	Close(ctx context.Context, release bool) error
}

type writer = func(context.Context, archive.Update) error

// StoreOf returns the store for a storage, or nil if there is none.
func StoreOf(d *storage.Description, log *slog.Logger) Store {
	app := &appStorage{storage: d, log: log, busy: map[string]chan struct{}{}}
	switch d.Kind {
	case storage.None:
		return nil
	case storage.Shared:
		return fenced{storage.As[*archive.Archive](d)}
	case storage.Unreadable:
		return unreadable{app, storage.As[driver.UnreadableArchive](d)}
	default:
		return app
	}
}

type fenced struct{ *archive.Archive }

func (fenced) isApp() bool { return false }

func (f fenced) acquire(ctx context.Context, c writebehind.Claim) (Lease, error) {
	return f.Hold(ctx, c)
}
