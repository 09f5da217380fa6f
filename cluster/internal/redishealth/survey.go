package redishealth

import (
	"context"
	"strconv"

	"github.com/redis/go-redis/v9"

	"github.com/weftsync/weft/cluster/internal/redisx"
)

// Traits are the properties of a usable Redis that a node adapts to.
type Traits struct {
	Sharded    bool // see [redisx.IsSharded]
	MaxClients int  // 0 if Redis does not reveal it
}

// Survey finds the traits of a Redis. It writes nothing.
func Survey(ctx context.Context, client redis.UniversalClient, prefix string) (t Traits, err error) {
	t.MaxClients, _ = strconv.Atoi(redisx.ParseInfo(client.Info(ctx, "clients").Val())["maxclients"])
	t.Sharded, err = redisx.IsSharded(ctx, client, prefix)
	return t, err
}
