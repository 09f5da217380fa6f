package archiver

import (
	"context"
	"errors"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/weftsync/weft/cluster/internal/redisx"
	"github.com/weftsync/weft/cluster/internal/schema"
	"github.com/weftsync/weft/internal/storage/writebehind"
)

// Acquire acquires a node's lease on a store, which allows it to write. leads says whether the node does the work
// that the cluster needs only once. The caller must close the result.
func Acquire(ctx context.Context, s Store, control redis.Cmdable, k schema.Keys, claim writebehind.Claim, leads func() bool) (Lease, error) {
	claim.Cluster = shared{control, k, leads}
	return s.acquire(ctx, claim)
}

// shared is the state of the archive's lease that the nodes of a cluster share through Redis.
type shared struct {
	redis redis.Cmdable
	keys  schema.Keys
	leads func() bool
}

const (
	// fieldLastWrite is the field of [schema.Keys.Archive] with the latest write to the archive.
	fieldLastWrite = "mark"
	// announcementTTL is short, so that a copy of this Redis is not mistaken for this cluster.
	announcementTTL = 5 * time.Second
)

func (s shared) Leads() bool { return s.leads() }

func (s shared) Shows(ctx context.Context, token string) (bool, error) {
	announced, err := orEmpty(s.redis.Get(ctx, s.keys.ArchiveHolder()))
	return announced == token, err
}

func (s shared) Announce(ctx context.Context, token string) error {
	return redisx.ForceWrite(ctx, s.redis, redisx.Write{"SET", s.keys.ArchiveHolder(), token, "PX", announcementTTL.Milliseconds()}).Err()
}

func (s shared) Witness(ctx context.Context) (string, error) {
	return orEmpty(s.redis.HGet(ctx, s.keys.Archive(), fieldLastWrite))
}

func (s shared) SetWitness(ctx context.Context, text string) error {
	return redisx.ForceWrite(ctx, s.redis, redisx.Write{"HSET", s.keys.Archive(), fieldLastWrite, text}).Err()
}

func orEmpty(cmd *redis.StringCmd) (string, error) {
	if errors.Is(cmd.Err(), redis.Nil) {
		return "", nil
	}
	return cmd.Result()
}
