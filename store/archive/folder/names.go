package folder

import (
	"context"
	"crypto/rand"
	"errors"
	"io"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"
)

// A file system keeps names in no order, so a page of keys needs all names in a folder. Those of one
// large top-level folder are kept for as long as its stamp stays the same.
//
// A writer that creates a key makes a temporary file whose name says so, changes the stamp, and renames
// the file. A reader reads the stamp, looks for such files, and reads the names. So a key that it misses
// has either changed the stamp or shown its file, also if the writer stalls or crashes.

// manyNames is the size from which a folder's names are worth keeping.
const manyNames = 256

// listing is the result of [Backend.names] for a top-level folder.
type listing struct {
	top, stamp string
	names      []string
}

func topOf(key string) string {
	top, _, _ := strings.Cut(key, "/")
	return top
}

// creates ends the name of a temporary file that is to become a new key in a top-level folder.
func creates(top string) string { return "+" + top[:min(len(top), 100)] }

// restamp tells readers that a key is being created, or has been deleted. It need not be durable, since
// what they keep is not.
func restamp(root *os.Root, key string) error {
	file, err := openOrCreate(root, path.Join(stampFolder, topOf(key)))
	if err != nil {
		return err
	}
	_, err = file.WriteString(rand.Text())
	return errors.Join(err, file.Close())
}

// settled reports whether no key is being created in a top-level folder.
func settled(root *os.Root, top string) bool {
	entries, err := fs.ReadDir(root.FS(), tempFolder)
	return err == nil && !slices.ContainsFunc(entries, func(e fs.DirEntry) bool { return strings.HasSuffix(e.Name(), creates(top)) })
}

// names returns the sorted names in dir, which is empty or ends in a slash. Those of folders end in a
// slash, so that they sort where their keys do. The caller must not modify the result.
func (b *Backend) names(ctx context.Context, root *os.Root, dir string) ([]string, error) {
	top := topOf(dir)
	if dir != top+"/" {
		return b.readNames(ctx, dir)
	}
	stamp, err := root.ReadFile(path.Join(stampFolder, top))
	if kept := b.kept.Load(); err == nil && kept != nil && kept.top == top && kept.stamp == string(stamp) {
		return kept.names, nil
	}
	keep := err == nil && settled(root, top)
	names, err := b.readNames(ctx, dir)
	if err == nil && keep && len(names) >= manyNames {
		b.kept.Store(&listing{top, string(stamp), names})
	}
	return names, err
}

func (b *Backend) readNames(ctx context.Context, dir string) (names []string, err error) {
	// A folder opened through an os.Root would stat each of its entries.
	folder, err := os.Open(filepath.Join(b.dir, dir))
	if err == nil {
		defer func() { _ = folder.Close() }() // only read
	}
	for err == nil {
		if err := ctx.Err(); err != nil {
			return nil, err
		}
		var entries []os.DirEntry
		entries, err = folder.ReadDir(1024)
		for _, entry := range entries {
			switch name := entry.Name(); {
			case !valid(name):
			case entry.IsDir():
				names = append(names, name+"/")
			default:
				names = append(names, name)
			}
		}
	}
	if errors.Is(err, io.EOF) || dir != "" && absent(err) {
		slices.Sort(names)
		return names, nil
	}
	return nil, err
}
