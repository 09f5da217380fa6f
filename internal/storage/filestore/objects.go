package filestore

import (
	"bytes"
	"context"
	"io/fs"
	"slices"
	"strings"
	"sync"
	"time"

	"golang.org/x/sync/errgroup"

	lru "github.com/hashicorp/golang-lru/v2"

	"github.com/weftsync/weft/internal/flow"
)

// Objects is a backend. Its keys, List and Delete are those of an archive's backend.
type Objects interface {
	// Get returns an object, which the caller does not modify. The error wraps [fs.ErrNotExist] if there is none, and
	// [ErrDamaged] if the object is unreadable or larger than [PieceSize].
	Get(ctx context.Context, key string) ([]byte, error)
	// Create stores a new object durably, and does not keep body. The error wraps [fs.ErrExist] if the key is taken.
	// After any other error, the object may have been stored.
	Create(ctx context.Context, key string, body []byte) error
	List(ctx context.Context, prefix, after string, limit int) ([]string, error)
	Delete(ctx context.Context, key string) error
}

const (
	// Rooms are loaded and saved through the same disk or pool of connections, so files take only a part of it.
	maxConcurrentReads  = 16
	maxConcurrentWrites = 4
	// Copies have slots of their own, so that no user's request waits behind them.
	maxConcurrentCopyReads, maxConcurrentCopyWrites = 6, 3
	// requestTimeout bounds one request to the backend, including the wait for a slot.
	requestTimeout = 30 * time.Second
	listLimit      = 1000
)

// limited is a backend with a concurrency limit and a timeout on its requests. No slot is held while waiting for a
// client.
type limited struct {
	backend   Objects
	reads     *flow.Semaphore
	writes    *flow.Semaphore
	reserving *flow.Limit // one at a time for each room
	totals    *lru.Cache[string, settled]
}

func limit(o Objects) *limited {
	return &limited{
		backend: o, reads: flow.NewSemaphore(maxConcurrentReads), writes: flow.NewSemaphore(maxConcurrentWrites),
		reserving: &flow.Limit{Admit: func(r flow.Running) bool { return r.OfKey == 0 }},
		totals:    newTotals(),
	}
}

// forCopies returns the same backend with separate slots.
func (l limited) forCopies() *limited {
	l.reads, l.writes = flow.NewSemaphore(maxConcurrentCopyReads), flow.NewSemaphore(maxConcurrentCopyWrites)
	return &l
}

func withSlot(ctx context.Context, slots *flow.Semaphore, request func(context.Context) error) error {
	ctx, cancel := context.WithTimeout(ctx, requestTimeout)
	defer cancel()
	if err := slots.Acquire(ctx); err != nil {
		return err
	}
	defer slots.Release()
	return request(ctx)
}

func (l *limited) Get(ctx context.Context, key string) (body []byte, err error) {
	err = withSlot(ctx, l.reads, func(ctx context.Context) error {
		body, err = l.backend.Get(ctx, key)
		return err
	})
	return body, err
}

// Create finishes even if the caller leaves, because a canceled write could arrive after the clean-up of its upload.
func (l *limited) Create(ctx context.Context, key string, body []byte) error {
	return withSlot(context.WithoutCancel(ctx), l.writes, func(ctx context.Context) error { return l.backend.Create(ctx, key, body) })
}

func (l *limited) List(ctx context.Context, prefix, after string, limit int) (keys []string, err error) {
	err = withSlot(ctx, l.reads, func(ctx context.Context) error {
		keys, err = l.backend.List(ctx, prefix, after, limit)
		return err
	})
	return keys, err
}

// all returns all keys with a prefix.
func (l *limited) all(ctx context.Context, prefix string) ([]string, error) {
	return l.allAfter(ctx, prefix, "")
}

// allAfter returns all keys with a prefix that sort after a key.
func (l *limited) allAfter(ctx context.Context, prefix, after string) (all []string, err error) {
	for ; ; after = all[len(all)-1] {
		keys, err := l.List(ctx, prefix, after, listLimit)
		all = append(all, keys...)
		if err != nil || len(keys) < listLimit {
			return all, err
		}
	}
}

// remove deletes objects. A deletion carries no bytes, so it shares the slots of the reads.
func (l *limited) remove(ctx context.Context, keys []string) error {
	g, ctx := errgroup.WithContext(ctx)
	g.SetLimit(maxConcurrentReads)
	for _, key := range keys {
		g.Go(func() error {
			return withSlot(ctx, l.reads, func(ctx context.Context) error { return l.backend.Delete(ctx, key) })
		})
	}
	return g.Wait()
}

// removeUnder deletes the objects under each prefix, one prefix after the other.
func (l *limited) removeUnder(ctx context.Context, prefixes ...string) error {
	for _, prefix := range prefixes {
		keys, err := l.all(ctx, prefix)
		if err == nil {
			err = l.remove(ctx, keys)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// InMemory returns a store in memory.
func InMemory() *Store { return NewLocal(new(memory)) }

// memory is a backend in memory.
type memory struct{ objects sync.Map }

func (m *memory) Get(_ context.Context, key string) ([]byte, error) {
	if body, ok := m.objects.Load(key); ok {
		return body.([]byte), nil
	}
	return nil, fs.ErrNotExist
}

func (m *memory) Create(_ context.Context, key string, body []byte) error {
	if _, taken := m.objects.LoadOrStore(key, bytes.Clone(body)); taken {
		return fs.ErrExist
	}
	return nil
}

func (m *memory) List(_ context.Context, prefix, after string, limit int) (keys []string, err error) {
	for key := range m.objects.Range {
		if key := key.(string); strings.HasPrefix(key, prefix) && key > after {
			keys = append(keys, key)
		}
	}
	slices.Sort(keys)
	return keys[:min(limit, len(keys))], nil
}

func (m *memory) Delete(_ context.Context, key string) error {
	m.objects.Delete(key)
	return nil
}
