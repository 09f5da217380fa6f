// Package lease tracks which nodes are alive. Each node writes to Redis the time until which it may
// own partitions. If it cannot renew, it must stop acting as an owner before others can consider it
// dead. It stops after 0.8 of the TTL, when the lease expires in Redis. The others take time to
// confirm that the lease is missing, so they take over after slightly more than the full TTL.
//
// All leases are in one sorted set. Renewing a lease and checking all others takes one round trip,
// and the reply grows only with the number of dead nodes. A single key is also unaffected by slot
// migration in a Redis Cluster.
package lease

import (
	"context"
	"errors"
	"log/slog"
	"strconv"
	"sync/atomic"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/weftsync/weft/cluster/internal/pace"
	"github.com/weftsync/weft/cluster/internal/schema"
	"github.com/weftsync/weft/room/journal"
)

// Config configures a [Lease]. All fields are required.
type Config struct {
	ID      string // of the incarnation
	TTL     time.Duration
	Control redis.UniversalClient
	Keys    schema.Keys
	Logger  *slog.Logger
	Journal *journal.Journal
	Trouble Trouble
	Owner   Owner
	Counts  *Counts
	// NotifyDead notifies a node that it was declared dead. It bypasses Redis, which that node may be
	// unable to reach. The message may be lost.
	NotifyDead func(incarnation string)
	// End is called with the reason why the incarnation cannot continue.
	End func(error)
}

// Trouble is notified when Redis stops responding and when it recovers.
type Trouble interface {
	Note(what string, err error)
	Over()
}

// Owner manages this node's partitions, which depend on which nodes are alive.
type Owner interface {
	// Verify checks whether the node still owns what it owned before the lease lapsed. After an
	// error the lease stays invalid.
	Verify(ctx context.Context) error
	// WakeUp makes the owner recheck which partitions it should own.
	WakeUp()
	// WakeAll makes all partitions check for dead nodes.
	WakeAll()
}

// Counts holds totals since the process started.
type Counts struct{ Lapsed, ProvedDead, DeclaredDead atomic.Int64 }

// ErrDeclaredDead ends an incarnation that has had no lease for too long.
var ErrDeclaredDead = errors.New("the other nodes declared this node dead")

// Lease is this node's lease.
type Lease struct {
	Config
	// Others are the other nodes.
	Others *Liveness

	start  time.Time    // reference for the times below
	until  atomic.Int64 // when the node must stop acting as an owner, relative to start
	origin atomic.Int64 // Redis's clock at start, in µs, give or take half a round trip
	over   atomic.Bool  // the node has removed itself from Redis
	lapsed bool         // ownership must be verified again

	// Used only by the renewing goroutine.
	renewals int     // acknowledged by Redis
	stored   float64 // the score that the last renewal wrote
	// The last reading of Redis's clock, in ms, and when it was requested, relative to start. Times
	// extrapolated from it are at most a round trip late and never early: a lease must not expire
	// before the node falls silent.
	clock   int64
	clockAt time.Duration
}

// looked is the state of the leases as a renewal saw it.
type looked struct {
	// forgot means that Redis has lost this node's last renewal.
	forgot bool
	// scores holds the tombstones and the end times of expired leases, or of every lease if all is
	// set.
	scores map[string]float64
	now    float64 // by Redis's clock, in ms
	all    bool
	at     time.Time
}

// New returns a lease that is invalid until its first renewal.
func New(c Config) *Lease {
	l := &Lease{Config: c, start: time.Now()}
	l.Others = newLiveness(c)
	return l
}

// DeclaredDead handles another node's report that this node was declared dead. Without a gossip key
// anyone can send one, so it counts only if the lease has lapsed long enough for it to be
// plausible.
func (l *Lease) DeclaredDead() {
	if time.Since(l.start)-time.Duration(l.until.Load()) > declareDeadAfter*l.TTL/2 {
		l.End(ErrDeclaredDead)
	}
}

// Valid reports whether the node may act as an owner.
func (l *Lease) Valid() bool { return int64(time.Since(l.start)) < l.until.Load() }

// Run renews the lease until the incarnation ends. It renews more often while another node's lease
// is in doubt.
func (l *Lease) Run(ctx context.Context) {
	pause := time.NewTimer(0)
	defer pause.Stop()
	for {
		every := l.TTL / renewals
		if unsure, _ := l.Others.suspects(); unsure || l.lapsed { // while lapsed, clients receive nothing
			every = l.TTL / looksPerLease
		}
		pause.Reset(l.untilNext(every))
		select {
		case <-ctx.Done():
			return
		case <-l.Others.suspected:
			continue
		case <-pause.C:
		}
		if l.over.Load() {
			return
		}
		if err := l.Renew(ctx); err != nil && ctx.Err() == nil && !l.over.Load() {
			l.Others.blinded()
			l.Trouble.Note("the lease cannot be renewed", err)
		}
	}
}

// untilNext returns the delay before the next renewal. All nodes renew at the same moments by
// Redis's clock, so Redis wakes once for all of them. That costs a third as much as separate
// renewals.
func (l *Lease) untilNext(every time.Duration) time.Duration {
	now := time.Duration(l.redisTime(time.Since(l.start))) * time.Millisecond
	wait := every - now%every
	if wait < every/4 { // too close, or this renewal has just run
		wait += every
	}
	return wait
}

