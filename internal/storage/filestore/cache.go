package filestore

import (
	"container/list"
	"context"
	"sync"
	"sync/atomic"
	"time"

	"github.com/weftsync/weft/internal/flow"
)

// pieceTTL is how long a piece stays in a [Cache] after its last use.
const pieceTTL = 2 * time.Minute

// Cache lets many readers of a file share the reads from the backend. A piece never changes, so it is cached. A record
// may be deleted on any node, so readers share only a read that began after their request. A Cache is safe for
// concurrent use.
type Cache struct {
	// Size bounds the bytes of the pieces.
	Size int
	// Reserve asks for memory for a piece, and Release gives it back.
	Reserve func(bytes int) bool
	Release func(bytes int)

	mu     sync.Mutex
	reads  map[string]*sharedRead
	pieces map[string]*list.Element
	order  list.List // of *cachedPiece, the least recently used first
	bytes  int
}

type cachedPiece struct {
	key    string
	body   []byte
	expiry *time.Timer
}

// sharedRead is the state that the concurrent readers of one key share.
type sharedRead struct {
	lock    *flow.Semaphore
	readers int          // guarded by the cache's mu
	begun   atomic.Int64 // the number of reads

	// guarded by lock
	number int64 // of the read that gave body, or 0
	body   []byte
}

// Through returns the room with a cache for [Room.Open]. c may be nil.
func (r Room) Through(c *Cache) Room {
	r.cache = c
	return r
}

// get reads an object, or takes it from another reader. If fresh is set, that reader's read must begin after this call.
func (c *Cache) get(ctx context.Context, key string, fresh bool, read func(context.Context) ([]byte, error)) ([]byte, error) {
	if c == nil {
		return read(ctx)
	}
	s := c.join(key)
	defer c.leave(key, s)
	var stale int64
	if fresh {
		stale = s.begun.Load()
	}
	ctx, cancel := context.WithTimeout(ctx, requestTimeout)
	defer cancel()
	if err := s.lock.Acquire(ctx); err != nil {
		return nil, err
	}
	defer s.lock.Release()
	if s.number > stale {
		return s.body, nil
	}
	number := s.begun.Add(1)
	body, err := read(ctx)
	if err == nil {
		s.number, s.body = number, body
	}
	return body, err
}

func (c *Cache) join(key string) *sharedRead {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.reads == nil {
		c.reads, c.pieces = map[string]*sharedRead{}, map[string]*list.Element{}
	}
	if c.reads[key] == nil {
		c.reads[key] = &sharedRead{lock: flow.NewSemaphore(1)}
	}
	c.reads[key].readers++
	return c.reads[key]
}

func (c *Cache) leave(key string, s *sharedRead) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if s.readers--; s.readers == 0 {
		delete(c.reads, key)
	}
}

// piece returns a cached piece, or else reads and caches it. read must validate what it returns.
func (c *Cache) piece(ctx context.Context, key string, read func(context.Context) ([]byte, error)) ([]byte, error) {
	if c == nil {
		return read(ctx)
	}
	return c.get(ctx, key, false, func(ctx context.Context) ([]byte, error) {
		if body := c.lookup(key); body != nil {
			return body, nil
		}
		body, err := read(ctx)
		if err == nil {
			c.add(key, body)
		}
		return body, err
	})
}

func (c *Cache) lookup(key string) []byte {
	c.mu.Lock()
	defer c.mu.Unlock()
	e := c.pieces[key]
	if e == nil {
		return nil
	}
	c.order.MoveToBack(e)
	p := e.Value.(*cachedPiece)
	p.expiry.Reset(pieceTTL)
	return p.body
}

func (c *Cache) add(key string, body []byte) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for c.bytes+weight(body) > c.Size || !c.Reserve(weight(body)) {
		if c.order.Len() == 0 {
			return
		}
		c.dropLocked(c.order.Front().Value.(*cachedPiece).key)
	}
	c.bytes += weight(body)
	c.pieces[key] = c.order.PushBack(&cachedPiece{key, body, time.AfterFunc(pieceTTL, func() {
		c.mu.Lock()
		defer c.mu.Unlock()
		c.dropLocked(key)
	})})
}

func (c *Cache) dropLocked(key string) {
	if e := c.pieces[key]; e != nil {
		p := c.order.Remove(e).(*cachedPiece)
		p.expiry.Stop()
		delete(c.pieces, key)
		c.bytes -= weight(p.body)
		c.Release(weight(p.body))
	}
}

// weight is the memory of a cached piece, with its key and its timer.
func weight(body []byte) int { return cap(body) + 512 }
