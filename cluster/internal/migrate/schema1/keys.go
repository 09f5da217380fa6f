package schema1

import (
	"context"
	"strconv"
	"strings"
	"sync"

	"github.com/redis/go-redis/v9"

	"github.com/weftsync/weft/cluster/internal/roomkey"
)

// Reader reads the keys under one prefix. It is safe for concurrent use.
type Reader struct {
	Client redis.UniversalClient
	Prefix string
	// Escaped says that room ids with braces have been escaped in keys; see [roomkey].
	Escaped bool
}

// Key returns the partition's key with the given name.
func (r Reader) Key(partition int, name string) string {
	return r.Prefix + "{p" + strconv.Itoa(partition) + "}:" + name
}

// RoomKey returns one of a room's keys.
func (r Reader) RoomKey(partition int, kind, id string) string {
	return r.Key(partition, roomkey.Name(kind, id, r.Escaped))
}

// Room says where a checkpoint is.
type Room struct {
	Partition int
	ID        string
}

// Rooms calls each with the rooms that have a checkpoint, some at a time and in no order. A room
// may come twice. It walks through all keys of Redis, and stops at the first error.
func (r Reader) Rooms(ctx context.Context, each func([]Room) error) error {
	return r.scan(ctx, "{p", "*}:[rR]:*", "hash", func(names []string) error {
		var rooms []Room
		for _, name := range names {
			number, rest, _ := strings.Cut(name, "}:")
			id, isCheckpoint := roomkey.ID(roomkey.Checkpoint, rest) // the pattern may match within an id
			if n, err := strconv.Atoi(number); err == nil && isCheckpoint {
				rooms = append(rooms, Room{n, id})
			}
		}
		return each(rooms)
	})
}

// Leases returns the nodes that hold a lease, by incarnation. It walks through all keys of Redis.
func (r Reader) Leases(ctx context.Context) (nodes []string, err error) {
	err = r.scan(ctx, "n:{", "*}:lease", "string", func(names []string) error {
		for _, name := range names {
			nodes = append(nodes, strings.TrimSuffix(name, "}:lease"))
		}
		return nil
	})
	return nodes, err
}

// Renewals returns a text that changes whenever a node renews its lease, or "" if it has none.
func (r Reader) Renewals(ctx context.Context, node string) (string, error) {
	values, err := r.Client.MGet(ctx, r.Prefix+"n:{"+node+"}:lease").Result()
	if err != nil {
		return "", err
	}
	count, _ := values[0].(string)
	return count, nil
}

// scanCount is about how many keys Redis looks at in one call.
const scanCount = 1000

var literal = strings.NewReplacer(`\`, `\\`, `*`, `\*`, `?`, `\?`, `[`, `\[`, `]`, `\]`)

// scan finds the keys of a type that consist of the prefix, start and a match of pattern, on every
// master. It passes the matches to each, one call at a time.
func (r Reader) scan(ctx context.Context, start, pattern, kind string, each func(matches []string) error) error {
	start = r.Prefix + start
	var mu sync.Mutex
	walk := func(ctx context.Context, server redis.Cmdable) error {
		mu.Lock()
		defer mu.Unlock()
		for cursor := uint64(0); ; {
			keys, next, err := server.ScanType(ctx, cursor, literal.Replace(start)+pattern, scanCount, kind).Result()
			if err != nil {
				return err
			}
			for i := range keys {
				keys[i] = strings.TrimPrefix(keys[i], start)
			}
			if err := each(keys); err != nil || next == 0 {
				return err
			}
			cursor = next
		}
	}
	if cluster, ok := r.Client.(*redis.ClusterClient); ok {
		return cluster.ForEachMaster(ctx, func(ctx context.Context, master *redis.Client) error { return walk(ctx, master) })
	}
	return walk(ctx, r.Client)
}