// redisTime estimates Redis's clock, in ms. The estimate may be slightly ahead.
func (l *Lease) redisTime(at time.Duration) int64 {
	return l.clock + (at - l.clockAt).Milliseconds()
}

// Renew renews the lease once and checks the other nodes' leases. A lapsed lease becomes valid
// again only after the node has verified which partitions it still owns.
func (l *Lease) Renew(ctx context.Context) error {
	if l.until.Load() > 0 && !l.Valid() && !l.lapsed {
		l.lapsed = true
		l.Counts.Lapsed.Add(1)
		l.Logger.Warn("the lease has lapsed: until it is renewed, nothing is sent to clients; is Redis slow or unreachable?", "ttl", l.TTL)
		l.Journal.Note(journal.Entry{Kind: journal.Node, Cause: "lease lapsed", Subject: l.ID})
	}
	began := time.Since(l.start)
	seen, err := l.exchange(ctx)
	if err != nil {
		return err
	}
	if _, gone := seen.scores[tombstone+l.ID]; gone {
		l.End(ErrDeclaredDead)
		return ErrDeclaredDead
	}
	l.Others.seen(seen)
	if l.lapsed {
		if err := l.Owner.Verify(ctx); err != nil {
			return err
		}
		l.lapsed = false
		l.Logger.Info("the lease is valid again")
	}
	l.until.Store(int64(began + l.TTL*8/10))
	l.Trouble.Over()
	return nil
}

// exchange writes the lease's expiry and reads the other leases. It reads this node's tombstone
// after the write, so either the node that writes a tombstone sees the renewal, or this node sees
// the tombstone.
func (l *Lease) exchange(ctx context.Context) (looked, error) {
	key := l.Keys.Leases()
	if l.clock == 0 {
		began := time.Since(l.start)
		clock := clockOf(ctx, l.Control, key)
		if err := l.Control.Process(ctx, clock); err != nil {
			return looked{}, err
		}
		l.clock, l.clockAt = clock.Val().UnixMilli(), began
		l.noteClock(clock.Val(), began)
	}
	began := time.Since(l.start)
	now := l.redisTime(began)
	till := float64(now + (l.TTL * 8 / 10).Milliseconds())
	_, absent := l.Others.suspects()
	seen := looked{scores: map[string]float64{}, all: absent || l.renewals%looksAtAll == 0}
	pipe := l.Control.Pipeline()
	clock := clockOf(ctx, l.Control, key)
	_ = pipe.Process(ctx, clock)
	had := pipe.ZScore(ctx, key, l.ID)
	wrote := pipe.ZAdd(ctx, key, redis.Z{Score: till, Member: l.ID})
	gone := pipe.ZScore(ctx, key, tombstone+l.ID)
	last := strconv.FormatInt(now+10, 10) // a margin: the exact time decides what has expired
	if seen.all {
		last = "+inf"
	}
	others := pipe.ZRangeByScoreWithScores(ctx, key, &redis.ZRangeBy{Min: "-inf", Max: last})
	_, _ = pipe.Exec(ctx) // each command has its own error
	if clock.Err() == nil {
		l.noteClock(clock.Val(), began)
	}
	if redis.HasErrorPrefix(wrote.Err(), "OOM") {
		wrote.SetErr(schema.RenewScript.Run(ctx, l.Control, []string{key}, l.ID, till).Err())
	}
	for _, cmd := range []redis.Cmder{clock, had, wrote, gone, others} {
		if err := cmd.Err(); err != nil && !errors.Is(err, redis.Nil) {
			return looked{}, err
		}
	}
	seen.forgot = had.Val() < l.stored // 0 if the lease is missing
	for _, z := range others.Val() {
		seen.scores[z.Member.(string)] = z.Score
	}
	if gone.Err() == nil {
		seen.scores[tombstone+l.ID] = gone.Val()
	}
	l.clock, l.clockAt = clock.Val().UnixMilli(), began
	seen.now, seen.at = float64(l.clock), time.Now()
	l.stored = till
	l.renewals++
	return seen, nil
}

// clockOf returns a command that reads the clock of the server that holds key. Each Redis Cluster
// master has its own clock, and some masters may be down.
func clockOf(ctx context.Context, c redis.UniversalClient, key string) *redis.TimeCmd {
	if _, ok := c.(*redis.ClusterClient); ok {
		return redis.NewTimeCmd(ctx, "eval", "return redis.call('TIME')", 1, key)
	}
	return redis.NewTimeCmd(ctx, "time")
}

// Wait blocks until the lease is valid. It returns false if ctx is done first.
func (l *Lease) Wait(ctx context.Context) bool {
	for !l.Valid() {
		if !pace.Sleep(ctx, leasePoll, nil) {
			return false
		}
	}
	return true
}

const (
	// renewals is the number of renewals per TTL.
	renewals = 6
	// looksAtAll is the interval, in renewals, between reads of all leases rather than only the
	// expired ones. Only a full read shows that a node has no lease at all.
	looksAtAll = 6
)

// leasePoll is the interval at which a lapsed lease is polled.
const leasePoll = 5 * time.Millisecond
