package cluster

import (
	"context"
	"fmt"
	"io"
	"sync/atomic"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/weftsync/weft/cluster/internal/clustertest"
	"github.com/weftsync/weft/cluster/internal/replog"
	"github.com/weftsync/weft/cluster/internal/schema"
	"github.com/weftsync/weft/internal/testutil/poll"
	"github.com/weftsync/weft/room"
	"github.com/weftsync/weft/room/protocol"
)

// startNode starts a node with a short save interval. It leaves when the test ends.
func startNode(t *testing.T, redisAddr string, change func(*Config)) *Node {
	t.Helper()
	config := joinConfig(redisAddr)
	config.SaveInterval, config.RoomIdleTimeout = 300*time.Millisecond, time.Millisecond
	config.ClusterID = "tests" // so that the nodes need not share a gossip
	if change != nil {
		change(&config)
	}
	n, err := Join(t.Context(), config)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		ctx, cancel := context.WithTimeout(context.Background(), 20*time.Second)
		defer cancel()
		_ = n.Leave(ctx, protocol.CloseRestart)
	})
	return n
}

// roomInSamePartition finds another room of the same partition.
func roomInSamePartition(roomID string) string {
	for i := 0; ; i++ {
		if name := fmt.Sprint("neighbour", i); replog.PartitionOf(name) == replog.PartitionOf(roomID) {
			return name
		}
	}
}

// A room goes quiet after an acknowledged edit. It is checkpointed and the log is trimmed, and
// Redis loses both writes. After that only its neighbours are used.
func TestRedisLosesCheckpoint(t *testing.T) {
	t.Parallel()
	for name, wait := range map[string]bool{"then another room is edited": false, "then all rooms stay idle": true} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			r := clustertest.StartRollbackRedis(t)
			n := startNode(t, r.Addr, nil)
			k := schema.Keys{Prefix: "weft:"}
			const idleRoom = "quiet"
			p, neighbour := replog.PartitionOf(idleRoom), roomInSamePartition(idleRoom)

			timestamp := k.Partition(p, "r:"+idleRoom)
			var acked int64
			for i := 1; ; i++ { // until the room is quiet before it is saved
				w := visit(t, n, idleRoom, "w")
				w.drawn(fmt.Sprint("k", i))
				w.session.Leave()
				poll.Until(t, "all edits to be applied", func() bool {
					appended := n.stats.edge.Appended.Load()
					return n.current.Load().edge.Idle(p) && n.stats.owner.Applied.Load() == appended
				})
				acked = r.Moment()
				if saved, _ := r.HGet(t.Context(), timestamp, "timestamp").Int(); saved < i {
					break
				}
			}
			poll.Until(t, "the log to be trimmed", func() bool {
				x, err := r.XLen(t.Context(), k.Log(p)).Result()
				return err == nil && x == 0
			})
			r.RollBack(acked) // the acknowledged edit is now in the log but not in the checkpoint
			if wait {
				poll.Until(t, "the owner to notice", func() bool { return n.stats.owner.Restored.Load() > 0 })
			} else {
				other := visit(t, n, neighbour, "other")
				other.drawn("n")
				other.session.Leave()
			}
			poll.Until(t, "the log to be trimmed again", func() bool {
				x, err := r.XLen(t.Context(), k.Log(p)).Result()
				return err == nil && x == 0
			})
			poll.Until(t, "the room to be evicted", func() bool { return n.stats.owner.Rooms.Sum() == 0 })
			if again := visit(t, n, idleRoom, "again"); !again.has(`"k1"`) {
				t.Errorf("an acknowledged edit is lost: %q", again.frames)
			}
		})
	}
}

// failures fails a client's next commands before they reach Redis.
type failures struct{ left atomic.Int64 }

func (f *failures) fail() error {
	if f.left.Add(-1) >= 0 {
		return io.EOF
	}
	return nil
}

func (f *failures) DialHook(next redis.DialHook) redis.DialHook { return next }

func (f *failures) ProcessHook(next redis.ProcessHook) redis.ProcessHook {
	return func(ctx context.Context, cmd redis.Cmder) error {
		if err := f.fail(); err != nil {
			cmd.SetErr(err)
			return err
		}
		return next(ctx, cmd)
	}
}

func (f *failures) ProcessPipelineHook(next redis.ProcessPipelineHook) redis.ProcessPipelineHook {
	return func(ctx context.Context, cmds []redis.Cmder) error {
		if err := f.fail(); err != nil {
			for _, cmd := range cmds {
				cmd.SetErr(err)
			}
			return err
		}
		return next(ctx, cmds)
	}
}

// Data that Redis lost is restored long before the next save is due, even if the first attempts
// fail.
func TestRestoreRetriesFailedSaves(t *testing.T) {
	t.Parallel()
	r := clustertest.StartRollbackRedis(t)
	n := startNode(t, r.Addr, func(c *Config) { c.SaveInterval = time.Hour })
	w := visit(t, n, "room", "w")
	w.drawn("k1")
	moment := r.Moment()
	w.drawn("k2")
	var f failures
	n.clients.Storing.AddHook(&f)
	f.left.Store(2)
	r.RollBack(moment)
	poll.Until(t, "all rooms to be saved", func() bool {
		saved, _ := r.HGet(t.Context(), schema.Keys{Prefix: "weft:"}.Partition(replog.PartitionOf("room"), "r:room"), "timestamp").Int()
		return saved == w.ackOf("k2")
	})
	if f.left.Load() >= 0 {
		t.Error("no attempt failed")
	}
}

