package migrate

import (
	"context"
	"errors"
	"slices"
	"strconv"

	"github.com/redis/go-redis/v9"

	"github.com/weftsync/weft/cluster/internal/checkpoint"
	"github.com/weftsync/weft/cluster/internal/format"
	"github.com/weftsync/weft/cluster/internal/migrate/schema1"
	"github.com/weftsync/weft/cluster/internal/replog"
	"github.com/weftsync/weft/cluster/internal/roomkey"
	"github.com/weftsync/weft/cluster/internal/schema"
	"github.com/weftsync/weft/room"
)

// idBatchSize is how many room ids one call reads or writes.
const idBatchSize = 256

// checkLog finds an unreadable log while the old release can still use Redis.
func (m *migration) checkLog(ctx context.Context, n int) error {
	if stage, err := m.stage(ctx, n); err != nil || stage != "" {
		return err
	}
	_, err := m.old.Log(ctx, n, "")
	if stage, _ := m.stage(ctx, n); stage != "" {
		return nil // another node took over while this one stalled
	}
	return err
}

// checkDone finds a partition whose migration Redis has lost in a failover.
func (m *migration) checkDone(ctx context.Context, n int) error {
	stage, err := m.stage(ctx, n)
	if err == nil && stage != done {
		err = checkpoint.ErrRolledBack
	}
	return err
}

func (m *migration) stage(ctx context.Context, n int) (string, error) {
	own, err := m.Client.HGetAll(ctx, m.keys.Own(n)).Result()
	return own["migration"], err
}

func (m *migration) keysOf(n int, names ...string) (keys []string) {
	for _, name := range names {
		keys = append(keys, m.keys.Partition(n, name))
	}
	return keys
}

func (m *migration) freeze(ctx context.Context, n int) error {
	return schema.MigrateFreezeScript.Run(ctx, m.Client, m.keysOf(n, "own", "meta", "live", "tries", "log", "base", schema.OldLayoutPrefix+"tries", schema.OldLayoutPrefix+"log", schema.OldLayoutPrefix+"base")).Err()
}

// list adds rooms to their partitions' sorted sets, which the current layout needs anyway. The ids
// therefore never have to be in memory together.
func (m *migration) list(ctx context.Context, rooms []schema1.Room) error {
	pipe := m.Client.Pipeline()
	for _, r := range rooms {
		n := replog.PartitionOf(r.ID)
		pipe.ZAdd(ctx, m.keys.Rooms(n), redis.Z{Member: r.ID})
		if r.Partition != n {
			pipe.HSet(ctx, m.keys.Partition(n, schema.Elsewhere), r.ID, r.Partition)
		}
	}
	_, err := pipe.Exec(ctx)
	return err
}

func (m *migration) convertAll(ctx context.Context, n int) error {
	err := m.convert(ctx, n, frozen, "rooms")
	if err == nil {
		m.partitions.Add(1)
	}
	return err
}

// partition is a partition that the migration owns.
type partition struct {
	*migration
	fence   checkpoint.Fence
	log     *schema1.Log
	isRetry bool // its rooms were unreadable before
}

// convert claims a partition that is at the given stage, converts the rooms in one of its sorted
// sets, and releases it.
func (m *migration) convert(ctx context.Context, n int, stage, set string) error {
	claim, err := schema.MigrateClaimScript.Run(ctx, m.Client, []string{m.keys.Own(n)}, stage, m.token).StringSlice()
	if err != nil || claim[1] != stage {
		return err // checkDone tells a finished partition from one that Redis has rolled back
	}
	p := &partition{migration: m, isRetry: stage == done, fence: checkpoint.Fence{Partition: n, Owner: m.token, Chain: new(checkpoint.Chain)}}
	if p.fence.Epoch, err = strconv.ParseUint(claim[0], 10, 64); err != nil {
		return err
	}
	if p.log, err = m.old.Log(ctx, n, schema.OldLayoutPrefix); err != nil {
		return err
	}
	for ids := range slices.Chunk(p.log.Rooms(), idBatchSize) {
		rooms := make([]schema1.Room, len(ids))
		for i, id := range ids {
			rooms[i] = schema1.Room{Partition: n, ID: id}
		}
		if err := m.list(ctx, rooms); err != nil {
			return err
		}
	}
	if err := p.convertRooms(ctx, m.keys.Partition(n, set)); err != nil {
		return err
	}
	left, err := p.fence.Run(ctx, m.Client, m.Prefix, schema.MigrateFinishScript, m.keysOf(n, schema.Unreadable, schema.Elsewhere, schema.OldLayoutPrefix+"tries", schema.OldLayoutPrefix+"log", schema.OldLayoutPrefix+"base")).Int()
	if err == nil && left == 0 {
		err = m.Client.SRem(ctx, m.keys.Unmigrated(), n).Err()
	}
	return err
}

