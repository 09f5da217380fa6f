package cluster

import (
	"context"
	"strconv"

	"github.com/redis/go-redis/v9"

	"github.com/weftsync/weft/cluster/internal/hookqueue"
	"github.com/weftsync/weft/cluster/internal/redishealth"
	"github.com/weftsync/weft/cluster/internal/replog"
)

// measureUsage estimates what the partitions on a Redis server hold, whichever nodes own them.
func (i *incarnation) measureUsage(ctx context.Context, server *redishealth.Server) (redishealth.Usage, error) {
	var partitions []int
	for n := range replog.Partitions {
		if i.Headroom.Of(ctx, n) == server {
			partitions = append(partitions, n)
		}
	}
	usage := redishealth.Usage{Webhooks: hookqueue.Bytes(ctx, i.Storing, i.Keys.Prefix, partitions)}
	if i.nothingGoesCold() {
		return usage, nil
	}
	logs, err := i.logBytes(ctx, partitions) // first, since data moves from the logs to the checkpoints
	if err != nil {
		return usage, err
	}
	rooms, err := i.store.IdleBytes(ctx, partitions)
	usage.Reclaimable = logs + rooms
	return usage, err
}

// logBytes returns the size of some partitions' logs.
func (i *incarnation) logBytes(ctx context.Context, partitions []int) (bytes int64, err error) {
	pipe := i.Storing.Pipeline()
	var sizes []*redis.SliceCmd
	for _, n := range partitions {
		sizes = append(sizes, pipe.HMGet(ctx, i.Keys.Meta(n), "size"))
	}
	if _, err := pipe.Exec(ctx); err != nil {
		return 0, err
	}
	for _, size := range sizes {
		text, _ := size.Val()[0].(string)
		n, _ := strconv.ParseInt(text, 10, 64) // 0 if nobody has claimed the partition
		bytes += n
	}
	return bytes, nil
}

// nothingGoesCold reports whether all rooms stay in Redis.
func (i *incarnation) nothingGoesCold() bool { return i.archiver == nil || i.archiver.Warmed() }

// canCool reports whether idle rooms can leave Redis at the moment.
func (i *incarnation) canCool() bool { return !i.nothingGoesCold() && i.archiver.Failure() == nil }
