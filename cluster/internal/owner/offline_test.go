package owner

import (
	"testing"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/weftsync/weft/cluster/internal/clustertest"
	"github.com/weftsync/weft/cluster/internal/format"
	"github.com/weftsync/weft/cluster/internal/lease"
	"github.com/weftsync/weft/cluster/internal/life/lifetest"
)

// offline returns an Ownership with no partitions and an unreachable Redis.
func offline(t *testing.T) *Ownership {
	t.Helper()
	l, _ := lifetest.Offline(t)
	return New(l, Config{SaveInterval: time.Second, Counts: new(Counts), Written: func() int { return format.Newest }})
}

// giveLease lets an offline Ownership send outputs.
func giveLease(t *testing.T, o *Ownership) {
	t.Helper()
	client := redis.NewClient(&redis.Options{Addr: clustertest.StartRealRedis(t)})
	defer client.Close()
	l := o.life
	l.Lease = lease.New(lease.Config{ID: l.ID, TTL: time.Hour, Control: client, Keys: l.Keys, Logger: l.Log, Trouble: l.Trouble, Owner: o})
	if err := l.Lease.Renew(t.Context()); err != nil {
		t.Fatal(err)
	}
}
