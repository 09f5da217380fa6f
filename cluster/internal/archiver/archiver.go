package archiver

import (
	"cmp"
	"context"
	"sync"
	"sync/atomic"
	"time"

	"golang.org/x/time/rate"

	"github.com/weftsync/weft/cluster/internal/checkpoint"
	"github.com/weftsync/weft/cluster/internal/nodeenv"
	"github.com/weftsync/weft/internal/flow"
	"github.com/weftsync/weft/room"
)

// Config holds what an [Archiver] needs in addition to its incarnation.
type Config struct {
	Store               Store
	Lease               Lease
	Interval, ColdAfter time.Duration
	// MaxWrites limits the concurrent writes. 0 selects 64.
	MaxWrites        int
	Checkpoints      *checkpoint.Store
	MaxDocumentBytes int
	Counts           *Counts
	// Written returns the format version that this node writes.
	Written func() int
	// RedisIsShort reports whether the Redis of a partition is short of memory. Freed is called after a room has left Redis.
	RedisIsShort func(partition int) bool
	Freed        func()
	// Recover applies to a room those changes in s that it has lost, through the log.
	Recover func(ctx context.Context, id string, s *room.Snapshot) error
	// EraseGone empties a room that is gone from an application's storage, through the log.
	EraseGone func(ctx context.Context, id string) error
}

// Counts holds counters since process start.
type Counts struct{ Writes, Failures, Cooled, Fetched atomic.Int64 }

// Archiver holds the archiving state that the partitions of a node share.
type Archiver struct {
	env    *nodeenv.Env
	config Config

	writing       *flow.Semaphore // limits all concurrent writes
	coolReads     *flow.Semaphore // see maxConcurrentCoolReads
	background    *flow.Semaphore // limits concurrent copies and removals
	pace          *rate.Limiter   // limits the rate of copies and removals
	bufferedBytes atomic.Int64    // bytes of changes in memory

	failure      atomic.Pointer[error] // of the last call to the store; nil if it succeeded
	unresponsive unresponsive
	warned       rate.Sometimes
	permit       permit

	mu         sync.Mutex
	partitions map[*Partition]bool
}

const (
	defaultMaxWrites        = 64
	maxConcurrentBackground = 8
	// backgroundRate is how many rooms a node copies or removes per second.
	backgroundRate = 100
)

// New returns an archiver, or nil if there is no store. A nil Archiver makes nil Partitions.
func New(env *nodeenv.Env, c Config) *Archiver {
	if c.Store == nil {
		return nil
	}
	return &Archiver{
		env: env, config: c, writing: flow.NewSemaphore(cmp.Or(c.MaxWrites, defaultMaxWrites)), background: flow.NewSemaphore(maxConcurrentBackground),
		pace: rate.NewLimiter(backgroundRate, maxConcurrentBackground), warned: rate.Sometimes{First: 3, Interval: 10 * time.Second},
		partitions: map[*Partition]bool{}, coolReads: flow.NewSemaphore(maxConcurrentCoolReads),
	}
}

// UsesAppStorage reports whether the archive is an application's storage. a may be nil.
func (a *Archiver) UsesAppStorage() bool { return a != nil && a.config.Store.isApp() }

// Status describes the work that is left.
func (a *Archiver) Status() room.ArchiveStatus {
	c := a.config.Counts
	s := room.ArchiveStatus{Writes: c.Writes.Load(), Failures: c.Failures.Load(), Cooled: c.Cooled.Load(), Fetched: c.Fetched.Load()}
	s.Checks, s.Mismatches = a.config.Store.Checks()
	rollbacks := a.config.Lease.Rollbacks()
	s.Rollbacks, s.WentBack = rollbacks.Count, rollbacks.Last
	s.Err = a.Failure()
	a.mu.Lock()
	defer a.mu.Unlock()
	for p := range a.partitions {
		p.addTo(&s)
	}
	return s
}

// Failure returns the error of the last call to the store, or nil if the store works.
func (a *Archiver) Failure() error {
	if err := a.failure.Load(); err != nil {
		return *err
	}
	if a.unresponsive.total.Load() {
		return errUnresponsive
	}
	return nil
}

// recordError records an error of work on a room, if there is one, and returns it.
func (a *Archiver) recordError(ctx context.Context, what, id string, err error) error {
	if err != nil && ctx.Err() == nil && !checkpoint.IsFenced(err) && !checkpoint.IsRolledBack(err) {
		a.failure.Store(&err)
		failures := a.config.Counts.Failures.Add(1)
		a.warned.Do(func() { a.env.Log.Warn(what, "room", id, "error", err, "failures", failures) })
	}
	return err
}

// inBackground runs low-priority work at a bounded rate.
func (a *Archiver) inBackground(ctx context.Context, work func() error) error {
	if err := a.background.Acquire(ctx); err != nil {
		return err
	}
	defer a.background.Release()
	if err := a.pace.Wait(ctx); err != nil {
		return err
	}
	if err := a.writing.Acquire(ctx); err != nil {
		return err
	}
	defer a.writing.Release()
	return work()
}

// timeoutFor returns how long the archive may take to read or write a document of the given size.
func timeoutFor(minimum time.Duration, bytes int) time.Duration {
	const bytesPerSecond = 2 << 20
	return minimum + time.Duration(bytes/bytesPerSecond)*time.Second
}
