package store

import (
	"context"
	"errors"
	"io/fs"
	"math"
	"os"
	"path/filepath"
)

// Purge removes the earlier copies of an erased room. It removes the room's file under the published server's name, one that
// [UndoRenames] has moved out of the way, and what [File.KeepDeleted] has kept. It leaves the file that Save writes.
func (f *File) Purge(ctx context.Context, id string) error {
	if err := f.begin(ctx); err != nil {
		return err
	}
	defer f.running.Done()
	return f.purge(ctx, id, math.MaxInt64)
}

// purge is [File.Purge], but spares the copies of a deleted room that were made since the erasure with a timestamp.
func (f *File) purge(ctx context.Context, id string, erased int64) error {
	err := f.removeDurably(filepath.Join(f.dir, displacedName, fileName(id)))
	if name := publishedName(id); name != "" && err == nil {
		err = f.removeDurably(filepath.Join(f.dir, name))
	}
	if err != nil {
		return err
	}
	dirs, err := f.deletedFolders()
	if err != nil {
		return err
	}
	for _, dir := range dirs {
		path := filepath.Join(dir, f.names.name(id))
		kept, err := f.peek(ctx, path)
		if err != nil {
			return err
		}
		if kept != nil && kept.Erased() >= erased {
			continue
		}
		if err := f.removeDurably(path); err != nil {
			return err
		}
		if err := filesIn(dir, f).Erase(ctx, id, math.MaxInt64); err != nil {
			return err
		}
	}
	return nil
}

// removeDurably removes a file if it exists.
func (f *File) removeDurably(path string) error {
	err := os.Remove(path)
	if err == nil {
		err = f.disk.syncFolder(filepath.Dir(path))
	}
	if errors.Is(err, fs.ErrNotExist) || isUnsupported(err) || refusesName(path, err) {
		return nil
	}
	return err
}
