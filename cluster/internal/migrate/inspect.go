package migrate

import (
	"context"
	"slices"
	"strconv"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/weftsync/weft/cluster/internal/migrate/schema1"
	"github.com/weftsync/weft/cluster/internal/replog"
	"github.com/weftsync/weft/cluster/internal/ring"
	"github.com/weftsync/weft/cluster/internal/schema"
	"github.com/weftsync/weft/internal/flow"
)

// State says how far a Redis is from the current layout.
type State int

// The states.
const (
	Current State = iota // or empty
	Old
	Begun // no release can serve it until the migration has ended
)

// Inspect returns the state of the keys under a prefix.
func Inspect(ctx context.Context, client redis.UniversalClient, prefix string) (State, error) {
	k := schema.Keys{Prefix: prefix}
	cfg, err := client.HGetAll(ctx, k.Cfg()).Result()
	switch {
	case err != nil || cfg[ring.VersionParameter] != "":
		return Current, err
	case cfg["schema"] == mark:
		return Begun, nil
	case cfg["schema"] == "1":
		return Old, nil
	case len(cfg) > 0:
		return Current, nil // the check of the parameters says what is wrong
	}
	// Without a cluster, store.Redis wrote no cfg. Only current owners write link.
	pipe := client.Pipeline()
	owns := make([]*redis.MapStringStringCmd, replog.Partitions)
	for n := range owns {
		owns[n] = pipe.HGetAll(ctx, k.Own(n))
	}
	if _, err := pipe.Exec(ctx); err != nil {
		return Current, err
	}
	for _, cmd := range owns {
		if own := cmd.Val(); own["epoch"] != "" && own["link"] == "" || own["migration"] != "" {
			return Old, nil
		}
	}
	return Current, nil
}

// leasePollInterval is how often OldNodes polls a lease.
const leasePollInterval = 50 * time.Millisecond

// OldNodes returns the incarnations of the running nodes of release 0.1. If one has just died,
// it blocks until that node's lease has expired.
func OldNodes(ctx context.Context, client redis.UniversalClient, prefix string) (running []string, err error) {
	old := schema1.Reader{Client: client, Prefix: prefix}
	nodes, err := old.Leases(ctx)
	if err != nil {
		return nil, err
	}
	slices.Sort(nodes)
	for _, node := range slices.Compact(nodes) {
		first, err := old.Renewals(ctx, node)
		now := first
		for err == nil && now != "" && now == first {
			if !flow.Sleep(ctx, leasePollInterval, nil) {
				return nil, ctx.Err()
			}
			now, err = old.Renewals(ctx, node)
		}
		if err != nil {
			return nil, err
		}
		if now != "" {
			running = append(running, node)
		}
	}
	return running, nil
}

// UnreadableRooms describes the rooms that a migration could not read.
type UnreadableRooms struct {
	Rooms      int
	Example    string // the id of one
	partitions []int
}

// Unreadable returns what a finished migration has left in the old layout.
func Unreadable(ctx context.Context, client redis.UniversalClient, prefix string) (left UnreadableRooms, err error) {
	members, err := client.SMembers(ctx, schema.Keys{Prefix: prefix}.Unmigrated()).Result()
	if err != nil {
		return left, err
	}
	for _, member := range members {
		n, _ := strconv.Atoi(member)
		key := schema.Keys{Prefix: prefix}.Partition(n, schema.Unreadable)
		pipe := client.Pipeline()
		count, first := pipe.ZCard(ctx, key), pipe.ZRange(ctx, key, 0, 0)
		if _, err := pipe.Exec(ctx); err != nil {
			return left, err
		}
		if len(first.Val()) > 0 {
			left.Rooms, left.Example = left.Rooms+int(count.Val()), first.Val()[0]
			left.partitions = append(left.partitions, n)
		}
	}
	return left, nil
}

// IsEmpty reports whether no release has used a prefix.
func IsEmpty(ctx context.Context, client redis.UniversalClient, prefix string) (bool, error) {
	found, err := client.Exists(ctx, schema.Keys{Prefix: prefix}.Cfg()).Result()
	if err != nil || found > 0 {
		return false, err
	}
	state, err := Inspect(ctx, client, prefix)
	return err == nil && state == Current, err
}
