package archiver

import (
	"context"
	"errors"
	"slices"

	"github.com/redis/go-redis/v9"

	"github.com/weftsync/weft/cluster/internal/format"
	"github.com/weftsync/weft/cluster/internal/replog"
	"github.com/weftsync/weft/cluster/internal/schema"
	"github.com/weftsync/weft/internal/flow"
	"github.com/weftsync/weft/internal/storage/writebehind"
)

// cooler walks through a partition's rooms and removes the unused ones from Redis.
type cooler struct {
	after string // the room after which a paused round resumes
}

func (c *cooler) run(ctx context.Context, p *Partition) {
	for failed := 0; p.permit.valid(); {
		idle, last, more, err := p.idleRooms(ctx, c.after)
		if err != nil {
			return
		}
		for _, r := range idle {
			if p.env.Lease.Age(r.lastUse) < p.config.ColdAfter && !p.Gone(r.name) {
				continue
			}
			c.after = r.name
			if err := p.inBackground(ctx, func() error { return p.cool(ctx, r.name) }); err == nil || errors.Is(err, errBusy) {
				failed = 0
			} else if failed++; failed == maxConsecutiveFailures {
				return
			}
		}
		if c.after = ""; !more {
			return
		}
		c.after = last
	}
}

// idleRooms reads a page of the partition's rooms, and returns those that the owner does not have in memory. If more is
// true, the next page begins after last.
func (p *Partition) idleRooms(ctx context.Context, after string) (idle []idleRoom, last string, more bool, err error) {
	const listLimit = 100
	names, err := p.env.Storing.ZRangeByLex(ctx, p.env.Keys.Rooms(p.number), &redis.ZRangeBy{Min: "(" + after, Max: "+", Count: listLimit}).Result()
	if err != nil || len(names) == 0 {
		return nil, "", false, err
	}
	last, more = names[len(names)-1], len(names) == listLimit
	p.mu.Lock()
	names = slices.DeleteFunc(names, func(name string) bool { return p.rooms[name] != nil })
	p.mu.Unlock()
	positions, err := p.config.Checkpoints.Positions(ctx, p.number, names)
	if err != nil {
		return nil, "", false, err
	}
	for i, text := range positions {
		at, _ := replog.ParseID(text) // zero without a checkpoint
		idle = append(idle, idleRoom{p, names[i], at})
	}
	return idle, last, more, nil
}

// maxConcurrentCoolReads is low, because a reply takes memory in Redis until the node has read it.
const maxConcurrentCoolReads = 2

// cool verifies a room in the archive and removes it from Redis, unless it is used meanwhile.
func (p *Partition) cool(ctx context.Context, name string) error {
	if err := p.coolReads.Acquire(ctx); err != nil {
		return err
	}
	r, err := p.begin(name)
	if err != nil {
		p.coolReads.Release()
		return err
	}
	c, err := p.read(ctx, name)
	p.coolReads.Release()
	defer c.free()
	if err == nil {
		err = p.put(ctx, name, r, c, true)
	}
	p.end(name, r, c, true, err)
	defer p.checkRoom(name, func(r *tracked) bool { r.Stay(); p.untrackLocked(name); return true })
	if errors.Is(err, errRetryWrite) || p.recordError(ctx, "an unused room stays in Redis, because it could not be verified in the archive", name, err) != nil {
		return err
	}
	r.redis.Lock()
	defer r.redis.Unlock()
	p.mu.Lock()
	used := r.resident || r.State() != writebehind.Verified
	p.mu.Unlock()
	if used || !p.permit.valid() {
		return errBusy
	}
	k, n := p.env.Keys, p.number
	keys := append([]string{k.Due(n), k.Rooms(n), k.Live(n)}, p.config.Checkpoints.RoomKeys(n, name)...)
	for version := format.Oldest + 1; version <= format.Newest; version++ {
		keys = append(keys, k.Version(n, version))
	}
	for {
		// A call with an unknown outcome could still remove the room after the owner has loaded it. Any
		// later write of the chain rules that out.
		removed, err := p.run(ctx, schema.ArchiveCoolScript, keys, name, c.stored.ID()).Bool()
		if removed && c.stored != nil {
			p.config.Counts.Cooled.Add(1)
			p.clearGone(ctx, name)
		}
		if _, answered := errors.AsType[redis.Error](err); err == nil || answered || !flow.Sleep(ctx, flow.Retry, nil) {
			return err
		}
	}
}
