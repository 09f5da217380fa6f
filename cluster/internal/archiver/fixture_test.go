package archiver_test

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/weftsync/weft/cluster/internal/archiver"
	"github.com/weftsync/weft/cluster/internal/checkpoint"
	"github.com/weftsync/weft/cluster/internal/clustertest"
	"github.com/weftsync/weft/cluster/internal/format"
	"github.com/weftsync/weft/cluster/internal/lease"
	"github.com/weftsync/weft/cluster/internal/nodeenv"
	"github.com/weftsync/weft/cluster/internal/nodeenv/envtest"
	"github.com/weftsync/weft/cluster/internal/replog"
	"github.com/weftsync/weft/cluster/internal/schema"
	"github.com/weftsync/weft/internal/engine"
	"github.com/weftsync/weft/internal/engine/meta"
	"github.com/weftsync/weft/internal/engine/request"
	"github.com/weftsync/weft/internal/storage"
	"github.com/weftsync/weft/internal/storage/writebehind"
	"github.com/weftsync/weft/internal/wire"
	"github.com/weftsync/weft/room"
	"github.com/weftsync/weft/room/history"
	"github.com/weftsync/weft/store/archive"
	"github.com/weftsync/weft/store/archive/archivetest"
)

const (
	partition           = 0 // of all rooms
	interval, coldAfter = 10 * time.Second, 40 * time.Second
)

var (
	keys    = schema.Keys{Prefix: "weft:"}
	errDown = errors.New("the archive is down")
)

// testBackends is a real Redis and an archive in memory.
type testBackends struct {
	*testing.T
	ctx         context.Context
	redis       *redis.Client
	checkpoints *checkpoint.Store
	objects     *archivetest.Memory
	direct      *archive.Archive // has no faults
	storage     room.Storage     // of the nodes
	fault       atomic.Pointer[fault]
	leases      map[string]*lease.Lease // by node; they begin together, and so agree on Redis's clock
}

// fault runs before a node's call to the archive, and may fail it.
type fault func(ctx context.Context, op, key string) error

func down(context.Context, string, string) error { return errDown }

// virtual runs a test on a virtual clock. That clock stands still while a goroutine waits for Redis, which
// suits the archiver: it sends no blocking command.
func virtual(t *testing.T, test func(*testBackends)) {
	addr := clustertest.StartRealRedis(t)
	synctest.Test(t, func(t *testing.T) {
		const noDeadline = -2
		s := &testBackends{T: t, ctx: t.Context(), objects: new(archivetest.Memory), leases: map[string]*lease.Lease{}}
		s.redis = redis.NewClient(&redis.Options{
			Addr: addr, Protocol: 2, MaxRetries: -1, ReadTimeout: noDeadline, WriteTimeout: noDeadline,
			PoolSize: 200, // a wait for a connection would reuse a timer of another bubble
			Dialer:   func(context.Context, string, string) (net.Conn, error) { return net.Dial("tcp", addr) },
		})
		t.Cleanup(func() { s.redis.Close() })
		s.checkpoints = checkpoint.New(checkpoint.Config{Client: s.redis})
		s.direct = s.newArchive(s.objects)
		s.storage = must(archive.Open(s.ctx, archive.Config{Backend: archivetest.Intercepted{Backend: s.objects, Around: s.around}}))
		for _, name := range []string{"a", "b"} {
			s.leases[name] = lease.New(lease.Config{ID: name + ".1", TTL: time.Hour, Keys: keys, Control: s.redis, Outages: nopReporter{}, Owner: nopReporter{}})
		}
		pass(time.Hour) // so that no position in the log is zero
		test(s)
	})
}

// nopReporter ignores a lease's reports.
type nopReporter struct {
	lease.OutageLog
	lease.Owner
}

func (nopReporter) Recovered() {}
func (nopReporter) WakeUp()    {}

// pass lets time pass, and the archiver finish the work that is due.
func pass(d time.Duration) {
	time.Sleep(d)
	synctest.Wait()
}

func must[T any](v T, err error) T {
	if err != nil {
		panic(err)
	}
	return v
}

func (s *testBackends) check(err error) {
	s.Helper()
	if err != nil {
		s.Fatal(err)
	}
}

