// Package revoke revokes access before tokens expire: for one token by its jti, for all of a
// subject's tokens, or for a client regardless of its token. A [List] refuses new connections and
// identifies existing ones that must be closed.
package revoke

import (
	"context"
	"encoding/json"
	"errors"
	"log/slog"
	"strings"
	"sync"
	"time"

	"github.com/weftsync/weft/authz"
	"github.com/weftsync/weft/internal/storage"
	"github.com/weftsync/weft/room"
)

// Prefixes of revocation names. The rest of a name is the token id, subject or client id.
const (
	Token   = "jti:"
	Subject = "subject:"
	Client  = "clientId:"
)

// ErrTooMany is returned when the maximum number of revocations is reached.
var ErrTooMany = errors.New("the limit of 10,000 revocations is reached; no more can be added until some expire")

const maxRevocations = 10_000

// List is the current set of revocations. Create one with [New]. It is safe for concurrent use.
//
// Memos may lose their last few seconds of writes, as Redis does when it is killed. So any node
// that knows of a revocation, or that one was lifted, rewrites the record if it is missing. If two
// records conflict, the later one wins.
type List struct {
	memos storage.Memos
	now   func() time.Time // the clock shared by all nodes, if the memos have one

	readMu  sync.Mutex // serializes reads, so that an older result cannot arrive last
	version string
	readAt  time.Time // when version was read

	mu      sync.RWMutex
	known   map[string]revocation // by name
	changed time.Time             // when known was last updated
	counted int                   // the active revocations at the last count, plus the records that have arrived since
}

// revocation is the stored record of a revocation.
type revocation struct {
	Until time.Time `json:"until"`          // the record can be dropped after this
	Set   time.Time `json:"set"`            // later than in any known record for the name
	Back  bool      `json:"back,omitempty"` // the revocation was lifted
}

const (
	// liftedRetention is how long a lifted revocation is remembered, in case the memos lose that write.
	liftedRetention = time.Hour
	// maxClockSkew is how long an expired record is kept, because nodes with slow clocks would otherwise
	// rewrite it.
	maxClockSkew = time.Minute
)

func (r revocation) isActive(now time.Time) bool { return !r.Back && r.Until.After(now) }

// New returns a list stored in memos. If memos is nil, the list is not persisted. If it has a method
// Now() time.Time, revocations expire by that clock.
func New(memos storage.Memos) *List {
	l := &List{memos: memos, now: time.Now, known: map[string]revocation{}}
	if fakeMemos, ok := memos.(interface{ Now() time.Time }); ok {
		l.now = fakeMemos.Now
	}
	return l
}

// All returns the expiry of each active revocation, by name.
func (l *List) All(ctx context.Context) (map[string]time.Time, error) {
	if err := l.syncUntil(ctx, time.Now()); err != nil {
		return nil, err
	}
	l.mu.RLock()
	defer l.mu.RUnlock()
	all := map[string]time.Time{}
	for name, r := range l.known {
		if r.isActive(l.now()) {
			all[name] = r.Until
		}
	}
	return all, nil
}

// Set revokes name until the given time on the local clock. A time in the past lifts the
// revocation. The change takes effect immediately on this node and within two seconds on others.
func (l *List) Set(ctx context.Context, name string, until time.Time) error {
	if err := l.syncUntil(ctx, time.Now().Add(-pollInterval)); err != nil { // too costly to reread for each Set in a bulk revocation
		return err
	}
	before, isFull := l.lookup(name)
	now := l.now()
	until = now.Add(time.Until(until))
	if !before.isActive(now) && until.After(now) && isFull {
		return ErrTooMany
	}
	r := revocation{Until: until, Set: now}
	if !before.Set.Before(now) { // another node's clock is ahead
		r.Set = before.Set.Add(time.Microsecond)
	}
	if !until.After(now) {
		r.Until, r.Back = now.Add(liftedRetention), true
	}
	if err := l.write(ctx, name, r); err != nil {
		return err
	}
	l.merge(map[string]revocation{name: r})
	return nil
}

// lookup returns the record for name, and whether the limit of active revocations is reached.
func (l *List) lookup(name string) (before revocation, isFull bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.counted >= maxRevocations {
		l.recountLocked()
	}
	return l.known[name], l.counted >= maxRevocations
}

// recountLocked counts the active revocations, and drops expired records.
func (l *List) recountLocked() {
	now := l.now()
	l.counted = 0
	for name, r := range l.known {
		if !r.Until.After(now) {
			delete(l.known, name)
		} else if !r.Back {
			l.counted++
		}
	}
}

