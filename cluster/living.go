package cluster

import (
	"cmp"
	"context"
	"slices"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/weftsync/weft/cluster/internal/gossip"
	"github.com/weftsync/weft/cluster/internal/lease"
	"github.com/weftsync/weft/cluster/internal/redishealth"
	"github.com/weftsync/weft/cluster/internal/redisx"
	"github.com/weftsync/weft/cluster/internal/schema"
	"github.com/weftsync/weft/internal/flow"
)

// Living lists the names of the live nodes in a Redis under a prefix ([Config.Prefix]), for callers
// that need exclusive access. If a node has just died, Living blocks until its lease expires. It
// returns readable errors, as [Join] does.
func Living(ctx context.Context, o *redis.UniversalOptions, prefix string) (names []string, err error) {
	client := redisx.NewClient(o, redisx.ClientControl, &redisx.OpenConns{})
	defer client.Close() //nolint:errcheck // it was only read
	key := schema.Keys{Prefix: cmp.Or(prefix, "weft:")}.Leases()
	first := map[string]float64{}
	for {
		leases, err := lease.List(ctx, client, key)
		if err != nil {
			return nil, redishealth.ExplainAt(ctx, o, err)
		}
		names = nil
		unsure := false
		for id, until := range leases {
			if _, seen := first[id]; !seen {
				first[id] = until
			}
			names = append(names, gossip.NameOf(id))
			unsure = unsure || first[id] == until // not renewed yet
		}
		if !unsure {
			slices.Sort(names)
			return names, nil
		}
		if !flow.Sleep(ctx, livingInterval, nil) {
			return nil, ctx.Err()
		}
	}
}

// livingInterval is how often Living polls for lease renewals.
const livingInterval = 50 * time.Millisecond