func (s *testBackends) newArchive(b archive.Backend) *archive.Archive {
	must(archive.Init(s.ctx, archive.Config{Backend: b}))
	return must(archive.Open(s.ctx, archive.Config{Backend: b}))
}

func (s *testBackends) setFault(f fault) { s.fault.Store(&f) }

func (s *testBackends) around(ctx context.Context, op, key string, call func() error) error {
	if f := s.fault.Load(); f != nil && *f != nil {
		if err := (*f)(ctx, op, key); err != nil {
			return err
		}
	}
	return call()
}

func isHead(key string) bool { return strings.HasPrefix(key, "heads/") }

func textOf(s *room.Snapshot) string {
	if s == nil {
		return "nothing"
	}
	return string(must(s.MarshalJSON()))
}

// document returns a document with a single component.
func document(key string, timestamp int64) *room.Snapshot {
	return must(room.ParseSnapshot(fmt.Appendf(nil, `{"timestamp":%d,"state":{%q:{"_exists":true}},"timestamps":{%[2]q:{"_exists":%[1]d}}}`, timestamp, key)))
}

func (s *testBackends) wantArchived(id string, want *room.Snapshot) {
	s.Helper()
	if got := must(s.direct.Load(s.ctx, id)); textOf(got) != textOf(want) {
		s.Fatalf("the archive has %.300s, want %.300s", textOf(got), textOf(want))
	}
}

func (s *testBackends) wantHistory(id string, moments ...*room.Snapshot) {
	s.Helper()
	for _, want := range moments {
		if got, err := s.direct.DocumentAt(s.ctx, id, history.Timestamp(want.Timestamp()), func(int) error { return nil }); textOf(got) != textOf(want) {
			s.Fatalf("the history has %.300s, want %.300s; error %v", textOf(got), textOf(want), err)
		}
	}
}

func (s *testBackends) wantInRedis(id string, want bool) {
	s.Helper()
	if got := must(s.redis.Exists(s.ctx, s.checkpoints.RoomKeys(partition, id)...).Result()) > 0; got != want {
		s.Fatalf("room %s is in Redis: %v, want %v", id, got, want)
	}
}

func (s *testBackends) tail(id string) string {
	return s.redis.Get(s.ctx, s.checkpoints.TailKey(partition, id)).Val()
}

// env returns the environment of the node "a" or "b".
func (s *testBackends) env(name string) (*nodeenv.Env, context.CancelFunc) {
	env, cancel := envtest.Offline(s.T)
	env.ID, env.Lease, env.Control, env.Storing = s.leases[name].ID, s.leases[name], s.redis, s.redis
	return env, cancel
}

// node is an archiver, for which the test plays the partition's owner.
type node struct {
	*archiver.Partition
	testBackends *testBackends
	env          *nodeenv.Env
	fence        checkpoint.Fence
	kill         func()
	woken        atomic.Bool // the archiver has asked for a checkpoint
	fenced       atomic.Bool // it has reported that the partition has another owner
	recovered    atomic.Pointer[room.Snapshot]
}

// start starts a node, which takes the partition from its owner.
func (s *testBackends) start(name string, changes ...func(*archiver.Config)) *node {
	env, cancel := s.env(name)
	n, store, leads := &node{testBackends: s, env: env}, archiver.StoreOf(storage.Describe(s.storage), slog.Default()), func() bool { return true }
	config := archiver.Config{
		Store: store, Lease: must(archiver.Acquire(s.ctx, store, s.redis, keys, writebehind.Claim{Node: name}, leads)), Interval: interval, ColdAfter: coldAfter,
		Checkpoints: s.checkpoints, Counts: new(archiver.Counts), Written: func() int { return format.Newest },
		RedisIsShort: func(int) bool { return false }, Freed: func() {},
		Recover: func(_ context.Context, _ string, lost *room.Snapshot) error { n.recovered.Store(lost); return nil },
	}
	for _, change := range changes {
		change(&config)
	}
	n.kill = sync.OnceFunc(func() {
		cancel()
		env.Tasks.Wait()
		n.Close()
		config.Lease.Close(s.ctx, false)
	})
	s.Cleanup(n.kill)
	a := archiver.New(env, config)
	s.check(a.Register(s.ctx))
	n.fence = s.claim(env.ID)
	n.Partition = a.Partition(archiver.Owner{
		Fence: n.fence, Previous: fmt.Sprint(n.fence.Epoch - 1), Wake: func() { n.woken.Store(true) },
		Refused: func(err error) { n.fenced.CompareAndSwap(false, checkpoint.IsFenced(err)) },
		Confirm: func(ctx context.Context) error {
			keys, args := n.fence.CheckArgs(keys.Prefix)
			return schema.LookScript.Run(ctx, s.redis, keys, args...).Err()
		},
	})
	env.Tasks.Go(func() { a.Run(env.Ctx, leads) })
	env.Tasks.Go(func() { n.Run(env.Ctx) })
	synctest.Wait()
	return n
}