func (l *List) write(ctx context.Context, name string, r revocation) error {
	if l.memos == nil {
		return nil
	}
	text, err := json.Marshal(r)
	if err != nil {
		return err
	}
	return l.memos.SetMemo(ctx, name, string(text))
}

// syncUntil loads other nodes' revocations up to at least the given time, and rewrites records
// that the memos have lost.
func (l *List) syncUntil(ctx context.Context, until time.Time) error {
	if l.memos == nil {
		return nil
	}
	l.readMu.Lock()
	defer l.readMu.Unlock()
	began := time.Now()
	if l.readAt.After(until) {
		return nil
	}
	memos, version, err := l.memos.Memos(ctx, l.version)
	if err != nil {
		return err
	}
	if memos == nil {
		l.readAt = began
		return nil
	}
	received := map[string]revocation{}
	for name, text := range memos {
		var r revocation
		switch {
		case !isRevocationName(name):
		case json.Unmarshal([]byte(text), &r) != nil || l.now().Sub(r.Until) > maxClockSkew:
			_ = l.memos.SetMemo(ctx, name, "") // retried at the next change
		default:
			received[name] = r
		}
	}
	l.merge(received)
	for name, r := range l.missingFrom(received) {
		if err := l.write(ctx, name, r); err != nil {
			return err
		}
	}
	l.version, l.readAt = version, began
	return nil
}

// merge merges in the records that are newer than the known ones.
func (l *List) merge(received map[string]revocation) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for name, r := range received {
		if r.Set.After(l.known[name].Set) {
			l.known[name] = r
			l.counted++
		}
	}
	l.changed = time.Now()
}

// missingFrom returns the known records that are missing or outdated in the memos.
func (l *List) missingFrom(received map[string]revocation) map[string]revocation {
	l.mu.RLock()
	defer l.mu.RUnlock()
	now, forgotten := l.now(), map[string]revocation{}
	for name, r := range l.known {
		if r.Until.After(now) && r.Set.After(received[name].Set) {
			forgotten[name] = r
		}
	}
	return forgotten
}

func isRevocationName(name string) bool {
	return strings.HasPrefix(name, Token) || strings.HasPrefix(name, Subject) || strings.HasPrefix(name, Client)
}

// refusal returns the refusal for a revoked client or grant, or nil.
func (l *List) refusal(client string, g room.Grant) error {
	l.mu.RLock()
	defer l.mu.RUnlock()
	now := l.now()
	is := func(kind, who string) bool { return who != "" && l.known[kind+who].isActive(now) }
	switch {
	case len(l.known) == 0:
		return nil
	case is(Client, client) || is(Subject, g.Subject):
		return authz.Deny("access was revoked")
	case is(Token, g.TokenID):
		return authz.DenyAs(authz.BadToken, "the token was revoked; get another")
	}
	return nil
}

// Holds reports whether a revocation applies to the client or its grant.
func (l *List) Holds(client string, g room.Grant) bool { return l.refusal(client, g) != nil }

// Authorizer wraps next so that it refuses revoked clients.
func (l *List) Authorizer(next authz.Authorizer) authz.Authorizer {
	return authz.AuthorizerFunc(func(ctx context.Context, info authz.Info) (room.Grant, error) {
		g, err := next.Authorize(ctx, info)
		if err == nil {
			err = l.refusal(info.ClientID, g)
		}
		return g, err
	})
}

const (
	pollInterval = time.Second
	// warnAfterFailures is the number of consecutive failed reads that triggers a warning.
	warnAfterFailures = 5
	// joinGrace is how long after a change clients authorized before it may still be joining their
	// rooms.
	joinGrace = 30 * time.Second
)

// Run polls for other nodes' revocations until the context ends. For a while after each change it
// repeatedly calls sweep, which should disconnect the clients for which [List.Holds] is true.
func (l *List) Run(ctx context.Context, log *slog.Logger, sweep func()) {
	tick := time.NewTicker(pollInterval)
	defer tick.Stop()
	failed := 0
	for {
		err := l.syncUntil(ctx, time.Now())
		if failed++; err == nil {
			failed = 0
		}
		if failed == warnAfterFailures {
			log.Warn("revocations from other nodes cannot be read; those already known still apply", "error", err)
		}
		l.mu.RLock()
		due := len(l.known) > 0 && time.Since(l.changed) < joinGrace
		l.mu.RUnlock()
		if due {
			sweep()
		}
		select {
		case <-ctx.Done():
			return
		case <-tick.C:
		}
	}
}
