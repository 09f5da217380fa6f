package checkpoint

import (
	"context"
	"errors"
	"iter"
	"sync/atomic"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/weftsync/weft/cluster/internal/format"
	"github.com/weftsync/weft/cluster/internal/redisx"
	"github.com/weftsync/weft/cluster/internal/roomkey"
	"github.com/weftsync/weft/internal/flow"
	"github.com/weftsync/weft/room"
)

// IsCorrupt reports whether an error of [Store.Load] proves that the checkpoint is damaged. A checkpoint in a format that
// this build does not know may be intact.
func IsCorrupt(err error) bool {
	return errors.Is(err, room.ErrBadSnapshot) && !errors.As(err, new(*format.UnknownError))
}

// Damaged is a cluster's list of the rooms whose checkpoints are corrupt. An owner adds a room when it cannot load it, so
// that every node can say why the room is closed. The list only informs: it decides nothing about a room's content.
//
// An owner leaves a corrupt checkpoint in place, unless a restore or an erasure has just called
// [Damaged.AllowReplacement]. Damaged is safe for concurrent use.
type Damaged struct {
	store       *Store
	partitionOf func(room string) int
	last        atomic.Pointer[DamagedRooms]
}

// DamagedRooms is the list at one moment.
type DamagedRooms struct {
	Count int
	First []string // the ids of at most maxListed rooms, in order
}

const (
	maxListed       = 100
	refreshInterval = 2 * time.Second
	// replacementTTL is how long a room may be replaced after that was allowed. The request that needs it follows at once.
	replacementTTL = 30 * time.Second
)

// NewDamaged returns the list for a store's rooms. Call [Damaged.Run] to keep it current.
func NewDamaged(store *Store, partitionOf func(room string) int) *Damaged {
	d := &Damaged{store: store, partitionOf: partitionOf}
	d.last.Store(new(DamagedRooms))
	return d
}

// Run reads the list regularly until ctx ends.
func (d *Damaged) Run(ctx context.Context) {
	d.refresh(ctx)
	for flow.Every(ctx, refreshInterval, nil) {
		d.refresh(ctx)
	}
}

// Rooms returns the list as this node last read it.
func (d *Damaged) Rooms() DamagedRooms { return *d.last.Load() }

// refresh reads the list, and removes the rooms whose keys are gone. If Redis fails, the last list stays.
func (d *Damaged) refresh(ctx context.Context) {
	client, key := d.store.client, d.store.keys.Damaged()
	count, err := client.ZCard(ctx, key).Result()
	var listed []string
	if err == nil && count > 0 {
		listed, err = client.ZRange(ctx, key, 0, maxListed-1).Result()
	}
	if err != nil {
		return
	}
	now := &DamagedRooms{Count: int(count)}
	for _, id := range listed {
		if d.isGone(ctx, id) && client.ZRem(ctx, key, id).Err() == nil {
			now.Count--
		} else {
			now.First = append(now.First, id)
		}
	}
	d.last.Store(now)
}

func (d *Damaged) isGone(ctx context.Context, id string) bool {
	s, partition := d.store, d.partitionOf(id)
	found, err := s.client.Exists(ctx, s.roomKey(partition, roomkey.Checkpoint, id), s.roomKey(partition, roomkey.Document, id)).Result()
	return err == nil && found == 0
}

// Add adds a room. If that fails, the room's next load adds it.
func (d *Damaged) Add(ctx context.Context, id string) {
	added, _ := redisx.ForceWrite(ctx, d.store.client, redisx.Write{"ZADD", d.store.keys.Damaged(), 0, id}).Int()
	if added > 0 {
		d.refresh(ctx)
	}
}

// Remove removes a room that has been loaded. It costs nothing while the list is empty.
func (d *Damaged) Remove(ctx context.Context, id string) {
	if d.Rooms().Count > 0 && d.store.client.ZRem(ctx, d.store.keys.Damaged(), id).Val() > 0 {
		d.refresh(ctx)
	}
}

// Has asks Redis whether a room is in the list. It reports false if Redis fails.
func (d *Damaged) Has(ctx context.Context, id string) bool {
	if d.store.client.ZScore(ctx, d.store.keys.Damaged(), id).Err() != nil {
		return false
	}
	if d.Rooms().Count == 0 {
		d.refresh(ctx)
	}
	return true
}

// Among returns those of the given rooms that are in the list, with one call to Redis. It costs nothing while the list is
// empty, and returns none if Redis fails.
func (d *Damaged) Among(ctx context.Context, ids []string) map[string]bool {
	if d.Rooms().Count == 0 || len(ids) == 0 {
		return nil
	}
	command := []any{"ZMSCORE", d.store.keys.Damaged()} // the client's ZMScore cannot tell a score of 0 from none
	for _, id := range ids {
		command = append(command, id)
	}
	scores, err := d.store.client.Do(ctx, command...).Slice()
	if err != nil || len(scores) != len(ids) {
		return nil
	}
	listed := map[string]bool{}
	for at, score := range scores {
		if score != nil {
			listed[ids[at]] = true
		}
	}
	return listed
}

// All yields the rooms of the list in order. It costs nothing while the list is empty, and ends early if Redis fails.
func (d *Damaged) All(ctx context.Context) iter.Seq[string] {
	return func(yield func(string) bool) {
		listing := &redis.ZRangeBy{Min: "-", Max: "+", Count: maxListed}
		for d.Rooms().Count > 0 {
			ids := d.store.client.ZRangeByLex(ctx, d.store.keys.Damaged(), listing).Val()
			for _, id := range ids {
				if !yield(id) {
					return
				}
			}
			if len(ids) < maxListed {
				return
			}
			listing.Min = "(" + ids[len(ids)-1]
		}
	}
}

// AllowReplacement lets a room's owner replace the checkpoint at its next load, if it is corrupt then.
func (d *Damaged) AllowReplacement(ctx context.Context, id string) error {
	return redisx.ForceWrite(ctx, d.store.client, redisx.Write{"SET", d.store.keys.Replace(id), "", "PX", replacementTTL.Milliseconds()}).Err()
}

// MayReplace reports whether [Damaged.AllowReplacement] has just been called for a room.
func (d *Damaged) MayReplace(ctx context.Context, id string) (bool, error) {
	err := d.store.client.Get(ctx, d.store.keys.Replace(id)).Err()
	if errors.Is(err, redis.Nil) {
		return false, nil
	}
	return err == nil, err
}

// Replaced ends the permission to replace a room, so that it does not cover later damage.
func (d *Damaged) Replaced(ctx context.Context, id string) {
	d.store.client.Del(ctx, d.store.keys.Replace(id)) // otherwise it expires
}
