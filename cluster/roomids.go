package cluster

import (
	"context"
	"slices"

	"github.com/redis/go-redis/v9"

	"github.com/weftsync/weft/cluster/internal/replog"
	"github.com/weftsync/weft/internal/driver"
	"github.com/weftsync/weft/room"
)

// ExportIDs implements [room.Host].
func (n *Node) ExportIDs(ctx context.Context, o room.ListOptions) (ids []string, more bool, err error) {
	limit := driver.ListLimit(o.Limit)
	ids, err = n.roomIDs(ctx, room.ListOptions{Prefix: o.Prefix, After: o.After, Limit: limit + 1})
	return ids[:min(len(ids), limit)], len(ids) > limit, err
}

// ExportIDsInRedis is [Node.ExportIDs] without the rooms that are only in [Config.Storage]. It works
// while that is unreachable or lost.
func (n *Node) ExportIDsInRedis(ctx context.Context, o room.ListOptions) (ids []string, more bool, err error) {
	limit := driver.ListLimit(o.Limit)
	ids, err = newRoomIDs(n.current.Load(), o.Prefix, o.After, limit+1).next(ctx, limit+1)
	return ids[:min(len(ids), limit)], len(ids) > limit, err
}

// roomIDs returns the first o.Limit ids in Redis or in the archive. A room is in the archive before it
// leaves Redis, so Redis is read first.
func (n *Node) roomIDs(ctx context.Context, o room.ListOptions) ([]string, error) {
	ids, err := newRoomIDs(n.current.Load(), o.Prefix, o.After, o.Limit).next(ctx, o.Limit)
	if err != nil || n.config.archive == nil {
		return ids, err
	}
	ctx, cancel := context.WithTimeout(ctx, listTimeout)
	defer cancel()
	archived, err := n.config.archive.IDs(ctx, o)
	if err != nil {
		return nil, archiveUnreadError(err)
	}
	ids = append(ids, archived...)
	slices.Sort(ids)
	ids = slices.Compact(ids)
	return ids[:min(len(ids), o.Limit)], nil
}

// roomIDs yields, in order, the ids of all rooms ever joined, created or banned from. Each partition has its own
// sorted set of ids, which is read a few ids at a time.
type roomIDs struct {
	inc       *incarnation
	prefix    string
	batchSize int64
	from      [replog.Partitions]string // start of the range, in ZRANGEBYLEX notation
	heads     [replog.Partitions][]string
	done      [replog.Partitions]bool
}

func newRoomIDs(i *incarnation, prefix, after string, limit int) *roomIDs {
	r := &roomIDs{inc: i, prefix: prefix, batchSize: int64(4 + 2*limit/replog.Partitions)}
	from := "[" + prefix
	if after >= prefix {
		from = "(" + after
	}
	for n := range r.from {
		r.from[n] = from
	}
	return r
}

// next returns the next n ids, or fewer if there are no more.
func (r *roomIDs) next(ctx context.Context, n int) (ids []string, err error) {
	for len(ids) < n {
		if err := r.refill(ctx); err != nil {
			return nil, err
		}
		first := -1
		for p, head := range r.heads {
			if len(head) > 0 && (first < 0 || head[0] < r.heads[first][0]) {
				first = p
			}
		}
		if first < 0 {
			break
		}
		ids = append(ids, r.heads[first][0])
		r.heads[first] = r.heads[first][1:]
	}
	return ids, nil
}

// refill reads more ids for each unfinished partition whose buffer is empty.
func (r *roomIDs) refill(ctx context.Context) error {
	pipe := r.inc.Storing.Pipeline()
	cmds := map[int]*redis.StringSliceCmd{}
	for n := range r.heads {
		if len(r.heads[n]) == 0 && !r.done[n] {
			cmds[n] = pipe.ZRangeByLex(ctx, r.inc.Keys.Rooms(n), &redis.ZRangeBy{Min: r.from[n], Max: lexEnd(r.prefix), Count: r.batchSize})
		}
	}
	if len(cmds) == 0 {
		return nil
	}
	if _, err := pipe.Exec(ctx); err != nil {
		return err
	}
	for n, cmd := range cmds {
		r.heads[n] = cmd.Val()
		if len(r.heads[n]) < int(r.batchSize) {
			r.done[n] = true
		}
		if last := len(r.heads[n]) - 1; last >= 0 {
			r.from[n] = "(" + r.heads[n][last]
		}
	}
	r.batchSize *= 2 // saves round trips when a few partitions hold many ids
	return nil
}

// lexEnd returns the end of the range of strings that start with prefix.
func lexEnd(prefix string) string {
	b := []byte(prefix)
	for len(b) > 0 && b[len(b)-1] == 0xff {
		b = b[:len(b)-1]
	}
	if len(b) == 0 {
		return "+"
	}
	b[len(b)-1]++
	return "(" + string(b)
}
