package redishealth

import (
	"context"
	"errors"

	"github.com/redis/go-redis/v9"

	"github.com/weftsync/weft/cluster/internal/redisx"
	"github.com/weftsync/weft/internal/text/setting"
)

// RefuseVolatile returns an error that wraps ErrUnfit if a master says that it has neither an append-only file nor a replica.
// What a server does not reveal counts in its favor.
func RefuseVolatile(ctx context.Context, client redis.UniversalClient, spelling setting.Spelling) error {
	check := func(ctx context.Context, master *redis.Client) error {
		text, err := master.Info(ctx).Result()
		if isUnanswered(err) {
			return err
		}
		if !isVolatile(redisx.ParseInfo(text), ConfigOf(ctx, master)) {
			return nil
		}
		return Unfit("redis at %s has appendonly no and no replica, so a power cut would lose the rooms: "+
			"add `appendonly yes` to its configuration, or set %s to accept that", master.Options().Addr, spelling.Of(setting.RedisVolatile))
	}
	switch c := redisx.Unwrap(client).(type) {
	case *redis.ClusterClient:
		return c.ForEachMaster(ctx, check)
	case *redis.Client:
		return check(ctx, c)
	}
	return nil
}

func isVolatile(info map[string]string, config Config) bool {
	if info["aof_enabled"] != "0" || info["connected_slaves"] != "0" {
		return false
	}
	_, err := config("appendonly")
	return !errors.Is(err, ErrNoSetting) // a service that hides the setting persists data in its own way
}
