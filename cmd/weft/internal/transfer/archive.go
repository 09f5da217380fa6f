package transfer

import (
	"context"
	"errors"
	"maps"

	"github.com/weftsync/weft/authz/revoke"
	"github.com/weftsync/weft/room"
	"github.com/weftsync/weft/store/archive"
)

// FromArchive returns a source of all that an archive holds. It writes nothing.
func FromArchive(a *archive.Archive) Source {
	return Source{archived{a}, revoke.New(archived{a})}
}

// archived adapts an archive to [room.Exporter] and [revoke.Memos].
type archived struct{ archive *archive.Archive }

func (a archived) ExportIDs(ctx context.Context, o room.ListOptions) (ids []string, more bool, err error) {
	ids, err = a.archive.IDs(ctx, o)
	return ids, len(ids) > 0 && len(ids) == o.Limit, err
}

func (a archived) Export(ctx context.Context, id string) (*room.Snapshot, error) {
	s, err := a.archive.Load(ctx, id)
	if s == nil && err == nil {
		err = room.ErrNoRoom
	}
	return s, err
}

func (a archived) Memos(ctx context.Context, _ string) (map[string]string, string, error) {
	stored, err := a.archive.Memos(ctx)
	memos := map[string]string{} // nil would mean that they are unchanged
	maps.Copy(memos, stored)
	return memos, "", err
}

func (archived) SetMemo(context.Context, string, string) error { return errors.ErrUnsupported }
