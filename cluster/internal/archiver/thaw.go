package archiver

import (
	"cmp"
	"context"
	"time"

	"github.com/weftsync/weft/cluster/internal/checkpoint"
	"github.com/weftsync/weft/cluster/internal/replog"
	"github.com/weftsync/weft/internal/engine/meta"
	"github.com/weftsync/weft/internal/flow"
)

// Pin keeps a room in Redis until it is [Partition.Evicted]. The owner calls it before it reads the
// room's checkpoint.
func (p *Partition) Pin(name string) {
	if p == nil {
		return
	}
	p.mu.Lock()
	r := p.trackLocked(name)
	r.resident = true
	p.mu.Unlock()
	r.redis.Lock() // a removal that has begun ends first
	defer r.redis.Unlock()
}

// Loaded notes the position of the checkpoint from which the owner has loaded a room.
func (p *Partition) Loaded(name string, applied replog.ID) {
	p.checkRoom(name, func(r *tracked) bool {
		r.loaded = cmp.Or(r.loaded, applied.String())
		return true
	})
}

// Thaw gives a room that has no checkpoint, or is gone, a checkpoint from the archive or an empty one. before is the partition
// before the first item that waits for the room. An error that does not wrap [ErrNotFetched] is from reserve or
// from Redis.
func (p *Partition) Thaw(ctx context.Context, name string, before replog.PartitionCheckpoint, reserve func(int) error) (*checkpoint.Checkpoint, *checkpoint.Stored, error) {
	c, err := p.CheckpointOf(ctx, name, before, reserve)
	if err != nil {
		return nil, nil, err
	}
	p.mu.Lock()
	r := p.trackLocked(name)
	p.mu.Unlock()
	r.redis.Lock()
	defer r.redis.Unlock()
	if err := ctx.Err(); err != nil { // a later load may have finished
		return nil, nil, err
	}
	stored, err := p.config.Checkpoints.Save(ctx, p.owner.Fence, name, c, nil)
	p.owner.Refused(err)
	if err == nil {
		p.clearGone(ctx, name)
	}
	return c, stored, err
}

// CheckpointOf returns the checkpoint that [Partition.Thaw] would store.
func (p *Partition) CheckpointOf(ctx context.Context, name string, before replog.PartitionCheckpoint, reserve func(int) error) (*checkpoint.Checkpoint, error) {
	began := meta.Clock(time.Now())
	cold, err := p.Fetch(ctx, name, reserve)
	if err != nil {
		return nil, err
	}
	if !flow.Until(ctx, p.adopted) {
		return nil, ctx.Err()
	}
	p.mu.Lock()
	born := p.born
	p.mu.Unlock()
	first := replog.ThawNew(before)
	var position replog.ID
	if cold != nil {
		p.config.Counts.Fetched.Add(1)
		position, _ = replog.ParseID(cold.Place.Position) // zero if a single node wrote it
		archived := replog.Archived{Snapshot: cold.Snapshot, Position: position, SameLog: cold.Place.Born == born}
		gaps := cold.Snapshot.Forgotten()
		archived.Stale = len(gaps) > 0 && gaps[len(gaps)-1].Before >= began
		first = replog.ThawArchived(archived, before, p.env.Lease.RoomClock())
	}
	p.thawed(name, position)
	return &checkpoint.Checkpoint{Applied: first.Applied.String(), Snapshot: first.Snapshot, Format: p.config.Written(), EvenIfEmpty: true}, nil
}
