package cluster

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/weftsync/weft/cluster/internal/clustertest"
	"github.com/weftsync/weft/cluster/internal/replog"
	"github.com/weftsync/weft/cluster/internal/schema"
	"github.com/weftsync/weft/internal/testutil/poll"
	"github.com/weftsync/weft/room"
	"github.com/weftsync/weft/store"
	"github.com/weftsync/weft/store/archive"
	"github.com/weftsync/weft/store/archive/archivetest"
)

// testBackends is a Redis and an archive.
type testBackends struct {
	t       *testing.T
	redis   *clustertest.RollbackRedis
	objects *archivetest.Memory
	direct  *archive.Archive // not intercepted
	around  atomic.Pointer[interceptor]
	puts    atomic.Int64 // of rooms
}

// uncancelableBackend is a backend whose writes cannot be canceled once they have started.
type uncancelableBackend struct{ archive.Backend }

func (b uncancelableBackend) Put(ctx context.Context, key string, body []byte, was archive.Tag) (archive.Tag, error) {
	return b.Backend.Put(context.WithoutCancel(ctx), key, body, was)
}

type interceptor func(ctx context.Context, node, op, key string, call func() error) error

var backendKeys = schema.Keys{Prefix: "weft:"}

func newTestBackends(t *testing.T) *testBackends {
	t.Parallel()
	s := &testBackends{t: t, redis: clustertest.StartRollbackRedis(t), objects: new(archivetest.Memory)}
	if _, err := archive.Init(t.Context(), archive.Config{Backend: s.objects}); err != nil {
		t.Fatal(err)
	}
	s.direct = s.open(s.objects)
	return s
}

func (s *testBackends) open(b archive.Backend) *archive.Archive {
	a, err := archive.Open(s.t.Context(), archive.Config{Backend: b})
	if err != nil {
		s.t.Fatal(err)
	}
	return a
}

// intercept changes what calls to the archive do; nil ends that.
func (s *testBackends) intercept(f interceptor) { s.around.Store(&f) }

func archiveIsDown(context.Context, string, string, string, func() error) error {
	return errors.New("the archive is down")
}

// config archives quickly, and leaves rooms in Redis.
func (s *testBackends) config(name string, more ...func(*Config)) func(*Config) {
	return func(c *Config) {
		c.NodeName, c.ArchiveInterval, c.ColdAfter = name, 100*time.Millisecond, time.Hour
		c.Storage = s.open(archivetest.Intercepted{Backend: uncancelableBackend{s.objects}, Around: func(ctx context.Context, op, key string, call func() error) error {
			if op == "put" && (strings.HasPrefix(key, "heads/") || strings.HasPrefix(key, "data/")) {
				s.puts.Add(1)
			}
			if f := s.around.Load(); f != nil && *f != nil {
				return (*f)(ctx, name, op, key, call)
			}
			return call()
		}})
		for _, change := range more {
			change(c)
		}
	}
}

func cools(c *Config)       { c.ColdAfter, c.recentFor = time.Millisecond, always(100*time.Millisecond) }
func neverWrites(c *Config) { c.ArchiveInterval = time.Hour }

func (s *testBackends) node(name string, more ...func(*Config)) *Node {
	return startNode(s.t, s.redis.Addr, s.config(name, more...))
}

// document returns a room as the archive has it.
func (s *testBackends) document(id string) string {
	snapshot, err := s.direct.Load(s.t.Context(), id)
	if err != nil {
		s.t.Fatal(err)
	}
	if snapshot == nil {
		return ""
	}
	text, _ := snapshot.MarshalJSON()
	return string(text)
}

func (s *testBackends) awaitArchived(id, text string) {
	s.t.Helper()
	poll.Until(s.t, text+" to be archived", func() bool { return strings.Contains(s.document(id), text) })
}

func (s *testBackends) inRedis(id string) bool {
	p := replog.PartitionOf(id)
	return len(s.redis.Keys(s.t.Context(), backendKeys.Partition(p, "?:"+id)).Val()) > 0 || s.redis.ZScore(s.t.Context(), backendKeys.Rooms(p), id).Err() == nil
}

func (s *testBackends) awaitCold(ids ...string) {
	s.t.Helper()
	for _, id := range ids {
		poll.Until(s.t, id+" to leave Redis", func() bool { return !s.inRedis(id) })
	}
}

