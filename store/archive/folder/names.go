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

	"github.com/weftsync/weft/internal/storage/osfile"
)

// A file system keeps names in no order, so a page of keys needs all names in a folder. Those of one large top-level
// folder are cached for as long as its stamp, a file that writers change, stays the same.
//
// A writer that creates a key makes a temporary file whose name says so, changes the stamp, and renames
// the file. A reader reads the stamp, looks for such files, and reads the names. So a key that it misses
// has either changed the stamp or shown its file, also if the writer stalls or crashes.

// minCachedNames is the size from which a folder's names are cached.
const minCachedNames = 256

// listing is the result of [Backend.names] for a top-level folder.
type listing struct {
	top, stamp string
	names      []string
}

func topOf(key string) string {
	top, _, _ := strings.Cut(key, "/")
	return top
}

// creationSuffix returns the suffix of a temporary file that is to become a new key in a top-level folder.
func creationSuffix(top string) string { return "+" + top[:min(len(top), 100)] }

// restamp changes the stamp, to notify readers that a key is being created or has been deleted. It need not be durable,
// since their caches are not.
func restamp(root *os.Root, key string) error {
	file, err := openOrCreate(root, path.Join(stampFolder, topOf(key)))
	if err != nil {
		return err
	}
	_, err = file.WriteString(rand.Text())
	return errors.Join(err, file.Close())
}

// noCreationPending reports whether no key is being created in a top-level folder.
func noCreationPending(root *os.Root, top string) bool {
	entries, err := fs.ReadDir(root.FS(), tempFolder)
	return err == nil && !slices.ContainsFunc(entries, func(e fs.DirEntry) bool { return strings.HasSuffix(e.Name(), creationSuffix(top)) })
}

// names returns the sorted names in dir, which is empty or ends in a slash. Those of folders end in a
// slash, so that they sort where their keys do. The caller must not modify the result.
func (b *Backend) names(ctx context.Context, root *os.Root, dir string) ([]string, error) {
	top := topOf(dir)
	if dir != top+"/" {
		return b.readNames(ctx, dir)
	}
	stamp, err := root.ReadFile(path.Join(stampFolder, top))
	if kept := b.cached.Load(); err == nil && kept != nil && kept.top == top && kept.stamp == string(stamp) {
		return kept.names, nil
	}
	keep := err == nil && noCreationPending(root, top)
	names, err := b.readNames(ctx, dir)
	if err == nil && keep && len(names) >= minCachedNames {
		b.cached.Store(&listing{top, string(stamp), names})
	}
	return names, err
}

// readNames reads both forms of dir; see [split].
func (b *Backend) readNames(ctx context.Context, dir string) ([]string, error) {
	names, err := b.appendNames(ctx, nil, dir, "")
	if other := split(dir); other != dir && (err == nil || osfile.IsRefusedName(err)) {
		names, err = b.appendNames(ctx, names, other, "")
	}
	slices.Sort(names)
	return slices.Compact(names), err
}

// isObject reports whether a name can be part of a key. It excludes the files ._NAME that macOS adds, and all that
// a node keeps beside the archive, such as its log in .weft.wal.
func isObject(name string) bool {
	return valid(name) && !strings.HasPrefix(name, "._") && !strings.HasPrefix(name, ".weft.")
}

// appendNames appends the names in a folder. start is the part of a split name that leads to the folder.
func (b *Backend) appendNames(ctx context.Context, names []string, dir, start string) ([]string, error) {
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
			case entry.IsDir() && len(name) == shortName+len(continuationMark) && strings.HasSuffix(name, continuationMark):
				var err error
				if names, err = b.appendNames(ctx, names, dir+name+"/", start+name[:shortName]); err != nil {
					return nil, err
				}
			case !isObject(name):
			case entry.IsDir():
				names = append(names, start+name+"/")
			default:
				names = append(names, start+name)
			}
		}
	}
	if errors.Is(err, io.EOF) || dir != "" && isNotExist(err) {
		return names, nil
	}
	return nil, err
}
