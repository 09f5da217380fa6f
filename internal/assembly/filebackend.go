package assembly

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io/fs"

	"github.com/weftsync/weft/internal/storage/filestore"
	"github.com/weftsync/weft/store/archive"
)

// KeepFilesIn gives the rooms of an application's storage a place for their files.
func (c *Config) KeepFilesIn(b archive.Backend) {
	c.Env.SeparateFiles = filestore.New(fileBackend{b})
}

// fileBackend implements [filestore.Objects].
type fileBackend struct{ archive.Backend }

func (b fileBackend) Get(ctx context.Context, key string) ([]byte, error) {
	body, _, err := b.Backend.Get(ctx, key, filestore.PieceSize)
	switch {
	case errors.Is(err, archive.ErrNotFound):
		return nil, fs.ErrNotExist
	case errors.Is(err, archive.ErrTooLarge):
		return nil, fmt.Errorf("%w: %s: %w", filestore.ErrDamaged, key, err)
	}
	return body, err
}

func (b fileBackend) Create(ctx context.Context, key string, body []byte) error {
	_, err := b.Put(ctx, key, bytes.Clone(body), "") // a backend may keep what it is given
	if errors.Is(err, archive.ErrConflict) {
		return fs.ErrExist
	}
	return err
}
