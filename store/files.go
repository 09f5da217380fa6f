package store

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"sync/atomic"

	"github.com/weftsync/weft/internal/storage/filestore"
	"github.com/weftsync/weft/store/archive"
	"github.com/weftsync/weft/store/archive/folder"
)

// filesName is the folder in a data folder that has the rooms' files. Releases without files ignore it.
const filesName = ".weft.files"

// fileObjects keeps the objects of files as a folder archive would. Its folder is created by the first upload.
type fileObjects struct {
	dir   string
	owner *File // nil for a read-only view

	opened atomic.Pointer[folder.Backend]
}

func filesIn(dataDir string, owner *File) *filestore.Store {
	return filestore.NewLocal(&fileObjects{dir: filepath.Join(dataDir, filesName), owner: owner})
}

// removeUnfinishedPieces removes what a crash has left of uploads, so that no erasure can miss it.
func removeUnfinishedPieces(dataDir string) error {
	return os.RemoveAll(filepath.Join(dataDir, filesName, "+temp"))
}

// use calls do with the backend that open returns, unless the folder does not exist.
func (o *fileObjects) use(ctx context.Context, open func(string) (*folder.Backend, error), do func(*folder.Backend) error) error {
	if o.owner != nil {
		if err := o.owner.begin(ctx); err != nil {
			return err
		}
		defer o.owner.running.Done()
		if err := o.owner.checkFolder(); err != nil {
			return err
		}
	}
	if o.opened.Load() == nil {
		backend, err := open(o.dir)
		if backend == nil {
			return err
		}
		o.opened.Store(backend)
	}
	return do(o.opened.Load())
}

// ifPresent is [folder.Open], but returns nil, nil if the folder does not exist.
func ifPresent(dir string) (*folder.Backend, error) {
	backend, err := folder.Open(dir)
	if errors.Is(err, archive.ErrUnfit) {
		return nil, nil
	}
	return backend, err
}

func (o *fileObjects) Get(ctx context.Context, key string) (body []byte, err error) {
	err = o.use(ctx, ifPresent, func(b *folder.Backend) error {
		body, _, err = b.Get(ctx, key, filestore.PieceSize)
		return err
	})
	switch {
	case errors.Is(err, archive.ErrNotFound), err == nil && body == nil:
		return nil, fs.ErrNotExist
	case errors.Is(err, archive.ErrTooLarge):
		return nil, fmt.Errorf("%w: %w", filestore.ErrDamaged, err)
	}
	return body, err
}

func (o *fileObjects) Create(ctx context.Context, key string, body []byte) error {
	if o.owner == nil {
		return errors.ErrUnsupported
	}
	return o.use(ctx, folder.Create, func(b *folder.Backend) error {
		_, err := b.Put(ctx, key, body, "")
		if errors.Is(err, archive.ErrConflict) {
			return fs.ErrExist
		}
		return err
	})
}

func (o *fileObjects) List(ctx context.Context, prefix, after string, limit int) (keys []string, err error) {
	err = o.use(ctx, ifPresent, func(b *folder.Backend) error {
		keys, err = b.List(ctx, prefix, after, limit)
		return err
	})
	return keys, err
}

func (o *fileObjects) Delete(ctx context.Context, key string) error {
	if o.owner == nil {
		return errors.ErrUnsupported
	}
	return o.use(ctx, ifPresent, func(b *folder.Backend) error { return b.Delete(ctx, key) })
}
