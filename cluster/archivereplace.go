package cluster

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"

	"github.com/redis/go-redis/v9"

	"github.com/weftsync/weft/cluster/internal/archiver"
	"github.com/weftsync/weft/cluster/internal/redishealth"
	"github.com/weftsync/weft/cluster/internal/redisx"
	"github.com/weftsync/weft/cluster/internal/schema"
	"github.com/weftsync/weft/internal/storage"
	"github.com/weftsync/weft/store/archive"
)

// ArchiveID returns the id of the archive that the cluster in a Redis under a prefix ([Config.Prefix])
// uses. It is empty if [UsesArchive] is false.
func ArchiveID(ctx context.Context, o *redis.UniversalOptions, prefix string) (string, error) {
	client := redisx.NewClient(o, redisx.ClientControl, &redisx.OpenConns{})
	defer client.Close() //nolint:errcheck // it was only read
	id, err := archiver.ID(ctx, client, schema.Keys{Prefix: cmp.Or(prefix, schema.DefaultPrefix)})
	return id, redishealth.ExplainAt(ctx, o, err)
}

// ReplaceArchive makes the cluster in a Redis give up its archive for an empty one. lost must be the
// [ArchiveID], and no node may be running. The rooms that were only in the lost archive start over: they
// issue no timestamp twice, and ask returning pages for their content. The nodes that join next copy
// all other rooms and the memos to the new archive. It may be repeated after an error.
func ReplaceArchive(ctx context.Context, o *redis.UniversalOptions, prefix, lost string, with *archive.Archive) error {
	names, err := Living(ctx, o, prefix)
	if err != nil {
		return err
	}
	if len(names) > 0 {
		return fmt.Errorf("this Redis is in use by running nodes, such as %s: stop them first, and keep Redis's data", names[0])
	}
	switch id, err := ArchiveID(ctx, o, prefix); {
	case err != nil:
		return err
	case id == "" || id != lost:
		return fmt.Errorf("the cluster in this Redis does not use an archive with id %q", lost)
	case id == with.ID():
		return errors.New("the cluster already uses this archive")
	}
	client := redisx.NewClient(o, redisx.ClientControl, &redisx.OpenConns{})
	defer client.Close() //nolint:errcheck // nothing is pending
	return archiver.Replace(ctx, client, schema.Keys{Prefix: cmp.Or(prefix, schema.DefaultPrefix)}, archiver.StoreOf(storage.Describe(with), slog.Default()))
}