func (p *partition) convertRooms(ctx context.Context, key string) error {
	unreadable := p.keys.Partition(p.fence.Partition, schema.Unreadable)
	for from := "-"; ; {
		ids, err := p.Client.ZRangeByLex(ctx, key, &redis.ZRangeBy{Min: from, Max: "+", Count: idBatchSize}).Result()
		if err != nil || len(ids) == 0 {
			return err
		}
		var converted []any
		for _, id := range ids {
			switch err := p.convertRoom(ctx, id); {
			case errors.Is(err, room.ErrBadSnapshot):
				p.Log.Error("a room of release 0.1 is unreadable; it stays closed, and its keys and log are kept; see docs/upgrading.md#a-cluster-of-01",
					"room", id, "at", p.old.RoomKey(p.fence.Partition, roomkey.Checkpoint, id), "error", err)
				if err := errors.Join(p.Client.SAdd(ctx, p.keys.Unmigrated(), p.fence.Partition).Err(), p.Client.ZAdd(ctx, unreadable, redis.Z{Member: id}).Err()); err != nil {
					return err
				}
			case err != nil:
				return err
			default:
				converted = append(converted, id)
			}
		}
		if len(converted) > 0 {
			if err := p.Client.ZRem(ctx, unreadable, converted...).Err(); err != nil {
				return err
			}
		}
		from = "(" + ids[len(ids)-1]
	}
}

// convertRoom replaces a room's checkpoint by one that includes the old log. Its sessions ended
// with their nodes, so they are left out.
func (p *partition) convertRoom(ctx context.Context, id string) error {
	unlock := func() {}
	defer func() { unlock() }()
	c, err := p.load(ctx, id, func() {
		p.large.Lock()
		unlock = p.large.Unlock
	})
	switch {
	case errors.Is(err, schema1.ErrLater), err == nil && c == nil && p.isRetry: // converted, or given up
		return nil
	case err != nil:
		return err
	}
	document, refused, err := p.log.Replay(id, c, p.Limits)
	if err != nil {
		return err
	}
	if refused > 0 {
		p.Log.Warn("the old log has sessions that exceeded this node's limits; they end there, as they did if the old nodes had the same limits", "room", id, "count", refused)
	}
	// The new log starts empty, and the previous release's format needs no rewriting for a rollback.
	next := &checkpoint.Checkpoint{Applied: replog.ID{}.String(), Snapshot: document, Format: format.OldestWritten}
	if _, err := p.store.Save(ctx, p.fence, id, next, nil); err != nil {
		return err
	}
	p.rooms.Add(1)
	return nil
}

func (p *partition) load(ctx context.Context, id string, large func()) (*schema1.Checkpoint, error) {
	c, err := p.old.Load(ctx, p.fence.Partition, id, large)
	if c != nil || err != nil {
		return c, err
	}
	n, err := p.Client.HGet(ctx, p.keys.Partition(p.fence.Partition, schema.Elsewhere), id).Int()
	switch {
	case errors.Is(err, redis.Nil):
		return nil, nil
	case err != nil:
		return nil, err
	}
	return p.old.Load(ctx, n, id, large)
}