func (s *testBackends) claim(owner string) checkpoint.Fence {
	seen, _ := s.redis.HGet(s.ctx, keys.Own(partition), "epoch").Uint64()
	s.check(schema.ClaimScript.Run(s.ctx, s.redis, keys.Fence(partition), seen, owner, 0, false).Err())
	return checkpoint.Fence{Partition: partition, Epoch: seen + 1, Owner: owner, Chain: new(checkpoint.Chain)}
}

// entry returns the position of a new log entry.
func (n *node) entry() replog.ID {
	pass(time.Millisecond)
	return replog.ID{MS: uint64(n.env.Lease.Now() / 1000)}
}

func (n *node) trim() {
	n.testBackends.redis.HSet(n.testBackends.ctx, keys.Base(partition), "position", n.entry().String())
}
func (n *node) evict() { n.Evicted(func(string) bool { return false }) }

// leaveUnused makes a room that has one edit and is fit to go cold. It returns the document.
func (n *node) leaveUnused(id string) *room.Snapshot {
	r := n.open(id)
	drawn := r.draw("k/N")
	r.save()
	n.trim()
	n.evict()
	return drawn
}

// resident is a room in its owner's memory.
type resident struct {
	node    *node
	id      string
	state   *engine.State
	applied replog.ID
}

func (n *node) open(id string) *resident {
	n.Joined(id)
	n.Pin(id)
	c, _, err := n.testBackends.checkpoints.Load(n.testBackends.ctx, partition, id)
	if c == nil && err == nil {
		c, _, err = n.Thaw(n.testBackends.ctx, id, replog.PartitionCheckpoint{Position: n.entry()}, nil)
	}
	n.testBackends.check(err)
	r := &resident{node: n, id: id, state: engine.NewState(c.Snapshot, room.Limits{}.WithDefaults()), applied: must(replog.ParseID(c.Applied))}
	n.Loaded(id, r.applied)
	r.state.KeepChanges()
	r.state.Apply(engine.Event{Kind: engine.Join, Session: "s", Client: "c"}) // so that the room exists
	return r
}

func (r *resident) document() *room.Snapshot { return r.state.Document().Snapshot() }

// apply applies a request, and returns the document after it.
func (r *resident) apply(q *request.Request) *room.Snapshot {
	r.applied = r.node.entry()
	effects := r.state.Apply(engine.Event{Kind: engine.Asked, Request: q, Now: meta.Clock(time.Now())})
	r.node.testBackends.check(effects[len(effects)-1].Answer.Err())
	r.node.Changed(r.applied, &replog.Recorded{Room: r.id, Changed: true, Changes: r.state.Changes()})
	return r.document()
}

func (r *resident) draw(key string) *room.Snapshot { return r.write(key, "") }

func (r *resident) write(key, text string) *room.Snapshot {
	return r.apply(must(request.NewWrite(request.Write{Patches: fmt.Appendf(nil, `[{%q:{"_exists":true,"text":"%s"}}]`, key, text)}, wire.Limits{})))
}

// save stores a checkpoint.
func (r *resident) save() {
	s, snapshot := r.node.testBackends, r.document()
	s.check(r.node.Flush(s.ctx, r.id))
	must(s.checkpoints.Save(s.ctx, r.node.fence, r.id, &checkpoint.Checkpoint{Applied: r.applied.String(), Snapshot: snapshot, EvenIfEmpty: true}, nil))
	r.node.Stored(r.id, &replog.RoomCheckpoint{Applied: r.applied, Snapshot: snapshot})
	synctest.Wait()
}
