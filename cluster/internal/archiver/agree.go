package archiver

import (
	"context"
	"errors"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/weftsync/weft/cluster/internal/format"
	"github.com/weftsync/weft/cluster/internal/nodeenv"
	"github.com/weftsync/weft/cluster/internal/redishealth"
	"github.com/weftsync/weft/cluster/internal/redisx"
	"github.com/weftsync/weft/cluster/internal/replog"
	"github.com/weftsync/weft/cluster/internal/schema"
	"github.com/weftsync/weft/internal/driver"
	"github.com/weftsync/weft/internal/flow"
)

// A node without the archive would take a cold room for an empty one. So rooms go cold only while all
// nodes have it, and from then on no other node may join. A joining node takes its lease and then reads
// the field cold. An archiving node sets that field and then reads the leases. One of them sees the other.

// The fields of the hash [schema.Keys.Archive].
const (
	fieldID   = "id"   // of the archive
	fieldCold = "cold" // rooms may be cold
	fieldWarm = "warm" // an operator has stopped rooms from going cold
	fieldNode = "n:"   // and an incarnation that has the archive
)

// permit says whether this node may remove rooms from Redis.
type permit struct {
	until atomic.Pointer[time.Time]
	cold  atomic.Bool // rooms may be cold
	warm  atomic.Bool

	agreed bool // all nodes had the archive after the field cold was set; belongs to the caller of renew
}

// permitLasts is how long a node removes rooms after it last read that it may.
const permitLasts = 3 * time.Second

func (p *permit) valid() bool {
	until := p.until.Load()
	return until != nil && time.Now().Before(*until)
}

// Cold reports whether rooms may be cold, so that the format version must stay at [format.Cold] or later.
func (a *Archiver) Cold() bool { return a != nil && a.permit.cold.Load() }

// Warmed reports whether an operator has stopped rooms from going cold.
func (a *Archiver) Warmed() bool { return a != nil && a.permit.warm.Load() }

// InUse reports whether a node has used an archive with this Redis, and its rooms were not warmed since.
func InUse(ctx context.Context, client redis.Cmdable, k schema.Keys) (bool, error) {
	return client.HExists(ctx, k.Archive(), fieldID).Result()
}

// Admit returns an error that wraps [redishealth.ErrUnfit] if a node with this store, which may be nil,
// does not belong in the cluster. The node must call it after it has taken its lease.
func Admit(ctx context.Context, env *nodeenv.Env, s Store) error {
	fields, err := env.Control.HMGet(ctx, env.Keys.Archive(), fieldID, fieldCold).Result()
	switch {
	case err != nil:
		return err
	case s == nil && fields[1] != nil:
		return redishealth.Unfit("some rooms of this cluster are only in its archive, and this node has none: set --archive-url as on the other nodes, " +
			"or first bring all rooms back to Redis with `weft archive warm`")
	case s != nil && fields[0] != nil && fields[0] != s.ID():
		return redishealth.Unfit("this cluster uses the archive with id %s, and this node was given the one with id %s: set --archive-url as on the other nodes; "+
			"to move to another place, use `weft archive copy`", fields[0], s.ID())
	}
	return nil
}

// Run does the node's periodic work until ctx ends. leads says whether this node does the work that the
// cluster needs only once.
func (a *Archiver) Run(ctx context.Context, leads func() bool) {
	a.env.Tasks.Go(func() { a.tend(ctx, leads) })
	for {
		if err := a.renew(ctx); err != nil && ctx.Err() == nil {
			a.env.Trouble.Note("cannot determine whether rooms may leave Redis", err)
		}
		if check := a.config.Store.DueCheck(); check != nil {
			a.env.Tasks.Go(func() { driver.Check(ctx, check, a.config.Budget, a.config.MaxDocumentBytes) })
		}
		if !flow.Every(ctx, format.LookInterval, nil) {
			return
		}
	}
}

func (a *Archiver) renew(ctx context.Context) error {
	p, key, began := &a.permit, a.env.Keys.Archive(), time.Now()
	fields, err := a.env.Control.HGetAll(ctx, key).Result()
	if err != nil {
		return err
	}
	id, living := a.config.Store.ID(), a.env.Lease.Others.Living()
	warm, cold := fields[fieldWarm] != "", fields[fieldCold] != ""
	if !p.agreed {
		if living, err = a.env.Lease.Others.Holders(ctx); err != nil {
			return err
		}
	}
	living = append(living, a.env.ID)
	all := a.config.Written() >= format.Cold && !slices.ContainsFunc(living, func(node string) bool { return fields[fieldNode+node] != id })
	var writes []redisx.Write
	if fields[fieldNode+a.env.ID] != id {
		writes = append(writes, redisx.Write{"HSET", key, fieldNode + a.env.ID, id})
	}
	if fields[fieldID] == "" && !warm {
		writes = append(writes, redisx.Write{"HSETNX", key, fieldID, id})
	}
	for field := range fields {
		if node, ok := strings.CutPrefix(field, fieldNode); ok && !slices.Contains(living, node) && time.Since(a.env.Start) > time.Minute {
			writes = append(writes, redisx.Write{"HDEL", key, field}) // one that has just joined writes it again
		}
	}
	switch {
	case warm:
		p.agreed = false
	case !cold && (all || p.agreed): // Redis may have lost it
		// An earlier release does not know the field, but waits until this set is empty. The archive may
		// have rooms although none has left this Redis.
		if err := redisx.Anyway(ctx, a.env.Control, redisx.Write{"SADD", a.env.Keys.Version(0, format.Cold), ""}).Err(); err != nil {
			return err
		}
		writes = append(writes, redisx.Write{"HSET", key, fieldCold, 1})
	case cold && all:
		p.agreed = true
	}
	p.warm.Store(warm)
	p.cold.Store(cold || p.agreed)
	if p.agreed && cold {
		p.until.Store(new(began.Add(permitLasts)))
	}
	if writes == nil {
		return nil
	}
	return redisx.Anyway(ctx, a.env.Control, writes...).Err()
}

// StopCooling returns once no node removes rooms from Redis any more.
func (a *Archiver) StopCooling(ctx context.Context) error {
	if err := redisx.Anyway(ctx, a.env.Control, redisx.Write{"HSET", a.env.Keys.Archive(), fieldWarm, 1}).Err(); err != nil {
		return err
	}
	flow.Sleep(ctx, permitLasts+time.Second, nil)
	return ctx.Err()
}

// ResumeCooling undoes StopCooling.
func (a *Archiver) ResumeCooling(ctx context.Context) error {
	return a.env.Control.HDel(ctx, a.env.Keys.Archive(), fieldWarm).Err()
}

// AllWarm records that every room is in Redis again, so that any node may join.
func (a *Archiver) AllWarm(ctx context.Context) error {
	key := a.env.Keys.Archive()
	if err := a.env.Control.HGet(ctx, key, fieldWarm).Err(); errors.Is(err, redis.Nil) {
		return errors.New("rooms have been allowed to go cold again meanwhile; start over")
	} else if err != nil {
		return err
	}
	pipe := a.env.Control.Pipeline()
	for n := range replog.Partitions {
		pipe.SRem(ctx, a.env.Keys.Version(n, format.Cold), "")
	}
	pipe.HDel(ctx, key, fieldCold, fieldID)
	_, err := pipe.Exec(ctx)
	return err
}
