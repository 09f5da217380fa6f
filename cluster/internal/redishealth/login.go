package redishealth

import (
	"context"
	"errors"

	"github.com/redis/go-redis/v9"

	"github.com/weftsync/weft/cluster/internal/redisx"
)

// CheckLogin verifies, on new connections, that Redis takes the user and password in o, and that the user may run a node's
// commands. Unlike [Check] it passes while Redis is full, or some of its servers are away.
func CheckLogin(ctx context.Context, o *redis.UniversalOptions, prefix string) error {
	client := redisx.NewClient(o, redisx.ClientWrite, &redisx.OpenConns{})
	defer func() { _ = client.Close() }() // nothing is pending
	if err := checkPermissions(ctx, client, prefix); err != nil && !redisx.IsFull(err) {
		return ExplainAt(ctx, o, err)
	}
	cluster, ok := client.(*redis.ClusterClient)
	if !ok {
		return nil
	}
	// Each server of a Redis Cluster has its own users, and any replica may become a master.
	return cluster.ForEachShard(ctx, func(ctx context.Context, server *redis.Client) error {
		if err := Explain(server.Ping(ctx).Err(), server.Options().Addr, o.Password); errors.Is(err, ErrUnfit) {
			return err
		}
		return nil
	})
}
