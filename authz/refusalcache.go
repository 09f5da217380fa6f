package authz

import (
	"container/list"
	"context"
	"crypto/sha256"
	"encoding/binary"
	"errors"
	"io"
	"sync"
	"time"

	"github.com/weftsync/weft/internal/flow"
	"github.com/weftsync/weft/room"
)

// maxCachedRefusals bounds the number of cached refusals; the oldest are evicted first.
const maxCachedRefusals = 10_000

// RememberRefusals returns an authorizer that caches inner's refusals for ttl, by token and room.
// Callers that arrive while inner is deciding the same request wait for the result. They share a
// refusal; after any other result, each calls inner itself. A thousand tabs with the same expired
// token thus cost one call per ttl, not a thousand every few seconds.
//
// Grants, authorizer errors and refusals of kind [Limited] are not cached. For a refused client, a
// change such as new user rights takes effect up to ttl late; new jwtauth secrets or a new key set
// take effect immediately. At most 10 000 refusals are cached, keyed by a hash of token and room.
// If ttl is 0 or less, RememberRefusals returns inner.
//
// A refusal must therefore depend only on the token and the room. That holds for package jwtauth as
// long as its keys do not change. For package webhook, forwarded headers count as part of the
// token, but the client's id and address do not. Do not wrap a webhook that refuses a client by id
// or address while admitting others with the same token.
//
// The authorizer is safe for concurrent use and starts no goroutines.
func RememberRefusals(inner Authorizer, ttl time.Duration) Authorizer {
	if ttl <= 0 {
		return inner
	}
	return &refusalCache{inner: inner, ttl: ttl, entries: map[cacheKey]*list.Element{}, asking: map[cacheKey]*asking{}}
}

// cacheKey is a hash, so that no token is kept.
type cacheKey [sha256.Size]byte

// refusalCache is an Authorizer that caches refusals.
type refusalCache struct {
	inner Authorizer
	ttl   time.Duration

	mu       sync.Mutex
	entries  map[cacheKey]*list.Element
	byExpiry list.List // of *cachedRefusal, in order of expiry
	asking   map[cacheKey]*asking
}

type cachedRefusal struct {
	key    cacheKey
	denied *Denied
	until  time.Time
}

// asking is an in-flight call to inner. Its result is set before done is closed.
type asking struct {
	done     chan struct{}
	denied   *Denied // nil for any other result
	canceled bool    // the caller gave up before there was a result
}

func keyOf(inner Authorizer, info Info) cacheKey {
	h := sha256.New()
	part := func(s string) {
		h.Write(binary.BigEndian.AppendUint64(nil, uint64(len(s))))
		_, _ = io.WriteString(h, s)
	}
	part(info.RoomID)
	part(info.Token)
	if more, ok := inner.(interface{ DecidedBy(Info) []string }); ok {
		for _, s := range more.DecidedBy(info) {
			part(s)
		}
	}
	return cacheKey(h.Sum(nil))
}

// Authorize returns a cached refusal, or calls inner.
func (m *refusalCache) Authorize(ctx context.Context, info Info) (room.Grant, error) {
	key := keyOf(m.inner, info)
	for {
		denied, other := m.begin(key)
		if denied != nil {
			return room.Grant{}, denied
		}
		if other == nil {
			return m.callInner(ctx, key, info)
		}
		if !flow.Until(ctx, other.done) {
			return room.Grant{}, ctx.Err()
		}
		switch {
		case other.denied != nil:
			return room.Grant{}, other.denied
		case !other.canceled:
			return m.inner.Authorize(ctx, info)
		}
	}
}

// begin returns a cached refusal or the in-flight call. If there is neither, the caller must call callInner.
func (m *refusalCache) begin(key cacheKey) (*Denied, *asking) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.evictExpiredLocked(time.Now())
	if e := m.entries[key]; e != nil {
		return e.Value.(*cachedRefusal).denied, nil
	}
	if a := m.asking[key]; a != nil {
		return nil, a
	}
	m.asking[key] = &asking{done: make(chan struct{})}
	return nil, nil
}

// callInner calls inner and wakes the waiters.
func (m *refusalCache) callInner(ctx context.Context, key cacheKey, info Info) (grant room.Grant, err error) {
	var denied *Denied
	defer func() { // inner may panic
		m.mu.Lock()
		defer m.mu.Unlock()
		a := m.asking[key]
		delete(m.asking, key)
		a.denied, a.canceled = denied, denied == nil && ctx.Err() != nil
		close(a.done)
		if denied != nil {
			m.addLocked(key, denied)
		}
	}()
	grant, err = m.inner.Authorize(ctx, info)
	if d, ok := errors.AsType[*Denied](err); ok && d.Kind != Limited {
		denied = &Denied{Kind: d.Kind, Reason: d.Reason} // drop any wrapping errors
	}
	return grant, err
}

func (m *refusalCache) addLocked(key cacheKey, denied *Denied) {
	for len(m.entries) >= maxCachedRefusals {
		m.dropLocked(m.byExpiry.Front())
	}
	m.entries[key] = m.byExpiry.PushBack(&cachedRefusal{key, denied, time.Now().Add(m.ttl)})
}

// evictExpiredLocked drops expired refusals.
func (m *refusalCache) evictExpiredLocked(now time.Time) {
	for e := m.byExpiry.Front(); e != nil && !now.Before(e.Value.(*cachedRefusal).until); e = m.byExpiry.Front() {
		m.dropLocked(e)
	}
}

func (m *refusalCache) dropLocked(e *list.Element) {
	delete(m.entries, e.Value.(*cachedRefusal).key)
	m.byExpiry.Remove(e)
}
