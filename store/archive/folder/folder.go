// Package folder keeps an archive in a folder, with one file for each object.
//
// Several processes may share the folder if its file system supports locks.
package folder

import (
	"context"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"syscall"

	"github.com/weftsync/weft/internal/storage/osfile"
	"github.com/weftsync/weft/store/archive"
)

// Backend is an [archive.Backend]. The tag of an object is the hash of its content.
type Backend struct {
	dir         string
	lastCleanup atomic.Int64 // when leftovers were last removed, in Unix seconds
	cached      atomic.Pointer[listing]
}

// Open returns the backend for a folder. If that does not exist, the error wraps [archive.ErrUnfit].
func Open(dir string) (*Backend, error) {
	dir, err := filepath.Abs(dir)
	if err != nil {
		return nil, err
	}
	b := &Backend{dir: dir}
	if err := b.withRoot(context.Background(), func(*os.Root) error { return nil }); err != nil {
		return nil, err
	}
	return b, nil
}

// Create is like [Open], but first creates the folder if it is missing.
func Create(dir string) (*Backend, error) {
	dir, err := filepath.Abs(dir)
	if err == nil {
		err = create(dir)
	}
	if err != nil {
		return nil, fmt.Errorf("create the archive's folder: %w", err)
	}
	return Open(dir)
}

// HasSpace reports whether the bytes would leave 5% of the disk free for existing rooms.
func (b *Backend) HasSpace(bytes int64) bool { return osfile.HasSpace(b.dir, bytes) }

// create makes a folder and its parents durably.
func create(dir string) error {
	parent := filepath.Dir(dir)
	if _, err := os.Stat(dir); !errors.Is(err, fs.ErrNotExist) || parent == dir {
		return err
	}
	if err := create(parent); err != nil {
		return err
	}
	if err := osfile.Mkdir(osfile.Host, dir, folderMode); err != nil && !errors.Is(err, fs.ErrExist) {
		return err
	}
	return osfile.SyncFolder(os.Open, parent)
}

// withRoot runs one operation. It opens the folder each time, so that a missing folder never looks empty.
func (b *Backend) withRoot(ctx context.Context, do func(*os.Root) error) error {
	if err := ctx.Err(); err != nil {
		return err
	}
	root, err := os.OpenRoot(b.dir)
	if errors.Is(err, fs.ErrNotExist) {
		return fmt.Errorf("%w: the folder %s does not exist: check the path and its volume, restore a backup there, or run `weft archive init` to start a new archive",
			archive.ErrUnfit, b.dir)
	}
	if err == nil {
		err = do(root)
		_ = root.Close() // only read
	}
	switch {
	case errors.Is(err, fs.ErrPermission):
		return fmt.Errorf("folder %s: %w: user %d must be allowed to read and write it and everything in it", b.dir, err, os.Getuid())
	case err != nil:
		return fmt.Errorf("folder %s: %w", b.dir, err)
	}
	return nil
}

// withKey is like withRoot, for an operation on one key.
func (b *Backend) withKey(ctx context.Context, key string, do func(*os.Root) error) error {
	if !valid(key) {
		return fmt.Errorf("%q is not a valid key", key)
	}
	return b.withRoot(ctx, do)
}

func valid(key string) bool {
	return key != "." && fs.ValidPath(key) && !strings.ContainsFunc(key, func(c rune) bool {
		return (c < 'a' || c > 'z') && (c < '0' || c > '9') && !strings.ContainsRune("._-/", c)
	})
}

// isNotExist reports whether an error means that a path does not exist.
func isNotExist(err error) bool {
	return errors.Is(err, fs.ErrNotExist) || errors.Is(err, syscall.ENOTDIR)
}

// Get implements [archive.Backend].
func (b *Backend) Get(ctx context.Context, key string, maxBytes int64) (body []byte, tag archive.Tag, err error) {
	err = b.withKey(ctx, key, func(root *os.Root) error {
		return read(root, key, func(file io.Reader, size int64) error {
			if size > maxBytes {
				return fmt.Errorf("%s has %d bytes: %w", key, size, archive.ErrTooLarge)
			}
			body = make([]byte, size)
			_, err := io.ReadFull(file, body)
			return err
		})
	})
	if err != nil {
		return nil, "", err
	}
	return body, tagOf(body), nil
}

// read passes an object's file to use. Files are replaced, never changed, so this needs no lock.
func read(root *os.Root, key string, use func(file io.Reader, size int64) error) error {
	var file *os.File
	err := osfile.WhenFree(func() (err error) {
		file, err = root.Open(locate(root, key))
		return err
	})
	if isNotExist(err) {
		return archive.ErrNotFound
	} else if err != nil {
		return err
	}
	defer func() { _ = file.Close() }() // only read
	info, err := file.Stat()
	if err != nil {
		return err
	}
	if info.IsDir() {
		return archive.ErrNotFound
	}
	return use(file, info.Size())
}

func tagOf(body []byte) archive.Tag {
	sum := sha256.Sum256(body)
	return archive.Tag(hex.EncodeToString(sum[:]))
}

// storedTag returns the tag of an object, which is empty if there is none.
func storedTag(root *os.Root, key string) (archive.Tag, error) {
	hash := sha256.New()
	err := read(root, key, func(file io.Reader, _ int64) error {
		_, err := io.Copy(hash, file)
		return err
	})
	if errors.Is(err, archive.ErrNotFound) {
		return "", nil
	}
	return archive.Tag(hex.EncodeToString(hash.Sum(nil))), err
}
