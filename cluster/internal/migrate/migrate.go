package migrate

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"log/slog"
	"sync"
	"sync/atomic"
	"time"

	"github.com/redis/go-redis/v9"
	"golang.org/x/sync/errgroup"

	"github.com/weftsync/weft/cluster/internal/checkpoint"
	"github.com/weftsync/weft/cluster/internal/format"
	"github.com/weftsync/weft/cluster/internal/gossip"
	"github.com/weftsync/weft/cluster/internal/lease"
	"github.com/weftsync/weft/cluster/internal/migrate/schema1"
	"github.com/weftsync/weft/cluster/internal/redishealth"
	"github.com/weftsync/weft/cluster/internal/replog"
	"github.com/weftsync/weft/cluster/internal/ring"
	"github.com/weftsync/weft/cluster/internal/schema"
	"github.com/weftsync/weft/room"
)

// Config says what to migrate.
type Config struct {
	Client redis.UniversalClient
	Prefix string
	// Escaped is the result of [Escape].
	Escaped bool
	// Limits stand in for the old nodes' limits when their logs are replayed.
	Limits room.Limits
	Log    *slog.Logger
	// OnProgress is called from Run's goroutine about once a second while this node does the work.
	// The error wraps [ErrInProgress].
	OnProgress func(error)
}

// ErrInProgress is wrapped by the reports of a migration that is running, on this node or another.
var ErrInProgress = errors.New("migrating the Redis of release 0.1")

// Run brings Redis to the current layout, if it is not. After any error it can be called again, and
// continues where it stopped. The error wraps [ErrInProgress] if another node is doing the work, and
// [redishealth.ErrUnfit] if an operator has to act. Any other is the context's or comes from Redis.
func Run(ctx context.Context, c Config) error {
	m := &migration{
		Config: c, token: "migration." + rand.Text(), keys: schema.Keys{Prefix: c.Prefix},
		old:   schema1.Reader{Client: c.Client, Prefix: c.Prefix, Escaped: c.Escaped},
		store: checkpoint.New(checkpoint.Config{Client: c.Client, Prefix: c.Prefix, Escaped: c.Escaped}),
	}
	state, err := Inspect(ctx, c.Client, c.Prefix)
	switch {
	case err != nil:
		return err
	case state == Current:
		return m.retry(ctx)
	case state == Old: // before the lock, so that a refusal writes nothing
		if err := m.refuseOldNodes(ctx); err != nil {
			return err
		}
	}
	return m.locked(ctx, m.all)
}

// migration is one attempt.
type migration struct {
	Config
	token string // names it as the holder of the lock and the owner of partitions
	keys  schema.Keys
	old   schema1.Reader
	store *checkpoint.Store

	large             sync.Mutex   // held while a large room is in memory
	partitions, rooms atomic.Int64 // converted
}

// maxConcurrentPartitions is how many partitions are worked on, and so how many logs are in memory, at a
// time.
const maxConcurrentPartitions = 4

// all runs the steps that the package comment lists.
func (m *migration) all(ctx context.Context) error {
	began := time.Now()
	state, err := Inspect(ctx, m.Client, m.Prefix)
	if err != nil || state == Current {
		return err
	}
	if state == Old {
		if err := eachPartition(ctx, m.checkLog); err != nil {
			return err
		}
	}
	if pending, err := schema.MigrateBeginScript.Run(ctx, m.Client, []string{m.keys.Cfg()}, mark).Bool(); err != nil || !pending {
		return err
	}
	m.Log.Info(ErrInProgress.Error() + "; it is safe to interrupt, and that release cannot use this Redis any more")
	for _, step := range []func() error{
		func() error { return m.refuseOldNodes(ctx) }, // one may have started just before the mark
		func() error { return eachPartition(ctx, m.freeze) },
		func() error { return m.old.Rooms(ctx, func(rooms []schema1.Room) error { return m.list(ctx, rooms) }) },
		func() error { return eachPartition(ctx, m.convertAll) },
		func() error { return eachPartition(ctx, m.checkDone) },
		func() error { return m.refuseOldNodes(ctx) }, // one may have been paused
		func() error {
			return schema.MigrateEndScript.Run(ctx, m.Client, []string{m.keys.Cfg()}, ring.Parameters(format.Newest)).Err()
		},
	} {
		if err := step(); err != nil {
			return err
		}
	}
	m.Log.Info("the rooms in Redis are migrated", "count", m.rooms.Load(), "for", time.Since(began).Round(time.Millisecond))
	return nil
}

