package store

import (
	"context"
	"errors"
	"io/fs"
	"math"
	"os"
	"path/filepath"
)

// Purge implements [room.Purger]. It removes the room's file under the published server's name, one that
// [UndoRenames] has moved out of the way, and what [File.KeepDeleted] has kept. It leaves the file that Save writes.
func (f *File) Purge(ctx context.Context, id string) error {
	if err := f.begin(ctx); err != nil {
		return err
	}
	defer f.running.Done()
	paths := []string{filepath.Join(f.dir, displacedName, fileName(id)), filepath.Join(f.dir, deletedName, f.names.name(id))}
	if name := publishedName(id); name != "" {
		paths = append(paths, filepath.Join(f.dir, name))
	}
	for _, path := range paths {
		err := os.Remove(path)
		if err == nil {
			err = f.disk.syncFolder(filepath.Dir(path))
		}
		if err != nil && !errors.Is(err, fs.ErrNotExist) && !isUnsupported(err) && !refusesName(path, err) {
			return err
		}
	}
	return f.deletedFiles().Erase(ctx, id, math.MaxInt64)
}
