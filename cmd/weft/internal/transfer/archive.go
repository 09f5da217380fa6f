package transfer

import (
	"context"
	"errors"
	"maps"
	"slices"
	"strings"
	"sync"

	"github.com/weftsync/weft/internal/assembly/revoke"
	"github.com/weftsync/weft/internal/storage/wal"
	"github.com/weftsync/weft/room"
	"github.com/weftsync/weft/store/archive"
)

// FromArchive returns a source of all that an archive holds, with the changes in its write-ahead log. It writes nothing.
func FromArchive(a *archive.Archive) Source {
	from := archived{a, new(archiveLog)}
	return Source{from, revoke.New(from), storedFiles(a.Traits().Files, erasureIn(from.Export))}
}

// archived adapts an archive to [Exporter] and [storage.Memos].
type archived struct {
	archive *archive.Archive
	log     *archiveLog
}

type archiveLog struct {
	once  sync.Once
	tails *wal.Tails
	err   error
}

// tails reads the log once, and before any room: a running node removes changes from the log as it saves them.
func (a archived) tails(ctx context.Context) (*wal.Tails, error) {
	a.log.once.Do(func() { a.log.tails, a.log.err = wal.Read(ctx, a.archive.Traits().Log().Last(ctx)) })
	return a.log.tails, a.log.err
}

func (a archived) ExportIDs(ctx context.Context, o room.ListOptions) (ids []string, more bool, err error) {
	tails, err := a.tails(ctx)
	if err != nil {
		return nil, false, err
	}
	ids, err = a.archive.IDs(ctx, o)
	more = len(ids) > 0 && len(ids) == o.Limit
	logged := slices.DeleteFunc(tails.Rooms(), func(id string) bool {
		return !strings.HasPrefix(id, o.Prefix) || id <= o.After || more && id > ids[len(ids)-1]
	})
	return slices.Compact(slices.Sorted(slices.Values(append(ids, logged...)))), more, err
}

func (a archived) Export(ctx context.Context, id string) (*room.Snapshot, error) {
	tails, err := a.tails(ctx)
	if err != nil {
		return nil, err
	}
	r, err := tails.Load(ctx, id, false, func() (*room.Snapshot, error) { return a.archive.Load(ctx, id) })
	if err == nil && r.Snapshot == nil {
		return nil, room.ErrNoRoom
	}
	return r.Snapshot, err
}

func (a archived) Memos(ctx context.Context, _ string) (map[string]string, string, error) {
	stored, err := a.archive.Memos(ctx)
	memos := map[string]string{} // nil would mean that they are unchanged
	maps.Copy(memos, stored)
	return memos, "", err
}

func (archived) SetMemo(context.Context, string, string) error { return errors.ErrUnsupported }
