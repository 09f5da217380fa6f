package redisx

import (
	"cmp"
	"context"
	"errors"
	"strings"

	"github.com/redis/go-redis/v9"

	"github.com/weftsync/weft/cluster/internal/schema"
)

// IsCrossSlot reports whether a command was refused because its keys are in different slots.
// Proxies word this in several ways.
func IsCrossSlot(err error) bool {
	if reply := redis.Error(nil); !errors.As(err, &reply) {
		return false
	}
	text := strings.ToLower(err.Error())
	return strings.Contains(text, "crossslot") || strings.Contains(text, "same slot")
}

// IsSharded finds out whether the keys of a command must be in one slot: in a Redis Cluster, and
// behind a proxy that makes several shards look like one server. It writes nothing.
func IsSharded(ctx context.Context, client redis.UniversalClient, prefix string) (bool, error) {
	if _, ok := client.(*redis.ClusterClient); ok {
		return true, nil
	}
	one, other := schema.Keys{Prefix: prefix}.Probe(0), schema.Keys{Prefix: prefix}.Probe(1)
	if _, hasSlots := client.Do(ctx, "cluster", "keyslot", one).Val().(int64); hasSlots {
		return true, nil
	}
	err := client.Do(ctx, "xread", "streams", one, other, "0", "0").Err()
	if err == nil || errors.Is(err, redis.Nil) || IsCrossSlot(err) {
		return IsCrossSlot(err), nil
	}
	return false, err
}

// Sharded reports whether a command may only use the keys of one slot; see [IsSharded].
func (c *Clients) Sharded() bool { return c.open != nil && c.open.sharded.Load() }

// SetSharded records that Redis is sharded. A rented one can become so while nodes run.
func (c *Clients) SetSharded() { c.open.sharded.Store(true) }

// Poll is [Xread] without waiting, for streams in any slots. If Redis is sharded, it sends one
// command per stream in a pipeline, and returns what it could read along with the first error.
func (c *Clients) Poll(ctx context.Context, count int, streams, ids []string) (found []redis.XStream, err error) {
	if !c.Sharded() {
		return Xread(ctx, c.Reading, count, 0, streams, ids...)
	}
	pipe := c.Reading.Pipeline()
	cmds := make([]*redis.XStreamSliceCmd, len(streams))
	for n := range streams {
		cmds[n] = xread(ctx, count, 0, streams[n:n+1], ids[n:n+1])
		_ = pipe.Process(ctx, cmds[n]) // only queues it
	}
	_, _ = pipe.Exec(ctx) // each command has its own error
	for _, cmd := range cmds {
		if cmd.Err() == nil {
			found = append(found, cmd.Val()...)
		} else if !errors.Is(cmd.Err(), redis.Nil) {
			err = cmp.Or(err, cmd.Err())
		}
	}
	return found, err
}
