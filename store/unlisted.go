package store

import (
	"context"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/weftsync/weft/internal/storage/wal"
)

// isOwn reports whether a name directly in a folder is one that Weft keeps beside the rooms.
func isOwn(name string) bool {
	return isTemp(name) || strings.HasPrefix(name, ".weft.") && !strings.HasSuffix(name, extension)
}

// systemFileNames has the files and folders that macOS and Windows add to a folder, a zip file or a volume.
var systemFileNames = []string{
	".DS_Store", ".localized", "Icon\r", "__MACOSX", ".AppleDouble", ".apdisk", ".VolumeIcon.icns",
	".Spotlight-V100", ".DocumentRevisions-V100", ".fseventsd", ".Trashes", ".TemporaryItems",
	"Thumbs.db", "desktop.ini", "$RECYCLE.BIN", "System Volume Information",
}

// isSystemFile reports whether the system has added an entry to a folder. macOS keeps a file's attributes in the
// binary file ._NAME. The published server may have given such a name to a room, whose file begins with a brace.
func isSystemFile(dir, path string) bool {
	name := filepath.Base(path)
	if !strings.HasPrefix(name, "._") {
		return slices.Contains(systemFileNames, name)
	} else if !strings.HasSuffix(name, extension) {
		return true
	}
	file, _, err := openRegular(filepath.Join(dir, path), os.O_RDONLY)
	if err != nil {
		return false
	}
	defer file.Close()                                //nolint:errcheck // nothing was written
	start, err := io.ReadAll(io.LimitReader(file, 8)) // leaves space for a byte order mark
	return err == nil && !slices.Contains(start, '{')
}

// Unlisted implements [driver.Unlister]. It names the entries that end in ".json" but that [File.ListRooms] leaves out:
// links, and files whose room id is unknown.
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
		if _, ok := roomOf(f.dir, e.Name()); strings.HasSuffix(e.Name(), extension) && !(ok && e.Type().IsRegular()) && !isSystemFile(f.dir, e.Name()) {
			names = append(names, e.Name())
		}
	}
	return names, nil
}

// Unlisted implements [driver.Unlister]. It names, by its path in the folder, everything that is
// neither a listed room's file nor added by Weft or the system. A hidden folder is named as a whole.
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
		case isOwn(path), isSystemFile(f.dir, path), wal.Owns(filepath.Base(path)):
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
