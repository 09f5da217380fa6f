package redishealth

import (
	"context"
	"errors"

	"github.com/redis/go-redis/v9"

	"github.com/weftsync/weft/cluster/internal/schema"
	"github.com/weftsync/weft/internal/text/setting"
)

// Identify verifies that the rooms in Redis belong to this node's cluster. The first node that has
// an id stores it. The scripts that read the other parameters in the same hash ignore it.
func Identify(ctx context.Context, client redis.UniversalClient, prefix, id string, spelling setting.Spelling) error {
	key := schema.Keys{Prefix: prefix}.Cfg()
	theirs, err := client.HGet(ctx, key, clusterField).Result()
	if errors.Is(err, redis.Nil) && id != "" { // read first, because a full Redis refuses writes
		if err := client.HSetNX(ctx, key, clusterField, id).Err(); err != nil {
			return err
		}
		theirs, err = client.HGet(ctx, key, clusterField).Result()
	}
	switch {
	case errors.Is(err, redis.Nil): // no node has an id
		return nil
	case err != nil:
		return err
	case theirs == id:
		return nil
	case id == "":
		return Unfit("the rooms under the prefix %q in Redis belong to the cluster %q, and this node has no cluster id: "+
			"set %s to that id if the node belongs there, or else set %s to another prefix", prefix, theirs, spelling.Of(setting.ClusterID), spelling.Of(setting.RedisPrefix))
	}
	return Unfit("the rooms under the prefix %q in Redis belong to the cluster %q, and this node to %q: set %s to another prefix; "+
		"if the cluster has a new name, stop all its nodes and remove the old one by HDEL %s %s", prefix, theirs, id, spelling.Of(setting.RedisPrefix), key, clusterField)
}

// clusterField is the hash field that holds the cluster id.
const clusterField = "cluster"
