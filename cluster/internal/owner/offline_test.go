package owner

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/weftsync/weft/cluster/internal/checkpoint"
	"github.com/weftsync/weft/cluster/internal/clustertest"
	"github.com/weftsync/weft/cluster/internal/format"
	"github.com/weftsync/weft/cluster/internal/lease"
	"github.com/weftsync/weft/cluster/internal/nodeenv"
	"github.com/weftsync/weft/cluster/internal/nodeenv/envtest"
	"github.com/weftsync/weft/cluster/internal/redisx"
	"github.com/weftsync/weft/cluster/internal/replog"
	"github.com/weftsync/weft/room"
)

// offline returns an Ownership with no partitions and an unreachable Redis.
func offline(t *testing.T) *Ownership {
	t.Helper()
	l, _ := envtest.Offline(t)
	return New(l, Config{SaveInterval: time.Second, Counts: new(Counts), Written: func() int { return format.Newest }})
}

// offlineTenure returns a tenure of partition 1 in epoch 1, with an unreachable Redis.
func offlineTenure(t *testing.T) *tenure {
	t.Helper()
	o := offline(t)
	return testTenure(t, o.env, &o.config)
}

func testTenure(t *testing.T, env *nodeenv.Env, c *Config) *tenure {
	c.Damaged = checkpoint.NewDamaged(nil, nil) // it stays empty
	x := newTenure(env, c, newVerifier(env), 1, 1)
	t.Cleanup(x.tasks.Wait)
	t.Cleanup(x.cancel)
	return x
}

// virtual runs a test in virtual time, with a tenure that must not call Redis.
func virtual(t *testing.T, test func(*testing.T, *tenure)) {
	t.Helper()
	o := offline(t)
	synctest.Test(t, func(t *testing.T) {
		test(t, testTenure(t, &nodeenv.Env{Ctx: t.Context(), Log: o.env.Log, Env: o.env.Env}, &o.config))
	})
}

// owning returns a tenure that a real Redis confirms.
func owning(t *testing.T) (*tenure, *redis.Client) {
	t.Helper()
	r := clustertest.Dial(t, clustertest.StartRealRedis(t))
	x := offlineTenure(t)
	x.env.Clients = redisx.Clients{Appending: r, Emitting: r, Storing: r, Reading: r, Control: r}
	if err := r.HSet(t.Context(), x.env.Keys.Own(1), "epoch", 1, "owner", x.env.ID).Err(); err != nil {
		t.Fatal(err)
	}
	return x, r
}

// giveLease lets an offline Ownership send outputs.
func giveLease(t *testing.T, o *Ownership) {
	t.Helper()
	client := clustertest.Dial(t, clustertest.StartRealRedis(t))
	l := o.env
	l.Lease = lease.New(lease.Config{ID: l.ID, TTL: time.Hour, Control: client, Keys: l.Keys, Logger: l.Log, Outages: l.Outages, Owner: o})
	if err := l.Lease.Renew(t.Context()); err != nil {
		t.Fatal(err)
	}
}

func emptyReplica() *replog.Replica {
	return replog.NewReplica(replog.PartitionCheckpoint{}, nil, replog.ReplicaConfig{})
}

// await applies an item, which waits if its room is not in memory.
func await(f *replog.Replica, it replog.Item) {
	sender := replog.NewSender("e", room.Limits{}.WithDefaults())
	sender.Add(it)
	b := sender.Take(1<<20, true)
	b.Number = f.Edges["e"].Number + 1
	f.Await(b)
	f.Apply(f.Position.Next(), b)
}

// arrive lets an awaited room start empty.
func arrive(f *replog.Replica, name string) {
	f.Arrived(name, f.NewRoom(name, nil), nil)
	f.Proceed(name)
}

// join returns a session's join to a room.
func join(name string) replog.Item {
	return replog.Item{Kind: replog.ItemJoin, Room: name, Session: "s", Client: "c", Grant: room.Grant{Permission: room.ReadWrite}}
}

// fakeEdge records what it is given.
type fakeEdge struct {
	items   []replog.Item
	bundles []*replog.Bundle
}

func (e *fakeEdge) Send(_ int, it replog.Item) { e.items = append(e.items, it) }
func (e *fakeEdge) Receive(b *replog.Bundle)   { e.bundles = append(e.bundles, b) }

// fakeStore has no checkpoints. Its loads and saves fail if its functions do.
type fakeStore struct {
	Store
	load func(reserve func(stored int) error) error
	save func(room string) error
}

func (s fakeStore) LoadAfter(_ context.Context, _ int, _ string, reserve func(int) error) (*checkpoint.Checkpoint, *checkpoint.Stored, error) {
	return nil, nil, s.load(reserve)
}

func (s fakeStore) Save(_ context.Context, _ checkpoint.Fence, room string, _ *checkpoint.Checkpoint, _ *checkpoint.Stored) (*checkpoint.Stored, error) {
	return nil, s.save(room)
}

// flushedOutbox has nothing left to send.
type flushedOutbox struct{ Outbox }

func (flushedOutbox) Flushed() <-chan struct{} {
	c := make(chan struct{})
	close(c)
	return c
}
