package writebehind_test

import (
	"context"
	"errors"
	"maps"
	"math/rand/v2"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/weftsync/weft/store/archive"
)

type object struct {
	body []byte
	tag  archive.Tag
}

// store is a backend's content, which the scenario may replace, damage or thin out.
type store struct {
	mu      sync.Mutex
	random  *rand.Rand
	objects map[string]object
	puts    int
}

func (s *store) dump() map[string]object {
	s.mu.Lock()
	defer s.mu.Unlock()
	return maps.Clone(s.objects)
}

func (s *store) restore(dump map[string]object) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.objects = maps.Clone(dump)
}

// corrupt flips a bit in the objects with a prefix, or removes them.
func (s *store) corrupt(prefix string, remove bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for key, o := range s.objects {
		if !strings.HasPrefix(key, prefix) {
			continue
		}
		body := slices.Clone(o.body)
		body[len(body)/2] ^= 1
		if s.objects[key] = (object{body, o.tag + "'"}); remove {
			delete(s.objects, key)
		}
	}
}

var (
	errCut   = errors.New("the node is gone")
	errReply = errors.New("the reply was lost")
)

// link is one process's connection to the store.
type link struct {
	*store
	lossy bool // it loses one reply to a write in eight
	cut   bool // guarded by store.mu
}

func (l *link) disconnect() {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.cut = true
}

func (l *link) call(ctx context.Context, do func() error) error {
	l.mu.Lock()
	delay := time.Duration(1+l.random.IntN(20)) * time.Millisecond
	l.mu.Unlock()
	select {
	case <-ctx.Done():
		return ctx.Err()
	case <-time.After(delay):
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.cut {
		return errCut
	}
	return do()
}

func (l *link) Get(ctx context.Context, key string, _ int64) (body []byte, tag archive.Tag, err error) {
	err = l.call(ctx, func() error {
		o, ok := l.objects[key]
		if body, tag = slices.Clone(o.body), o.tag; !ok {
			return archive.ErrNotFound
		}
		return nil
	})
	return body, tag, err
}

func (l *link) Put(ctx context.Context, key string, body []byte, was archive.Tag) (tag archive.Tag, err error) {
	err = l.call(ctx, func() error {
		if l.objects[key].tag != was {
			return archive.ErrConflict
		}
		l.puts++
		l.objects[key] = object{slices.Clone(body), archive.Tag(strconv.Itoa(l.puts))}
		if l.lossy && l.random.IntN(8) == 0 {
			return errReply
		}
		tag = l.objects[key].tag
		return nil
	})
	return tag, err
}

func (l *link) List(ctx context.Context, prefix, after string, limit int) (keys []string, err error) {
	err = l.call(ctx, func() error {
		keys = slices.DeleteFunc(slices.Sorted(maps.Keys(l.objects)), func(key string) bool { return !strings.HasPrefix(key, prefix) || key <= after })
		return nil
	})
	return keys[:min(limit, len(keys))], err
}

func (l *link) Delete(ctx context.Context, key string) error {
	return l.call(ctx, func() error { delete(l.objects, key); return nil })
}
