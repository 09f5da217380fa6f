package checkpoint

import (
	"context"
	"math/rand/v2"

	"github.com/redis/go-redis/v9"

	"github.com/weftsync/weft/cluster/internal/roomkey"
)

// sampleRooms is how many rooms of each partition [Store.IdleBytes] reads.
const sampleRooms = 16

// memoryOf estimates what a checkpoint of a given size takes in Redis, with its keys and the allocator's rounding.
func memoryOf(size int) int64 { return int64(size + size/4 + 1<<10) }

// IdleBytes estimates the memory that the rooms without sessions take in some partitions. It reads one random slab of each
// partition's rooms, so its cost does not grow with their number.
func (r *Store) IdleBytes(ctx context.Context, partitions []int) (bytes int64, err error) {
	pipe := r.client.Pipeline()
	counts := map[int]*redis.IntCmd{}
	for _, n := range partitions {
		counts[n] = pipe.ZCard(ctx, r.keys.Rooms(n))
	}
	if _, err := pipe.Exec(ctx); err != nil {
		return 0, err
	}

	slabs, samples := map[int]int64{}, map[int]*redis.StringSliceCmd{}
	for n, count := range counts {
		if slabs[n] = (count.Val() + sampleRooms - 1) / sampleRooms; slabs[n] > 0 {
			first := rand.N(slabs[n]) * sampleRooms
			samples[n] = pipe.ZRange(ctx, r.keys.Rooms(n), first, first+sampleRooms-1)
		}
	}
	if _, err := pipe.Exec(ctx); err != nil {
		return 0, err
	}

	weights := map[*redis.SliceCmd]int64{}
	for n, sample := range samples {
		for _, id := range sample.Val() {
			weights[pipe.HMGet(ctx, r.roomKey(n, roomkey.Checkpoint, id), "size", "info")] = slabs[n]
		}
	}
	if _, err := pipe.Exec(ctx); err != nil {
		return 0, err
	}
	for room, weight := range weights {
		size, _ := room.Val()[0].(string)
		summary, _ := room.Val()[1].(string)
		if info, _ := decodeInfo(summary); info.Sessions == 0 { // a deleted room has no summary
			bytes += weight * memoryOf(storedSize(size))
		}
	}
	return bytes, nil
}
