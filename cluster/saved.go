package cluster

import (
	"cmp"
	"context"

	"github.com/redis/go-redis/v9"

	"github.com/weftsync/weft/cluster/internal/archiver"
	"github.com/weftsync/weft/cluster/internal/checkpoint"
	"github.com/weftsync/weft/cluster/internal/migrate"
	"github.com/weftsync/weft/cluster/internal/redishealth"
	"github.com/weftsync/weft/cluster/internal/replog"
	"github.com/weftsync/weft/cluster/internal/schema"
	"github.com/weftsync/weft/internal/text/setting"
	"github.com/weftsync/weft/room"
)

// Saved reads a room from a Redis that no node is using, or returns nil if the room does not exist.
// The last node to leave saves all rooms; while nodes are running, the result may be a few seconds
// old. prefix is [Config.Prefix]. The error is a Redis error, [room.ErrBadSnapshot], or [ErrUnfit]
// if Redis has yet to be migrated, or lacks a room that may be in the cluster's archive.
func Saved(ctx context.Context, client redis.UniversalClient, prefix, roomID string) (*room.Snapshot, error) {
	prefix = cmp.Or(prefix, schema.DefaultPrefix)
	if state, err := migrate.Inspect(ctx, client, prefix); err != nil || state != migrate.Current {
		return nil, cmp.Or(err, redishealth.Unfit("this Redis has the layout of release 0.1: start a node, which migrates it"))
	}
	escaped, err := migrate.Escaped(ctx, client, prefix)
	if err != nil {
		return nil, err
	}
	store := checkpoint.New(checkpoint.Config{Client: client, Prefix: prefix, Escaped: escaped})
	c, _, err := store.Load(ctx, replog.PartitionOf(roomID), roomID)
	if err != nil {
		return nil, err
	}
	if c != nil {
		return c.Snapshot, nil
	}
	archiveID, err := archiver.ID(ctx, client, schema.Keys{Prefix: prefix})
	if archiveID != "" {
		err = redishealth.Unfit("room %q is not in Redis, but it may be in this cluster's archive: set %s", roomID, setting.ArchiveURL)
	}
	return nil, err
}
