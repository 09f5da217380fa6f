package hookqueue

import (
	"context"

	"github.com/redis/go-redis/v9"
)

// Bytes returns the memory that the queues of some partitions take, with their parked events. What Redis does not
// reveal counts as nothing.
func Bytes(ctx context.Context, client redis.UniversalClient, prefix string, partitions []int) (bytes int64) {
	pipe := client.Pipeline()
	endpoints := map[*Queue]*redis.MapStringStringCmd{}
	for _, n := range partitions {
		q := New(client, prefix, n)
		endpoints[q] = pipe.HGetAll(ctx, q.key("done"))
	}
	_, _ = pipe.Exec(ctx) // each command has its own error

	var sizes []*redis.IntCmd
	for q, served := range endpoints {
		if len(served.Val()) > 0 {
			sizes = append(sizes, pipe.MemoryUsage(ctx, q.key()))
		}
		for endpoint := range served.Val() {
			sizes = append(sizes, pipe.MemoryUsage(ctx, q.key("parked", endpoint)))
		}
	}
	_, _ = pipe.Exec(ctx) // a missing key is an error too
	for _, size := range sizes {
		bytes += size.Val()
	}
	return bytes
}
