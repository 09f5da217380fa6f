package store

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
)

const (
	// renamedName is the file that lists takeOver's renames.
	renamedName = ".weft.renamed"
	// mostNoted is how many renames Notes reports individually.
	mostNoted = 20
)

// renaming is a line of the renamedName file.
type renaming struct {
	From string `json:"from"`
	To   string `json:"to"`
}

// takeOver renames the files in a published server's folder to File's naming scheme. The list is
// written before the first rename, so an interrupted run can be resumed. To undo it, reverse the
// renames from last to first, then remove the list and the lock file.
func (f *File) takeOver() error {
	path := filepath.Join(f.dir, renamedName)
	list, err := readRenamings(path)
	if errors.Is(err, errNotRegular) {
		return fmt.Errorf("%s: %w", renamedName, err)
	}
	if errors.Is(err, fs.ErrNotExist) {
		if list, err = findRenamings(f.dir); err != nil || len(list) == 0 {
			return err
		}
		err = f.writeRenamings(path, list)
	}
	if err != nil {
		return err
	}
	for n, r := range list {
		from, to := filepath.Join(f.dir, r.From), filepath.Join(f.dir, r.To)
		// Any earlier file with the target name was renamed first, so if the target exists, this
		// rename is done.
		if _, err := os.Lstat(to); errors.Is(err, fs.ErrNotExist) {
			err = f.disk.rename(from, to)
			if err != nil {
				return err
			}
		} else if err != nil {
			return err
		}
		if n < mostNoted {
			f.notes = append(f.notes, fmt.Sprintf("the published server's file %q was renamed to %q; it still holds the room %q", r.From, r.To, strings.TrimSuffix(r.From, extension)))
		}
	}
	if more := len(list) - mostNoted; more > 0 {
		f.notes = append(f.notes, fmt.Sprintf("%d more files were renamed; %s lists them", more, path))
	}
	if err := f.disk.syncFolder(f.dir); err != nil && !notOffered(err) {
		return err
	}
	return nil
}

// findRenamings lists the files whose names look escaped. A new name is longer than the old one and
// may equal another file's old name, so the longest come first.
func findRenamings(dir string) (list []renaming, err error) {
	entries, err := os.ReadDir(dir)
	if err != nil {
		return nil, err
	}
	for _, e := range entries {
		id, ok := strings.CutSuffix(e.Name(), extension)
		if ok && e.Type().IsRegular() && !strings.HasPrefix(id, ".") && mayBeEscaped(id) {
			list = append(list, renaming{e.Name(), fileName(id)})
		}
	}
	slices.SortFunc(list, func(a, b renaming) int { return cmp.Compare(len(b.From), len(a.From)) })
	return list, nil
}

func readRenamings(path string) (list []renaming, err error) {
	file, _, err := openRegular(path, os.O_RDONLY)
	if err != nil {
		return nil, err
	}
	defer file.Close() //nolint:errcheck // nothing was written
	d := json.NewDecoder(file)
	for d.More() {
		var r renaming
		if err := d.Decode(&r); err != nil || !plainName(r.From) || !plainName(r.To) {
			return nil, fmt.Errorf("%s has content that Weft did not write: inspect it, and remove it if none of the files it lists was renamed", path)
		}
		list = append(list, r)
	}
	return list, nil
}

func plainName(name string) bool { return name != "." && filepath.Base(name) == name }

func (f *File) writeRenamings(path string, list []renaming) error {
	var text bytes.Buffer
	e := json.NewEncoder(&text)
	e.SetEscapeHTML(false)
	for _, r := range list {
		if err := e.Encode(r); err != nil {
			return err
		}
	}
	if err := f.disk.replace(context.Background(), path, &text); err != nil {
		return err
	}
	if err := f.disk.syncFolder(f.dir); err != nil && !notOffered(err) {
		return err
	}
	return nil
}
