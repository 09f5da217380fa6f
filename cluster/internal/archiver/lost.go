package archiver

import (
	"context"
	"fmt"

	"github.com/redis/go-redis/v9"

	"github.com/weftsync/weft/cluster/internal/redishealth"
	"github.com/weftsync/weft/cluster/internal/redisx"
	"github.com/weftsync/weft/cluster/internal/replog"
	"github.com/weftsync/weft/cluster/internal/schema"
	"github.com/weftsync/weft/internal/driver"
	"github.com/weftsync/weft/room"
)

// unreadable stands in for an archive that cannot be read. Rooms without a checkpoint stay closed, and what
// is due stays due, so the archive may still come back.
type unreadable struct {
	*appStorage
	driver.UnreadableArchive
}

func (a unreadable) ID() string                                                 { return a.ArchiveID }
func (a unreadable) IDs(context.Context, room.ListOptions) ([]string, error)    { return nil, a.Why }
func (a unreadable) Memos(context.Context) (map[string]string, error)           { return nil, a.Why }
func (a unreadable) UpdateMemos(context.Context, func(map[string]string)) error { return a.Why }

// Used reports whether any node has owned a partition in this Redis.
func Used(ctx context.Context, client redis.Cmdable, k schema.Keys) (bool, error) {
	partitions, err := used(ctx, client, k)
	return len(partitions) > 0, err
}

func used(ctx context.Context, client redis.Cmdable, k schema.Keys) (partitions []int, err error) {
	pipe := client.Pipeline()
	cmds := make([]*redis.IntCmd, replog.Partitions)
	for n := range cmds {
		cmds[n] = pipe.Exists(ctx, k.Base(n))
	}
	_, err = pipe.Exec(ctx)
	for n, cmd := range cmds {
		if cmd.Val() > 0 {
			partitions = append(partitions, n)
		}
	}
	return partitions, err
}

// Void tells the next owner of each partition that any room may have had changes of which Redis has no record.
// Rooms then take their timestamps from the clock, and ask returning pages for their content; see [replog.Void].
// claim.lua does the same for a partition that does not exist yet. No node may be running.
func Void(ctx context.Context, client redis.Cmdable, k schema.Keys) error {
	partitions, err := used(ctx, client, k)
	if err != nil {
		return err
	}
	pipe := client.Pipeline()
	for _, n := range partitions {
		redisx.ForceWrite(ctx, pipe, redisx.Write{"HSET", k.Base(n), "restoring", replog.ID{}.String()})
	}
	_, err = pipe.Exec(ctx)
	return err
}

// Replace makes the cluster in a Redis give up its archive for s, which must be empty. The next owners
// copy all rooms there, because the id has changed (adopt.lua). No node may be running. After an error
// the cluster still has the lost archive, and Replace may be repeated.
func Replace(ctx context.Context, client redis.Cmdable, k schema.Keys, s Store) error {
	if has, err := hasRooms(ctx, s); err != nil {
		return fmt.Errorf("the new archive cannot be read: %w", err)
	} else if has {
		return redishealth.Unfit("the new archive already has rooms, and it is no copy of this cluster's: choose an empty location")
	}
	if err := Void(ctx, client, k); err != nil {
		return err
	}
	// All the other fields are about the lost archive too.
	return redisx.ForceWrite(ctx, client, redisx.Write{"DEL", k.Archive()}, redisx.Write{"HSET", k.Archive(), fieldID, s.ID()}).Err()
}
