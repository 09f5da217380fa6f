package lease

import (
	"context"
	"errors"
	"log/slog"
	"strconv"
	"strings"
	"sync/atomic"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/weftsync/weft/cluster/internal/liveness"
	"github.com/weftsync/weft/cluster/internal/schema"
	"github.com/weftsync/weft/internal/flow"
	"github.com/weftsync/weft/internal/observe/journal"
)

// Config configures a [Lease]. All fields but Renewing are required.
type Config struct {
	ID      string // of the incarnation
	TTL     time.Duration
	Control redis.UniversalClient
	// Renewing is used for renewals only, so that they never wait for a connection. Default: Control.
	Renewing redis.UniversalClient
	Sharded  bool // Redis has several shards
	Keys     schema.Keys
	Logger   *slog.Logger
	Journal  *journal.Journal
	Outages  OutageLog
	Owner    Owner
	Counts   *Counts
	// NotifyDead notifies a node that it was declared dead. It bypasses Redis, which that node may be
	// unable to reach. The message may be lost.
	NotifyDead func(incarnation string)
	// End is called with the reason why the incarnation cannot continue.
	End func(error)
}

// OutageLog is notified when Redis stops responding and when it recovers.
type OutageLog interface {
	Failed(what string, err error)
	Recovered()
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

	start    time.Time // reference for the clock's times
	clock    *liveness.Clock
	released atomic.Bool  // the node has removed itself from Redis
	failures atomic.Int64 // of the latest renewals, in a row
}

// New returns a lease that is invalid until its first renewal.
func New(c Config) *Lease {
	if c.Renewing == nil {
		c.Renewing = c.Control
	}
	l := &Lease{Config: c, start: time.Now(), clock: liveness.NewClock(c.TTL)}
	l.Others = newLiveness(c)
	return l
}

// DeclaredDead handles another node's report that this node was declared dead. Without a gossip key
// anyone can send one, so it counts only if the lease has lapsed long enough for it to be
// plausible.
func (l *Lease) DeclaredDead() {
	if l.clock.LongLapsed(time.Since(l.start)) {
		l.End(ErrDeclaredDead)
	}
}

// Valid reports whether the node may act as an owner.
func (l *Lease) Valid() bool { return l.clock.Valid(time.Since(l.start)) }

// Run renews the lease until the incarnation ends. It renews more often while another node's lease
// is in doubt.
func (l *Lease) Run(ctx context.Context) {
	pause := time.NewTimer(0)
	defer pause.Stop()
	for {
		unsure, _ := l.Others.suspects()
		pause.Reset(l.clock.UntilNext(unsure, time.Since(l.start)))
		select {
		case <-ctx.Done():
			return
		case <-l.Others.suspected:
			continue
		case <-pause.C:
		}
		if l.released.Load() {
			return
		}
		if err := l.Renew(ctx); err != nil && ctx.Err() == nil && !l.released.Load() {
			l.Others.recordReadFailure()
			l.Outages.Failed("the lease cannot be renewed", err)
		}
	}
}

// Renew renews the lease once and checks the other nodes' leases. A lapsed lease becomes valid
// again only after the node has verified which partitions it still owns.
func (l *Lease) Renew(ctx context.Context) error {
	if l.clock.Lapse(time.Since(l.start)) {
		l.Counts.Lapsed.Add(1)
		l.Logger.Warn("the lease has lapsed: until it is renewed, nothing is sent to clients; is Redis slow or unreachable?", "ttl", l.TTL)
		l.Journal.Note(journal.Entry{Kind: journal.Node, Cause: l.lapseCause(), Subject: l.ID})
	}
	began := time.Since(l.start)
	seen, err := l.exchange(ctx)
	if err != nil {
		l.failures.Add(1)
		return err
	}
	l.failures.Store(0)
	if seen.Tombstoned(l.ID) {
		l.End(ErrDeclaredDead)
		return ErrDeclaredDead
	}
	l.Others.seen(seen)
	if l.clock.MustVerify() {
		if err := l.Owner.Verify(ctx); err != nil {
			return err
		}
		l.Logger.Info("the lease is valid again")
	}
	l.clock.Extend(began)
	l.Outages.Recovered()
	return nil
}

// lapseCause tells a Redis that fails from a node that has hung, which times out in one renewal at most.
func (l *Lease) lapseCause() string {
	if l.failures.Load() > 1 {
		return journal.LostRedis
	}
	return "lease lapsed"
}

// exchange writes the lease's expiry and reads the other leases. It reads this node's tombstone
// after the write, so either the node that writes a tombstone sees the renewal, or this node sees
// the tombstone.
func (l *Lease) exchange(ctx context.Context) (liveness.Reading, error) {
	key := l.Keys.Leases()
	if !l.clock.Synced() {
		began := time.Since(l.start)
		clock := clockOf(ctx, key, l.Sharded)
		if err := l.Renewing.Process(ctx, clock); err != nil {
			return liveness.Reading{}, err
		}
		l.clock.Sync(clock.Val(), began)
		l.recordClock(clock.Val(), began)
	}
	began := time.Since(l.start)
	_, absent := l.Others.suspects()
	plan := l.clock.Plan(absent, began)
	pipe := l.Renewing.Pipeline()
	clock := clockOf(ctx, key, l.Sharded)
	_ = pipe.Process(ctx, clock)
	had := pipe.ZScore(ctx, key, l.ID)
	wrote := pipe.ZAdd(ctx, key, redis.Z{Score: plan.Expiry, Member: l.ID})
	gone := pipe.ZScore(ctx, key, tombstone+l.ID)
	last := strings.ToLower(strconv.FormatFloat(plan.Upto, 'f', -1, 64)) // may be +inf
	others := pipe.ZRangeByScoreWithScores(ctx, key, &redis.ZRangeBy{Min: "-inf", Max: last})
	_, _ = pipe.Exec(ctx) // each command has its own error
	if clock.Err() == nil {
		l.recordClock(clock.Val(), began)
	}
	if redis.HasErrorPrefix(wrote.Err(), "OOM") {
		wrote.SetErr(schema.RenewScript.Run(ctx, l.Renewing, []string{key}, l.ID, plan.Expiry).Err())
	}
	for _, cmd := range []redis.Cmder{clock, had, wrote, gone, others} {
		if err := cmd.Err(); err != nil && !errors.Is(err, redis.Nil) {
			return liveness.Reading{}, err
		}
	}
	reply := liveness.Reply{Time: clock.Val(), Previous: had.Val(), Scores: map[string]float64{}}
	for _, z := range others.Val() {
		reply.Scores[z.Member.(string)] = z.Score
	}
	if gone.Err() == nil {
		reply.Scores[tombstone+l.ID] = gone.Val()
	}
	return l.clock.Renewed(plan, reply, time.Now()), nil
}

// clockOf returns a command that reads the clock of the server that holds key. Each shard of a
// Redis has its own clock, and some may be down.
func clockOf(ctx context.Context, key string, sharded bool) *redis.TimeCmd {
	if sharded {
		return redis.NewTimeCmd(ctx, "eval", "return redis.call('TIME')", 1, key)
	}
	return redis.NewTimeCmd(ctx, "time")
}

// Wait blocks until the lease is valid. It returns false if ctx is done first.
func (l *Lease) Wait(ctx context.Context) bool {
	for !l.Valid() {
		if !flow.Sleep(ctx, leasePollInterval, nil) {
			return false
		}
	}
	return true
}

// leasePollInterval is the interval at which a lapsed lease is polled.
const leasePollInterval = 5 * time.Millisecond
