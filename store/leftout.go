package store

import (
	"context"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
)

// isOwn reports whether a name directly in a folder is one that Weft keeps beside the rooms.
func isOwn(name string) bool {
	return isTemp(name) || strings.HasPrefix(name, ".weft.") && !strings.HasSuffix(name, extension)
}

// Unlisted implements [room.Unlister]. It names the entries that end in ".json" but that
// [File.ListRooms] leaves out: links, and files whose room cannot be told.
func (f *File) Unlisted(ctx context.Context) (names []string, err error) {
	if err := f.begin(ctx); err != nil {
		return nil, err
	}
	defer f.running.Done()
	entries, err := os.ReadDir(f.dir)
	if err != nil {
		return nil, fmt.Errorf("the data folder %q cannot be read: %w", f.dir, err)
	}
	for _, e := range entries {
		if _, ok := roomOf(f.dir, e.Name()); strings.HasSuffix(e.Name(), extension) && !(ok && e.Type().IsRegular()) {
			names = append(names, e.Name())
		}
	}
	return names, nil
}

// Unlisted implements [room.Unlister]. It names, by its path in the folder, everything that is
// neither a listed room's file nor one of Weft's own. A hidden folder is named as a whole.
func (f *Folder) Unlisted(context.Context) (names []string, err error) {
	listed := make(map[string]bool, len(f.files))
	for id, name := range f.files {
		listed[filepath.ToSlash(name)] = true
		if name == fileName(id) {
			listed[publishedName(id)] = true // superseded, and left in place
		}
	}
	for _, name := range f.unnamed {
		listed[name] = true
	}
	err = fs.WalkDir(os.DirFS(f.dir), ".", func(path string, e fs.DirEntry, err error) error {
		switch {
		case path == ".":
			return err
		case listed[path], err != nil && path == "lost+found":
		case isOwn(path):
		case err == nil && e.IsDir() && !strings.HasPrefix(e.Name(), "."):
			return nil
		default:
			names = append(names, path)
		}
		if e.IsDir() {
			return fs.SkipDir
		}
		return nil
	})
	if err != nil {
		return nil, fmt.Errorf("the folder %q cannot be read: %w", f.dir, err)
	}
	return names, nil
}