func eachPartition(ctx context.Context, do func(ctx context.Context, n int) error) error {
	group, ctx := errgroup.WithContext(ctx)
	group.SetLimit(maxConcurrentPartitions)
	for n := range replog.Partitions {
		group.Go(func() error { return do(ctx, n) })
	}
	return group.Wait()
}

func (m *migration) refuseOldNodes(ctx context.Context) error {
	nodes, err := OldNodes(ctx, m.Client, m.Prefix)
	if err != nil || len(nodes) == 0 {
		return err
	}
	return redishealth.Unfit("nodes of release 0.1 are running under the prefix %q in Redis (%d, such as %q), and this release cannot share a cluster with them: "+
		"stop all of them, then start this node again, and it migrates their rooms; see docs/upgrading.md#a-cluster-of-01", m.Prefix, len(nodes), gossip.NameOf(nodes[0]))
}

// retry converts the rooms that were unreadable, if they have been repaired. It needs their
// partitions, so it does nothing while nodes are running.
func (m *migration) retry(ctx context.Context) error {
	left, err := Unreadable(ctx, m.Client, m.Prefix)
	if err != nil || left.Rooms == 0 {
		return err
	}
	running, err := lease.List(ctx, m.Client, m.keys.Leases())
	if err != nil {
		return err
	}
	if len(running) > 0 {
		m.Log.Error("rooms of release 0.1 were unreadable and stay closed, among them this one; see docs/upgrading.md#a-cluster-of-01", "count", left.Rooms, "room", left.Example)
		return nil
	}
	return m.locked(ctx, func(ctx context.Context) error {
		for _, n := range left.partitions {
			err := m.convert(ctx, n, done, schema.Unreadable)
			if errors.Is(err, schema1.ErrBadLog) {
				m.Log.Error("rooms of release 0.1 stay closed", "error", err)
			} else if err != nil {
				return err
			}
		}
		return nil
	})
}

const (
	// lockTTL is how long the others wait for a node that died while it migrated.
	lockTTL = 4 * time.Second
	// renewInterval is how often the lock is renewed and progress is reported.
	renewInterval = time.Second
	// renewalsPerLog is after how many renewals the progress is logged again.
	renewalsPerLog = 5
)

// locked runs work unless another node holds the lock, and stops it if the lock is lost.
func (m *migration) locked(ctx context.Context, work func(context.Context) error) error {
	if err := m.lock(ctx, lockTTL); err != nil {
		return err
	}
	defer m.lock(context.WithoutCancel(ctx), 0) //nolint:errcheck // it expires
	working, stop := context.WithCancel(ctx)
	defer stop()
	over := make(chan error, 1)
	go func() { over <- work(working) }()
	tick := time.NewTicker(renewInterval)
	defer tick.Stop()
	for renewals := 0; ; renewals++ {
		select {
		case err := <-over:
			return explain(err)
		case <-tick.C:
		}
		if err := m.lock(ctx, lockTTL); err != nil {
			stop()
			if <-over == nil {
				return nil // it was done already
			}
			return err
		}
		m.OnProgress(fmt.Errorf("%w: %s", ErrInProgress, m.progress()))
		if renewals%renewalsPerLog == 0 {
			m.Log.Info(ErrInProgress.Error(), "status", m.progress())
		}
	}
}

// lock holds the lock for the given time from now.
func (m *migration) lock(ctx context.Context, d time.Duration) error {
	other, err := schema.MigrateLockScript.Run(ctx, m.Client, []string{m.keys.Migrating()}, m.token, m.progress(), d.Milliseconds()).Text()
	if err == nil && other != "" {
		err = fmt.Errorf("%w on another node: %s", ErrInProgress, other)
	}
	return err
}

func (m *migration) progress() string {
	return fmt.Sprintf("%d of %d partitions done, %d rooms converted", m.partitions.Load(), replog.Partitions, m.rooms.Load())
}

// explain rewords the errors that are not failures of Redis.
func explain(err error) error {
	switch {
	case errors.Is(err, schema1.ErrBadLog):
		return redishealth.Unfit("the Redis of release 0.1 cannot be migrated, and nothing was deleted: %v", err)
	case checkpoint.IsFenced(err):
		return redishealth.Errorf("another node claimed a partition during its migration")
	case checkpoint.IsRolledBack(err):
		return redishealth.Errorf("redis lost writes during the migration")
	}
	return err
}

// The values of the field migration in a partition's own hash.
const (
	frozen = "frozen"
	done   = "done"
)

// mark is the value of schema in cfg during a migration. Earlier releases quote it when they refuse
// to start.
const mark = "being migrated by a later release"
