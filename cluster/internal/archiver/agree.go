package archiver

import (
	"context"
	"errors"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"github.com/redis/go-redis/v9"
	"golang.org/x/time/rate"

	"github.com/weftsync/weft/cluster/internal/format"
	"github.com/weftsync/weft/cluster/internal/redisx"
	"github.com/weftsync/weft/internal/driver"
	"github.com/weftsync/weft/internal/flow"
)

// A node without the archive would mistake a cold room for an empty one. So rooms go cold only while all
// nodes have it, and from then on no other node may join. A joining node takes its lease and then reads
// the field cold. An archiving node sets that field and then reads the leases. One of them sees the other.
// admit.go implements what a joining node does, and what happens when Redis has lost the field.

// The fields of the hash [schema.Keys.Archive].
const (
	fieldID   = "id"   // of the archive; without cold, Redis has all its rooms
	fieldCold = "cold" // rooms may be cold
	fieldWarm = "warm" // an operator has stopped rooms from going cold; the archive's id once all are in Redis
	fieldNode = "n:"   // followed by an incarnation that has the archive
)

// permit says whether this node may remove rooms from Redis.
type permit struct {
	until            atomic.Pointer[time.Time]
	warm             atomic.Bool
	nodesWithArchive atomic.Pointer[[]string] // the incarnations that are known to have the archive

	mixedErr atomic.Pointer[error] // why [Archiver.CheckSafe] fails
	warned   rate.Sometimes

	agreed bool // all nodes had the archive after the field cold was set; belongs to the caller of renew
}

// permitTTL is how long the permission to remove rooms stays valid after it was read from Redis.
const permitTTL = 3 * time.Second

func (p *permit) valid() bool {
	until := p.until.Load()
	return until != nil && time.Now().Before(*until)
}

// Warmed reports whether an operator has stopped rooms from going cold.
func (a *Archiver) Warmed() bool { return a != nil && a.permit.warm.Load() }

// Run does the node's periodic work until ctx ends. leads says whether this node does the work that the
// cluster needs only once.
func (a *Archiver) Run(ctx context.Context, leads func() bool) {
	a.permit.warned.Interval = 10 * time.Second
	a.env.Tasks.Go(func() { a.maintenanceLoop(ctx, leads) })
	a.env.Tasks.Go(func() { a.earlyCoolLoop(ctx) })
	for {
		if err := a.renew(ctx); err != nil && ctx.Err() == nil {
			a.env.Outages.Failed("cannot determine whether rooms may leave Redis", err)
		}
		if check := a.config.Store.DueCheck(); check != nil {
			a.env.Tasks.Go(func() { driver.Check(ctx, check, a.env.Memory, a.config.MaxDocumentBytes) })
		}
		if !flow.Every(ctx, format.CheckInterval, nil) {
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
	p.recordNodes(fields, living)
	all := len(p.without(living, fields)) == 0
	var writes []redisx.Write
	if fields[fieldNode+a.env.ID] != id {
		writes = append(writes, redisx.Write{"HSET", key, fieldNode + a.env.ID, id})
	}
	lacks := all || p.agreed // Redis lacks rooms of the archive, or soon may
	if isUnregistered(fields, id) {
		if !lacks {
			if lacks, err = hasRooms(ctx, a.config.Store); err != nil {
				return err
			}
		}
		if warm { // the field refers to another archive
			writes, warm = append(writes, redisx.Write{"HDEL", key, fieldWarm}), false
		}
		writes = append(writes, redisx.Write{"HSETNX", key, fieldID, id})
	}
	for field := range fields {
		if node, ok := strings.CutPrefix(field, fieldNode); ok && node != a.env.ID && !slices.Contains(living, node) && time.Since(a.env.Start) > time.Minute {
			writes = append(writes, redisx.Write{"HDEL", key, field}) // one that has just joined writes it again
		}
	}
	switch {
	case warm:
		p.agreed = false
	case !cold && lacks: // Redis may have lost it
		writes = append(writes, redisx.Write{"HSET", key, fieldCold, 1})
	case cold && all:
		p.agreed = true
	}
	if nodes := p.without(a.env.Lease.Others.Living(), fields); cold && len(nodes) > 0 {
		err := mixedError(a.env.Spelling, nodes, "")
		p.mixedErr.Store(&err)
		p.warned.Do(func() { a.env.Log.Error("this node opens no rooms for now", "error", err) })
	} else {
		p.mixedErr.Store(nil)
	}
	p.warm.Store(warm)
	if p.agreed && cold {
		p.until.Store(new(began.Add(permitTTL)))
	}
	if writes == nil {
		return nil
	}
	return redisx.ForceWrite(ctx, a.env.Control, writes...).Err()
}

// StopCooling returns once no node removes rooms from Redis any more.
func (a *Archiver) StopCooling(ctx context.Context) error {
	if err := redisx.ForceWrite(ctx, a.env.Control, redisx.Write{"HSET", a.env.Keys.Archive(), fieldWarm, 1}).Err(); err != nil {
		return err
	}
	flow.Sleep(ctx, permitTTL+time.Second, nil)
	return ctx.Err()
}

// ResumeCooling undoes StopCooling.
func (a *Archiver) ResumeCooling(ctx context.Context) error {
	key := a.env.Keys.Archive()
	if warm, err := a.env.Control.HExists(ctx, key, fieldWarm).Result(); err != nil || !warm {
		return err
	}
	return redisx.ForceWrite(ctx, a.env.Control, redisx.Write{"HSETNX", key, fieldID, a.config.Store.ID()}, redisx.Write{"HDEL", key, fieldWarm}).Err()
}

// AllWarm records that every room is in Redis again, so that any node may join.
func (a *Archiver) AllWarm(ctx context.Context) error {
	key := a.env.Keys.Archive()
	if err := a.env.Control.HGet(ctx, key, fieldWarm).Err(); errors.Is(err, redis.Nil) {
		return errors.New("rooms have been allowed to go cold again meanwhile; start over")
	} else if err != nil {
		return err
	}
	return redisx.ForceWrite(ctx, a.env.Control, redisx.Write{"HSET", key, fieldWarm, a.config.Store.ID()}, redisx.Write{"HDEL", key, fieldCold, fieldID}).Err()
}