// editAndLeave makes edits, and returns the room's timestamp after them.
func editAndLeave(t *testing.T, n *Node, id string, keys ...string) int64 {
	t.Helper()
	w := visit(t, n, id, "w")
	for _, key := range keys {
		w.drawn(key)
	}
	w.session.Leave()
	info, err := n.Info(t.Context(), id)
	if err != nil {
		t.Fatal(err)
	}
	return info.Timestamp
}

func check(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func TestRoomsGoColdAndComeBack(t *testing.T) {
	t.Parallel()
	for name, storage := range map[string]room.Storage{"archive": nil, "plain storage": new(store.Memory)} {
		t.Run(name, func(t *testing.T) {
			s, ctx := newTestBackends(t), t.Context()
			config := func(c *Config) {
				if cools(c); storage != nil {
					c.Storage = storage
				}
			}
			n := s.node("a", config)
			timestamp := editAndLeave(t, n, "drawn", "k1/N", "k2/N")
			editAndLeave(t, n, "deleted", "k/N")
			visit(t, n, "viewed", "v").session.Leave()
			check(t, errors.Join(n.Ban(ctx, "drawn", "troll", time.Hour, ""), n.Delete(ctx, "deleted", time.Hour)))
			s.awaitCold("drawn", "deleted", "viewed")

			puts := s.puts.Load()
			if list, more, err := n.List(ctx, room.ListOptions{}); err != nil || more || len(list) != 1 || list[0].ID != "drawn" || list[0].Keys != 2 || list[0].Timestamp != timestamp {
				t.Errorf("the list is %+v, %v, %v", list, more, err)
			}
			if d, err := n.Document(ctx, "drawn"); err != nil || d.Len() != 2 {
				t.Errorf("the document is %v, %v", d, err)
			}
			if d, err := n.Export(ctx, "deleted"); err != nil || !d.Deleted() {
				t.Errorf("the export is %v, %v", d, err)
			}
			if _, err := n.Document(ctx, "viewed"); !errors.Is(err, room.ErrNoRoom) {
				t.Errorf("a room that was only viewed: %v", err)
			}
			if s.inRedis("drawn") {
				t.Error("reading brought the room into Redis")
			}
			for id, want := range map[string]error{"drawn": room.ErrBanned, "deleted": room.ErrDeleted} {
				if _, err := n.Connect(ctx, id, room.ConnectOptions{Client: "troll", Socket: discardSocket{}}); !errors.Is(err, want) {
					t.Errorf("joining %s: %v", id, err)
				}
			}
			w := visit(t, n, "drawn", "v")
			w.awaitFrame(`"k2/N"`)
			w.send(`{"type":"patch","messageId":"cursor","ephemeralPatches":[{"v/Cursor":{"_exists":true}}]}`)
			w.awaitFrame(`"messageId":"cursor"`)
			w.session.Leave()
			s.awaitCold("drawn")
			if wrote := s.puts.Load() - puts; wrote > 0 {
				t.Errorf("looking wrote %d objects", wrote)
			}
			if next := editAndLeave(t, n, "drawn", "k3/N"); next <= timestamp || storage == nil && next != timestamp+1 {
				t.Errorf("timestamp %d follows %d", next, timestamp)
			}
		})
	}
}

func TestRedisIsReplacedWithAnEmptyOne(t *testing.T) {
	s, ctx := newTestBackends(t), t.Context()
	a := s.node("a")
	editAndLeave(t, a, "room", "kept/N")
	check(t, a.Moderate(ctx, "room", room.Measure{Subject: "bob", Permission: room.ReadOnly}, time.Hour))
	check(t, errors.Join(a.Ban(ctx, "room", "troll", time.Hour, ""), a.SetMemo(ctx, "revoked", "yes")))
	s.awaitArchived("room", "troll")
	poll.Until(t, "the memo to be archived", func() bool { memos, _ := s.direct.Memos(ctx); return memos["revoked"] == "yes" })
	fresh := visit(t, a, "new", "w")
	s.intercept(archiveIsDown)
	fresh.drawn("lost/N")
	issued := map[string]int64{"room": editAndLeave(t, a, "room", "lost/N"), "new": editAndLeave(t, a, "new")}
	crash(a)
	s.intercept(nil)
	s.redis.RollBack(0)

	b := s.node("b")
	if memos, _, err := b.Memos(ctx, ""); err != nil || len(memos) != 1 || memos["revoked"] != "yes" {
		t.Errorf("the memos are %v, %v", memos, err)
	}
	if bans, err := b.Measures(ctx, "room"); err != nil || len(bans) != 2 {
		t.Errorf("the bans and grants are %v, %v", bans, err)
	}
	visit(t, b, "room", "v").awaitFrame(`"kept/N"`)
	for id, last := range issued {
		if next := editAndLeave(t, b, id, "after/N"); next <= last {
			t.Errorf("%s issued timestamp %d after %d", id, next, last)
		}
	}
}

// The archive has changes that Redis and the owner have both lost.
func TestRedisRollsBackPastTheArchive(t *testing.T) {
	s := newTestBackends(t)
	a := s.node("a")
	editAndLeave(t, a, "room", "first/N")
	awaitTrimmed(t, s.redis, "room")
	moment := s.redis.Moment()
	editAndLeave(t, a, "room", "second/N")
	check(t, a.SetMemo(t.Context(), "revoked", "yes"))
	s.awaitArchived("room", "second/N")
	poll.Until(t, "the memo to be archived", func() bool { memos, _ := s.direct.Memos(t.Context()); return memos["revoked"] == "yes" })
	crash(a)
	s.redis.RollBack(moment)
	b := s.node("b")
	if memos, _, err := b.Memos(t.Context(), ""); err != nil || memos["revoked"] != "yes" {
		t.Errorf("the memos are %v, %v", memos, err)
	}
	w := visit(t, b, "room", "w")
	w.drawn("third/N")
	w.awaitFrame(`"second/N"`)
	s.awaitArchived("room", "third/N")
	if text := s.document("room"); !strings.Contains(text, "first/N") || !strings.Contains(text, "second/N") {
		t.Errorf("the archive has %s", text)
	}
}

func TestNextOwnerArchivesWhatIsLeft(t *testing.T) {
	s := newTestBackends(t)
	a := s.node("a", neverWrites)
	editAndLeave(t, a, "room", "checkpointed/N")
	awaitTrimmed(t, s.redis, "room")
	tail := backendKeys.Partition(replog.PartitionOf("room"), "t:room")
	if text := s.redis.Get(t.Context(), tail).Val(); !strings.Contains(text, "checkpointed/N") || s.document("room") != "" {
		t.Fatalf("the tail is %q", text)
	}
	crash(a)
	b := s.node("b")
	s.awaitArchived("room", "checkpointed/N")
	poll.Until(t, "nothing to be left", func() bool {
		status, _ := b.ArchiveStatus()
		return status.Pending+status.Copying == 0 && s.redis.Exists(t.Context(), tail, backendKeys.Due(replog.PartitionOf("room"))).Val() == 0
	})
}

// A's write is held up until B has archived a later state. It is refused, and A does not try again.
func TestStaleOwnerOverwritesNothingInTheArchive(t *testing.T) {
	s := newTestBackends(t)
	a := s.node("a")
	editAndLeave(t, a, "room", "first/N")
	s.awaitArchived("room", "first/N")
	held, free, result := make(chan struct{}), make(chan struct{}), make(chan error, 1)
	var once sync.Once
	s.intercept(func(_ context.Context, node, op, key string, call func() error) (err error) {
		if node != "a" || op != "put" || !strings.HasPrefix(key, "heads/") {
			return call()
		}
		err = errors.New("A has tried again")
		once.Do(func() {
			close(held)
			<-free
			err = call()
			result <- err
		})
		return err
	})
	release := sync.OnceFunc(func() { close(free) })
	defer release()
	editAndLeave(t, a, "room", "second/N")
	poll.Receive(t, "A's write", held)
	// A's partition is taken without its knowing, as if it were paused.
	s.redis.HIncrBy(t.Context(), backendKeys.Own(replog.PartitionOf("room")), "epoch", 1)
	var crashed sync.WaitGroup
	crashed.Go(func() { crash(a) })
	editAndLeave(t, s.node("b"), "room", "third/N")
	s.awaitArchived("room", "third/N")
	release()
	if err := poll.Receive(t, "the result", result); !errors.Is(err, archive.ErrConflict) {
		t.Errorf("the stale write: %v", err)
	}
	crashed.Wait()
	s.awaitArchived("room", "third/N")
}

func TestArchiveOutage(t *testing.T) {
	t.Parallel()
	for name, fault := range map[string]interceptor{
		"refuses": archiveIsDown,
		"hangs":   func(ctx context.Context, _, _, _ string, _ func() error) error { <-ctx.Done(); return ctx.Err() },
	} {
		t.Run(name, func(t *testing.T) {
			s, ctx := newTestBackends(t), t.Context()
			n := s.node("a", cools)
			hot := visit(t, n, roomInSamePartition("cold"), "w")
			editAndLeave(t, n, "cold", "kept/N")
			s.awaitCold("cold")
			s.intercept(fault)
			hot.drawn("meanwhile/N")
			if _, err := n.Connect(ctx, "cold", room.ConnectOptions{Client: "c", Socket: discardSocket{}}); err == nil {
				t.Error("the cold room was served")
			}
			if _, err := n.Write(ctx, "cold", room.Write{Patches: []byte(`[{"refused/N":{"_exists":true}}]`)}); !errors.As(err, new(*room.NotAsked)) {
				t.Errorf("a write: %v", err)
			}
			briefly, cancel := context.WithTimeout(ctx, time.Second)
			defer cancel()
			if list, _, err := n.List(briefly, room.ListOptions{}); err == nil {
				t.Errorf("the list is %v", list)
			}
			hot.sendLargeEdit("still/N", 4000) // a short log is not worth a save
			hot.awaitFrame(`"ack","messageId":"still/N"`)
			awaitTrimmed(t, s.redis, "cold")
			poll.Until(t, "the status to show the outage", func() bool {
				status, _ := n.ArchiveStatus()
				return status.Pending == 1 && status.Lag > 0 && status.Err != nil
			})
			crash(n)
			s.intercept(nil)
			v := visit(t, s.node("b"), "cold", "v")
			if !v.has(`"kept/N"`) || v.has(`"refused/N"`) || !v.has(`"count":1`) {
				t.Errorf("the room is %q", v.frames)
			}
			s.awaitArchived(roomInSamePartition("cold"), "still/N")
		})
	}
}

func TestLostRepliesOfTheArchive(t *testing.T) {
	s := newTestBackends(t)
	n := s.node("a")
	var puts atomic.Int64
	s.intercept(func(_ context.Context, _, op, _ string, call func() error) error {
		if err := call(); err != nil || op != "put" || puts.Add(1)%3 != 0 {
			return err
		}
		return errors.New("the reply was lost")
	})
	for i := range 8 {
		editAndLeave(t, n, "room", fmt.Sprint("k", i, "/N"))
		s.awaitArchived("room", fmt.Sprint("k", i, "/N"))
	}
}

// A replay of the room's entries would lack its sessions, and apply a backend's writes again.
func TestRoomStaysInRedisUntilItsLogIsTrimmed(t *testing.T) {
	s := newTestBackends(t)
	n := s.node("a", cools)
	other := roomInOtherPartition(n, "room")
	trims := refuseTrims(n, "room")
	attempts := blockCommands(func(cmd redis.Cmder) bool {
		return schema.CommandName(cmd) == "archive/cool.lua" && slices.Contains(cmd.Args(), any("room"))
	})
	attempts.passed = make(chan error, 1000)
	attempts.release()
	n.clients.Storing.AddHook(attempts)
	editAndLeave(t, n, other, "k/N")
	editAndLeave(t, n, "room", "k/N")
	s.awaitCold(other)
	for poll.Receive(t, "an attempt to remove the room", attempts.passed) != nil { // Redis lacks the script at first
	}
	if !s.inRedis("room") {
		t.Error("the room has left Redis")
	}
	trims.release()
	s.awaitCold("room")
}

func TestSwitchingTheArchiveOnAndOff(t *testing.T) {
	s, ctx := newTestBackends(t), t.Context()
	old := startNode(t, s.redis.Addr, nil)
	rooms := strings.Fields("a b c d e f")
	for _, id := range rooms {
		editAndLeave(t, old, id, id+"/N")
	}
	n := s.node("b", cools, joining(old, "b"))
	poll.Until(t, "both nodes to own partitions", func() bool { return shared(old, n) })
	mine := roomOf(n)
	editAndLeave(t, n, mine, "k/N")
	s.awaitArchived(mine, "k/N")
	if s.redis.HExists(ctx, backendKeys.Archive(), "cold").Val() {
		t.Error("rooms may go cold beside a node without the archive")
	}
	leave(t, old)
	s.awaitCold(rooms...)

	without := joinConfig(s.redis.Addr)
	without.NodeName, without.ClusterID = "c", "tests"
	if _, err := Join(ctx, without); !errors.Is(err, ErrUnfit) || !strings.Contains(err.Error(), "weft archive warm") {
		t.Errorf("a node without the archive: %v", err)
	}
	other := without
	other.Storage = new(store.Memory)
	if _, err := Join(ctx, other); !errors.Is(err, ErrUnfit) {
		t.Errorf("a node with another archive: %v", err)
	}

	if count, next, err := n.Warm(ctx, ""); err != nil || next != "" || count != len(rooms)+1 {
		t.Fatalf("Warm: %d, %q, %v", count, next, err)
	}
	leave(t, n)
	back := startNode(t, s.redis.Addr, nil)
	for _, id := range rooms {
		visit(t, back, id, "v").awaitFrame(id + "/N")
	}
}

func TestNodesThatStopTogetherLeaveNothingUnarchived(t *testing.T) {
	s := newTestBackends(t)
	a, b, _ := pair(t, s.redis.Addr, s.config("a", neverWrites), s.config("b", neverWrites))
	rooms := []string{roomOf(a), roomOf(b)}
	for _, id := range rooms {
		visit(t, a, id, "w").drawn("a/N")
		visit(t, b, id, "v").drawn("b/N")
	}
	var leaving sync.WaitGroup
	leaving.Go(func() { leave(t, a) })
	leave(t, b)
	leaving.Wait()
	for _, id := range rooms {
		if text := s.document(id); !strings.Contains(text, "a/N") || !strings.Contains(text, "b/N") {
			t.Errorf("the archive has %q", text)
		}
	}
}

func TestEraseLeavesNothingInRedis(t *testing.T) {
	t.Parallel()
	for name, archived := range map[string]bool{"with an archive": true, "without": false} {
		t.Run(name, func(t *testing.T) {
			s, ctx := newTestBackends(t), t.Context()
			n := s.node("a", func(c *Config) {
				if c.SaveInterval = time.Hour; !archived {
					c.Storage = nil
				}
			})
			w := visit(t, n, "room", "w")
			w.send(`{"type":"patch","messageId":"m","documentPatches":[{"k/N":{"_exists":true,"text":"the secret"}}]}`)
			w.awaitFrame(`"messageId":"m"`)
			if archived {
				s.awaitArchived("room", "the secret")
			}
			ctx, cancel := context.WithTimeout(ctx, poll.Timeout)
			defer cancel()
			check(t, n.Erase(ctx, "room", time.Hour, room.Guard{}))
			s.redis.ConfigSet(ctx, "rdbcompression", "no")
			for _, key := range s.redis.Keys(ctx, "*").Val() {
				text := s.redis.Dump(ctx, key).Val()
				if entries, err := s.redis.XRange(ctx, key, "-", "+").Result(); err == nil {
					text = fmt.Sprint(entries) // a dump has trimmed entries, for as long as their neighbours stay
				}
				if strings.Contains(text, "the secret") {
					t.Errorf("%s has the content", key)
				}
			}
			if strings.Contains(s.document("room"), "the secret") {
				t.Error("the archive has the content")
			}
		})
	}
}

func TestErasureDoesNotWaitForARecreatedRoom(t *testing.T) {
	s := newTestBackends(t)
	n := s.node("a", neverWrites)
	editAndLeave(t, n, "room", "old")
	writing, created := make(chan struct{}), make(chan struct{})
	begin := sync.OnceFunc(func() { close(writing) })
	s.intercept(func(_ context.Context, _, op, key string, call func() error) error {
		if op == "put" && strings.HasPrefix(key, "heads/") {
			begin()
			<-created
		}
		return call()
	})
	ctx, cancel := context.WithTimeout(t.Context(), poll.Timeout)
	defer cancel()
	erased := make(chan error, 1)
	go func() { erased <- n.Erase(ctx, "room", 0, room.Guard{}) }()
	select {
	case <-writing:
	case err := <-erased:
		t.Fatalf("the erasure has ended without a write: %v", err)
	}
	func() {
		defer close(created)
		editAndLeave(t, n, "room", "new")
	}()
	check(t, <-erased)
}
