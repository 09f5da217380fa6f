package owner

import (
	"testing"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/weftsync/weft/cluster/internal/clustertest"
	"github.com/weftsync/weft/cluster/internal/format"
	"github.com/weftsync/weft/cluster/internal/lease"
	"github.com/weftsync/weft/cluster/internal/nodeenv/envtest"
)

// offline returns an Ownership with no partitions and an unreachable Redis.
func offline(t *testing.T) *Ownership {
	t.Helper()
	l, _ := envtest.Offline(t)
	return New(l, Config{SaveInterval: time.Second, Counts: new(Counts), Written: func() int { return format.Newest }})
}

// owning is like offline, but its fenced writes go to a real Redis, where it owns partition 1 in
// epoch 1.
func owning(t *testing.T) (*Ownership, *redis.Client) {
	t.Helper()
	r := redis.NewClient(&redis.Options{Addr: clustertest.StartRealRedis(t)})
	t.Cleanup(func() { _ = r.Close() })
	o := offline(t)
	o.env.Appending, o.env.Emitting = r, r
	if err := r.HSet(t.Context(), o.env.Keys.Own(1), "epoch", 1, "owner", o.env.ID).Err(); err != nil {
		t.Fatal(err)
	}
	return o, r
}

// giveLease lets an offline Ownership send outputs.
func giveLease(t *testing.T, o *Ownership) {
	t.Helper()
	client := redis.NewClient(&redis.Options{Addr: clustertest.StartRealRedis(t)})
	defer client.Close()
	l := o.env
	l.Lease = lease.New(lease.Config{ID: l.ID, TTL: time.Hour, Control: client, Keys: l.Keys, Logger: l.Log, Trouble: l.Trouble, Owner: o})
	if err := l.Lease.Renew(t.Context()); err != nil {
		t.Fatal(err)
	}
}
