package rooms

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"slices"

	"github.com/weftsync/weft/internal/engine/document"
	"github.com/weftsync/weft/internal/storage/filestore"
	"github.com/weftsync/weft/store/archive/internal/format"
	"github.com/weftsync/weft/store/archive/internal/objects"
)

// Files returns the files of the archive's rooms. Each result has its own limit on parallel requests.
func (st *Store) Files() *filestore.Store {
	files := filestore.New(fileObjects{st.Store})
	files.History = st.eachText
	files.Outline = st.outline
	return files
}

// outline reads only a room's head. A room without one has the timestamp 0.
func (st *Store) outline(ctx context.Context, id string) (timestamp int64, extras []byte, err error) {
	h, err := st.ReadHead(ctx, id)
	if err != nil {
		return 0, nil, err
	}
	if h == nil {
		return 0, nil, st.CheckPresent(ctx)
	}
	return h.Timestamp, h.Extras, nil
}

// History returns the texts of a room's snapshots, changes and named versions.
func (st *Store) History(ctx context.Context, id string) filestore.Texts {
	return func(visit func([]byte)) error { return st.eachText(ctx, id, visit) }
}

func (st *Store) eachText(ctx context.Context, id string, visit func(text []byte)) error {
	return st.WithHead(ctx, id, func(h *format.Head) error {
		h, err := st.Expand(ctx, id, h)
		if err != nil {
			return err
		}
		snapshots := slices.Clone(h.Snapshots)
		for _, pin := range h.Pins {
			snapshots = append(snapshots, pin.Snapshot)
		}
		for _, s := range snapshots {
			doc, err := st.ReadSnapshot(ctx, id, s)
			if err != nil {
				return err
			}
			visit(document.AppendJSON(nil, doc.WithoutTombstones())) // the key of a deleted component may contain an id
		}
		for _, run := range h.Runs() {
			changes, err := st.ReadRun(ctx, id, h, run)
			if err != nil {
				return err
			}
			for _, c := range changes {
				visit(c.Patches)
			}
		}
		return nil
	})
}

// fileObjects implements [filestore.Objects].
type fileObjects struct{ *objects.Store }

func (o fileObjects) Get(ctx context.Context, key string) ([]byte, error) {
	body, _, err := o.Store.Get(ctx, key, filestore.PieceSize)
	if damage, is := errors.AsType[*objects.DamageError](err); is {
		return nil, fmt.Errorf("%w: %s: %w", filestore.ErrDamaged, key, damage.Why)
	}
	if errors.Is(err, objects.ErrNotFound) {
		return nil, fs.ErrNotExist
	}
	return body, err
}

func (o fileObjects) Create(ctx context.Context, key string, body []byte) error {
	_, err := o.Put(ctx, key, bytes.Clone(body), "") // a backend may keep what it is given
	if errors.Is(err, objects.ErrConflict) {
		return fs.ErrExist
	}
	return err
}

func (o fileObjects) Delete(ctx context.Context, key string) error {
	return o.Remove(ctx, []string{key})
}