// awaitTrimmed waits until the log of a room's partition is empty.
func awaitTrimmed(t *testing.T, r *clustertest.RollbackRedis, roomID string) {
	t.Helper()
	poll.Until(t, "the log to be trimmed", func() bool {
		x, err := r.XLen(t.Context(), schema.Keys{Prefix: "weft:"}.Log(replog.PartitionOf(roomID))).Result()
		return err == nil && x == 0
	})
}

// retainRooms makes a room count as just used, however long a test takes.
func retainRooms(c *Config) { c.RoomIdleTimeout, c.recentFor = time.Hour, always(time.Hour) }

func always(d time.Duration) func() time.Duration { return func() time.Duration { return d } }

// A room is saved, its entries are trimmed and its partition is handed over. Then Redis loses all
// of that.
func TestRedisLosesEditAfterHandover(t *testing.T) {
	t.Parallel()
	r := clustertest.StartRollbackRedis(t)
	a, b, name := pair(t, r.Addr, retainRooms, retainRooms)
	w := visit(t, b, name, "w")
	moment := r.Moment()
	w.drawn("k1")
	w.session.Leave()
	awaitTrimmed(t, r, name)
	if err := a.Leave(t.Context(), protocol.CloseRestart); err != nil {
		t.Fatal(err)
	}
	poll.Until(t, "the other node to own all partitions", func() bool { return b.Stats().OwnedPartitions == replog.Partitions })
	poll.Until(t, "it to load the room", func() bool { return b.Stats().Rooms == 1 })
	restored := b.stats.owner.Restored.Load()
	r.RollBack(moment)
	poll.Until(t, "the owner to notice", func() bool { return b.stats.owner.Restored.Load() > restored })
	if again := visit(t, b, name, "again"); !again.has(`"k1"`) {
		t.Errorf("an acknowledged edit is lost: %q", again.frames)
	}
}

// Redis loses all traces of a new room. Exports rely on the listing, so the room must be in it again
// once it is restored.
func TestRestoredRoomIsListed(t *testing.T) {
	t.Parallel()
	r := clustertest.StartRollbackRedis(t)
	n := startNode(t, r.Addr, nil)
	moment := r.Moment()
	visit(t, n, "room", "w").drawn("k1")
	r.RollBack(moment)
	poll.Until(t, "the room to be restored", func() bool {
		return r.Exists(t.Context(), n.current.Load().Keys.Partition(replog.PartitionOf("room"), "r:room")).Val() == 1
	})
	if rooms, _, err := n.List(t.Context(), room.ListOptions{}); err != nil || len(rooms) != 1 {
		t.Errorf("the listing has %d rooms, want 1; error: %v", len(rooms), err)
	}
}

// Redis loses an edit and its checkpoint, and is down for longer than the room may be idle.
//
// An owner keeps an unused room for some seconds only. Here that time grows with the time that the
// test's own steps take, so that only the outage exceeds it.
func TestRoomOutlastsRedisOutage(t *testing.T) {
	t.Parallel()
	for name, again := range map[string]bool{"one loss": false, "the restore is lost too": true} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			r := clustertest.StartRollbackRedis(t)
			var kept atomic.Pointer[func() time.Duration]
			keepFor := func(d func() time.Duration) { kept.Store(&d) }
			keepFor(always(time.Hour))
			n := startNode(t, r.Addr, func(c *Config) { c.recentFor = func() time.Duration { return (*kept.Load())() } })
			moment := r.Moment()
			w := visit(t, n, "room", "w")
			w.drawn("k1")
			used := time.Now()
			w.session.Leave()
			neighbour := visit(t, n, roomInSamePartition("room"), "w")
			neighbour.sendLargeEdit("long", 4000) // a short log is not worth a save
			neighbour.awaitFrame(`"ack"`)
			k, p := n.current.Load().Keys, replog.PartitionOf("room")
			saved := func() bool {
				return r.Exists(t.Context(), k.Partition(p, "r:room")).Val() == 1 && !r.SIsMember(t.Context(), k.Live(p), "room").Val()
			}
			poll.Until(t, "the room to be saved", saved)
			awaitTrimmed(t, r, "room")
			r.Server.Kill()
			took := time.Since(used)
			keepFor(always(took))
			time.Sleep(took + n.config.LeaseTTL)
			over := time.Now()
			keepFor(func() time.Duration { return took + time.Since(over) })
			r.RollBack(moment)
			if again {
				poll.Until(t, "the room to be restored", saved)
				time.Sleep(2 * time.Second) // as much as a Redis with everysec can lose
				r.RollBack(moment)
			}
			if back := visit(t, n, "room", "back"); !back.has(`"k1"`) {
				t.Errorf("an acknowledged edit is lost: %q", back.frames)
			}
		})
	}
}
