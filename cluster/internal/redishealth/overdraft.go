package redishealth

import (
	"cmp"
	"context"
	"slices"
	"sync/atomic"
	"time"

	"github.com/weftsync/weft/internal/flow"
	"github.com/weftsync/weft/internal/memory/cost"
)

const (
	// unknownOverdraft is the overdraft of a Redis that is full and hides its limit.
	unknownOverdraft = 4 << 20
	// maxOverdraftAge is how long a room counts if it does not go cold, as when a client has joined it.
	maxOverdraftAge       = 15 * time.Second
	overdraftPollInterval = 50 * time.Millisecond
	// maxWarmChecks is how many rooms one poll may find to be still in Redis.
	maxWarmChecks = 8
)

// overdraft lists the rooms that were let into a Redis that had no space for them.
type overdraft struct {
	turn  *flow.Semaphore // its one slot keeps the requests in order, and guards the rest
	rooms []*overdrawn    // the oldest first
	bytes int64
}

type overdrawn struct {
	bytes    int64
	since    time.Time
	answered atomic.Bool // before that, the room may still be on its way into Redis
	isCold   func(context.Context) bool
}

// Overdraw is [Server.Claim] for a request that brings a cold room into Redis, and must succeed however little memory is left.
// Such rooms may take half of what a scarce Redis has left for edits. Further requests wait until earlier rooms are cold again, or ctx ends.
// isCold may be called after the request is answered.
func (s *Server) Overdraw(ctx context.Context, stored int64, saveTime time.Duration, isCold func(context.Context) bool) (release func(), ok bool) {
	o := &s.overdraft
	if !o.turn.TryAcquire() {
		if cost.StandBy(ctx); o.turn.Acquire(ctx) != nil {
			return nil, false
		}
	}
	defer o.turn.Release()
	for {
		if release, ok := s.Claim(0, stored, saveTime); ok {
			return release, true
		}
		bytes := stored * int64(max(1, s.h.Nodes())) // the other nodes may admit as much at the same moment
		if o.shrinkTo(ctx, cmp.Or(reserveOf(s.MaxMemory())/2, unknownOverdraft)-bytes) {
			r := &overdrawn{bytes: bytes, since: time.Now(), isCold: isCold}
			o.rooms, o.bytes = append(o.rooms, r), o.bytes+bytes
			return func() { r.answered.Store(true) }, true
		}
		s.mu.Lock()
		s.claims.want(stored)
		s.mu.Unlock()
		if cost.StandBy(ctx); !flow.Sleep(ctx, overdraftPollInterval, nil) {
			return nil, false
		}
	}
}

// shrinkTo forgets rooms that no longer count, the oldest first. It reports whether the rest is within limit, or nothing is left.
func (o *overdraft) shrinkTo(ctx context.Context, limit int64) bool {
	warm := 0
	o.rooms = slices.DeleteFunc(o.rooms, func(r *overdrawn) bool {
		if time.Since(r.since) < maxOverdraftAge {
			if o.bytes <= limit || warm == maxWarmChecks || !r.answered.Load() {
				return false
			}
			if !r.isCold(ctx) {
				warm++
				return false
			}
		}
		o.bytes -= r.bytes
		return true
	})
	return o.bytes <= limit || len(o.rooms) == 0
}
