package migrate

import (
	"context"
	"errors"
	"fmt"

	"github.com/redis/go-redis/v9"

	"github.com/weftsync/weft/cluster/internal/migrate/schema1"
	"github.com/weftsync/weft/cluster/internal/redisx"
	"github.com/weftsync/weft/cluster/internal/roomkey"
	"github.com/weftsync/weft/cluster/internal/schema"
)

// Escaped reports whether room ids with braces are escaped; see [roomkey].
func Escaped(ctx context.Context, client redis.UniversalClient, prefix string) (bool, error) {
	err := client.Get(ctx, schema.Keys{Prefix: prefix}.Escaped()).Err()
	if errors.Is(err, redis.Nil) {
		return false, nil
	}
	return err == nil, err
}

// Escape is like [Escaped], but starts escaping if braces in an id would move a key to another slot.
// Rooms that were stored before Redis was sharded get their new keys first.
func Escape(ctx context.Context, client redis.UniversalClient, prefix string) (bool, error) {
	if escaped, err := Escaped(ctx, client, prefix); escaped || err != nil {
		return escaped, err
	}
	keys := schema1.Reader{Client: client, Prefix: prefix} // every layout names a room's keys alike
	err := client.Eval(ctx, "return 1", []string{keys.Key(0, "probe"), keys.Key(0, "probe{1}")}).Err()
	if !redisx.IsCrossSlot(err) {
		return false, err
	}
	err = keys.Rooms(ctx, func(rooms []schema1.Room) error {
		for _, r := range rooms {
			if !roomkey.HasBraces(r.ID) {
				continue
			}
			// The checkpoint goes last, so that an interrupted attempt finds the room again.
			for _, kind := range []string{roomkey.Document, roomkey.Sessions, roomkey.Checkpoint} {
				from, to := keys.Key(r.Partition, roomkey.Name(kind, r.ID, false)), keys.Key(r.Partition, roomkey.Name(kind, r.ID, true))
				if err := move(ctx, client, from, to); err != nil {
					return fmt.Errorf("move the room %q into its partition's slot: %w", r.ID, err)
				}
			}
		}
		return nil
	})
	if err == nil {
		err = redisx.ForceWrite(ctx, client, redisx.Write{"SET", schema.Keys{Prefix: prefix}.Escaped(), 1}).Err()
	}
	return err == nil, err
}

// move renames a key across slots. It never overwrites, because another node may have been faster.
func move(ctx context.Context, client redis.UniversalClient, from, to string) error {
	value, err := client.Dump(ctx, from).Result()
	if errors.Is(err, redis.Nil) {
		return nil
	}
	if err == nil {
		err = client.Restore(ctx, to, 0, value).Err()
	}
	if err != nil && !redis.HasErrorPrefix(err, "BUSYKEY") {
		return err
	}
	return client.Unlink(ctx, from).Err()
}
