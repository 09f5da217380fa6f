package folder

import (
	"context"
	"errors"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"
)

// List implements [archive.Backend]. It reads only the folders that can hold keys of the page, but all
// names in each of those, because a file system keeps them in no order.
func (b *Backend) List(ctx context.Context, prefix, after string, limit int) ([]string, error) {
	p := page{root: b.dir, prefix: prefix, after: after, limit: limit}
	err := b.in(ctx, func(*os.Root) error {
		dir := prefix[:strings.LastIndexByte(prefix, '/')+1]
		if dir != "" && !valid(dir[:len(dir)-1]) {
			return nil
		}
		return p.walk(ctx, dir)
	})
	if err != nil {
		return nil, err
	}
	return p.keys, nil
}

type page struct {
	root, prefix, after string
	limit               int
	keys                []string
}

// walk adds the keys under dir, which is empty or ends in a slash.
func (p *page) walk(ctx context.Context, dir string) error {
	names, err := p.candidates(ctx, dir)
	if err != nil {
		return err
	}
	// With its slash, a folder sorts where its keys do.
	slices.Sort(names)
	for _, name := range names {
		if len(p.keys) >= p.limit {
			break
		}
		if !strings.HasSuffix(name, "/") {
			p.keys = append(p.keys, name)
		} else if err := p.walk(ctx, name); err != nil {
			return err
		}
	}
	return nil
}

// candidates returns the keys in dir that may be on the page, and the folders that may hold some.
func (p *page) candidates(ctx context.Context, dir string) (names []string, err error) {
	// A folder opened through an os.Root would stat each of its entries.
	folder, err := os.Open(filepath.Join(p.root, dir))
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
			name := dir + entry.Name()
			if entry.IsDir() {
				name += "/"
			}
			reaches := name > p.after || entry.IsDir() && strings.HasPrefix(p.after, name)
			if reaches && strings.HasPrefix(name, p.prefix) && valid(entry.Name()) {
				names = append(names, name)
			}
		}
	}
	if errors.Is(err, io.EOF) || dir != "" && absent(err) {
		return names, nil
	}
	return nil, err
}
