package folder

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"hash/crc32"
	"io/fs"
	"os"
	"path"
	"strings"
	"time"

	"github.com/weftsync/weft/internal/flow"
	"github.com/weftsync/weft/internal/storage/osfile"
	"github.com/weftsync/weft/store/archive"
)

const (
	// No key contains a plus sign.
	tempFolder  = "+temp"
	lockFolder  = "+locks"
	stampFolder = "+stamps"

	// Keys share this many lock files. All processes must agree on the number.
	lockCount = 256
	// A temporary file of this age was left by a crash.
	leftoverAge = time.Hour

	folderMode = 0o700
	fileMode   = 0o600
)

// Put implements [archive.Backend].
func (b *Backend) Put(ctx context.Context, key string, body []byte, was archive.Tag) (archive.Tag, error) {
	err := b.withKey(ctx, key, func(root *os.Root) error {
		b.removeLeftovers(root)
		mark := markOf(key)
		err := putViaTemp(ctx, root, mark+rand.Text(), key, body, was)
		if mark != "" && isNotExist(err) { // a deletion has removed the temporary file as a leftover, which happens only to files with a mark
			err = putViaTemp(ctx, root, rand.Text(), key, body, was)
		}
		if err != nil {
			return err
		}
		// The folders above a new object may be new too, and whoever made them may not have flushed them yet.
		for dir := path.Dir(locate(root, key)); ; dir = path.Dir(dir) {
			if err := osfile.SyncFolder(root.Open, dir); err != nil || was != "" || dir == "." {
				return err
			}
		}
	})
	if err != nil {
		return "", err
	}
	return tagOf(body), nil
}

// putViaTemp writes a temporary file, whose name begins as given, and renames it to key.
func putViaTemp(ctx context.Context, root *os.Root, name, key string, body []byte, was archive.Tag) error {
	temp := path.Join(tempFolder, name)
	if was == "" {
		temp += creationSuffix(topOf(key))
	}
	err := write(root, temp, body)
	if err == nil && was == "" {
		err = restamp(root, key)
	}
	if err == nil {
		err = locked(ctx, root, key, func() error { return swap(root, temp, key, was) })
	}
	if err != nil {
		_ = osfile.Remove(root, temp) // otherwise removeLeftovers removes it
	}
	return err
}

// markOf returns the mark for a key: the name prefix of the temporary files for one room's files. It is empty for other
// keys.
func markOf(key string) string {
	rest, isFile := strings.CutPrefix(key, "files/")
	if !isFile {
		return ""
	}
	return fmt.Sprintf("%08x-", crc32.ChecksumIEEE([]byte(topOf(rest))))
}

// removeMarked removes the temporary files with a mark, so that an erasure also removes the pieces that a crash has
// left. A writer that is still alive writes its file again.
func removeMarked(root *os.Root, mark string) {
	if mark == "" {
		return
	}
	names, _ := fs.Glob(root.FS(), path.Join(tempFolder, mark+"*")) // the pattern is valid
	for _, name := range names {
		_ = osfile.Remove(root, name) // otherwise removeLeftovers removes it
	}
}

// swap renames temp to key if that has the tag was. The caller holds the key's lock.
func swap(root *os.Root, temp, key string, was archive.Tag) error {
	switch tag, err := storedTag(root, key); {
	case err != nil:
		return err
	case tag != was:
		return archive.ErrConflict
	}
	err := move(root, temp, locate(root, key))
	if was == "" && osfile.IsRefusedName(err) {
		return move(root, temp, split(key))
	}
	return err
}

func move(root *os.Root, from, to string) error {
	if err := osfile.MkdirAll(root, path.Dir(to), folderMode); err != nil {
		return err
	}
	return osfile.WhenFree(func() error { return root.Rename(from, to) })
}

// Delete implements [archive.Backend]. Empty folders stay, since another process may be about to use them.
func (b *Backend) Delete(ctx context.Context, key string) error {
	return b.withKey(ctx, key, func(root *os.Root) error {
		removeMarked(root, markOf(key))
		file := locate(root, key)
		if info, err := root.Lstat(file); isNotExist(err) || err == nil && info.IsDir() {
			return nil
		}
		if err := locked(ctx, root, key, func() error { return osfile.Remove(root, file) }); err != nil && !isNotExist(err) {
			return err
		}
		return errors.Join(restamp(root, key), osfile.SyncFolder(root.Open, path.Dir(file)))
	})
}

// locked calls do while no other goroutine or process changes the key.
func locked(ctx context.Context, root *os.Root, key string, do func() error) error {
	name := fmt.Sprintf("%s/%02x", lockFolder, crc32.ChecksumIEEE([]byte(key))%lockCount)
	file, err := openOrCreate(root, name)
	if err != nil {
		return err
	}
	defer func() { _ = file.Close() }() // releases the lock
	// A blocking flock could not be canceled.
	for wait := 100 * time.Microsecond; ; wait = min(2*wait, 20*time.Millisecond) {
		if got, err := osfile.TryLock(file); err != nil {
			return fmt.Errorf("lock %s: %w: the archive needs a file system that supports flock", name, err)
		} else if got {
			return do()
		}
		if !flow.Sleep(ctx, wait, nil) {
			return fmt.Errorf("another writer holds %s: %w", name, ctx.Err())
		}
	}
}

// openOrCreate opens a file for writing. It creates the file and its folder if they are missing.
func openOrCreate(root *os.Root, name string) (*os.File, error) {
	file, err := osfile.OpenFile(root, name, os.O_WRONLY|os.O_CREATE, fileMode)
	if !errors.Is(err, fs.ErrNotExist) {
		return file, err
	}
	if err := osfile.MkdirAll(root, path.Dir(name), folderMode); err != nil {
		return nil, err
	}
	return osfile.OpenFile(root, name, os.O_WRONLY|os.O_CREATE, fileMode)
}

// write stores a new file durably.
func write(root *os.Root, name string, body []byte) error {
	file, err := openOrCreate(root, name)
	if err != nil {
		return err
	}
	if _, err := file.Write(body); err != nil {
		return errors.Join(err, file.Close())
	}
	return errors.Join(file.Sync(), file.Close())
}

// removeLeftovers periodically removes the temporary files that crashes have left, which may hold content that has
// since been erased. A failed removal is retried the next time.
func (b *Backend) removeLeftovers(root *os.Root) {
	now, last := time.Now(), b.lastCleanup.Load()
	if now.Sub(time.Unix(last, 0)) < leftoverAge || !b.lastCleanup.CompareAndSwap(last, now.Unix()) {
		return
	}
	entries, _ := fs.ReadDir(root.FS(), tempFolder)
	for _, entry := range entries {
		if info, err := entry.Info(); err == nil && now.Sub(info.ModTime()) > leftoverAge {
			_ = osfile.Remove(root, path.Join(tempFolder, entry.Name()))
		}
	}
}
