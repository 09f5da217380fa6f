package folder

import (
	"context"
	"os"
	"sort"
	"strings"
)

// List implements [archive.Backend]. It reads only the folders that can hold keys of the page.
func (b *Backend) List(ctx context.Context, prefix, after string, limit int) ([]string, error) {
	p := keyWalk{backend: b, prefix: prefix, after: after, limit: limit}
	err := b.withRoot(ctx, func(root *os.Root) error {
		dir := prefix[:strings.LastIndexByte(prefix, '/')+1]
		if dir != "" && !valid(dir[:len(dir)-1]) {
			return nil
		}
		return p.walk(ctx, root, dir)
	})
	if err != nil {
		return nil, err
	}
	return p.keys, nil
}

type keyWalk struct {
	backend       *Backend
	prefix, after string
	limit         int
	keys          []string
}

// walk adds the keys under dir, which is empty or ends in a slash.
func (p *keyWalk) walk(ctx context.Context, root *os.Root, dir string) error {
	names, err := p.backend.names(ctx, root, dir)
	if err != nil {
		return err
	}
	first := sort.Search(len(names), func(i int) bool {
		key := dir + names[i]
		return key >= p.prefix && (key > p.after || strings.HasSuffix(key, "/") && strings.HasPrefix(p.after, key))
	})
	for _, name := range names[first:] {
		switch key := dir + name; {
		case len(p.keys) >= p.limit || !strings.HasPrefix(key, p.prefix):
			return nil
		case !strings.HasSuffix(key, "/"):
			p.keys = append(p.keys, key)
		default:
			if err := p.walk(ctx, root, key); err != nil {
				return err
			}
		}
	}
	return nil
}
