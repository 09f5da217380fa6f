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

	"github.com/weftsync/weft/cluster/internal/replog"
	"github.com/weftsync/weft/cluster/internal/schema"
	"github.com/weftsync/weft/room"
	"github.com/weftsync/weft/store/archive"
)

// The comment of package archiver lists the interleavings that these tests reproduce.

func neverSaves(c *Config) { c.SaveInterval, c.RoomIdleTimeout = time.Hour, time.Hour }

// oneKey returns a document with a single component.
func oneKey(t *testing.T, key string, timestamp int64) *room.Snapshot {
	t.Helper()
	s, err := room.ParseSnapshot(fmt.Appendf(nil, `{"timestamp":%d,"state":{%q:{"_exists":true}},"timestamps":{%[2]q:{"_exists":%[1]d}}}`, timestamp, key))
	check(t, err)
	return s
}

// refuseTrims keeps a node from trimming a room's log until the result is released.
func refuseTrims(n *Node, id string) *commandBlocker {
	trims := blockCommands(func(cmd redis.Cmder) bool {
		return schema.CommandName(cmd) == "trim.lua" && slices.Contains(cmd.Args(), any(backendKeys.Log(replog.PartitionOf(id))))
	})
	trims.refused = errors.New("not now")
	n.clients.Emitting.AddHook(trims)
	return trims
}

// A write fails, and the owner loses the partition while it reads the head again. Its tag is then
// current, so only Redis can stop it.
func TestOwnerAsksRedisAfterReadingTheHead(t *testing.T) {
	t.Parallel()
	for name, storage := range map[string]func(*Config){
		"archive":       func(*Config) {},
		"plain storage": func(c *Config) { c.Storage = struct{ room.Storage }{c.Storage} },
	} {
		t.Run(name, func(t *testing.T) {
			s := newTestBackends(t)
			w := visit(t, s.node("a", storage), "room", "w")
			own := backendKeys.Own(replog.PartitionOf("room"))
			var refused atomic.Bool
			var deposed sync.Once
			var nobodys int64 // an epoch that no node has claimed
			s.intercept(func(_ context.Context, _, op, key string, call func() error) error {
				switch {
				case !strings.HasPrefix(key, "heads/"):
				case op == "put" && !refused.Swap(true):
					return errors.New("not now")
				case refused.Load():
					deposed.Do(func() { nobodys = s.redis.HIncrBy(t.Context(), own, "epoch", 1).Val() })
					if epoch, _ := s.redis.HGet(t.Context(), own, "epoch").Int64(); op == "put" && epoch == nobodys {
						t.Error("a former owner writes the head")
					}
				}
				return call()
			})
			w.draw("k/N")
			s.awaitArchived("room", "k/N") // once the node has claimed the partition again
			s.intercept(nil)
		})
	}
}

func TestReplayDoesNotDependOnTheArchive(t *testing.T) {
	s := newTestBackends(t)
	check(t, s.direct.Save(t.Context(), "room", oneKey(t, "base/N", 7)))
	a := s.node("a", neverSaves, neverWrites)
	visit(t, a, "room", "w").drawn("acknowledged/N")
	crash(a)
	check(t, s.direct.Save(t.Context(), "room", oneKey(t, "another/N", 3)))
	if v := visit(t, s.node("b"), "room", "v"); !v.has(`"base/N"`) || !v.has(`"acknowledged/N"`) {
		t.Errorf("the room is %q", v.frames)
	}
}

func TestReplaySkipsWhatWasRefusedDuringAnOutage(t *testing.T) {
	s := newTestBackends(t)
	check(t, s.direct.Save(t.Context(), "room", oneKey(t, "base/N", 7)))
	a := s.node("a", neverSaves, neverWrites)
	refuseTrims(a, "room")
	s.intercept(archiveIsDown)
	if _, err := a.Write(t.Context(), "room", room.Write{Patches: []byte(`[{"refused/N":{"_exists":true}}]`)}); !errors.As(err, new(*room.NotAsked)) {
		t.Fatalf("a write: %v", err)
	}
	s.intercept(nil)
	visit(t, a, "room", "w").drawn("acknowledged/N")
	crash(a)
	if v := visit(t, s.node("b"), "room", "v"); v.has(`"refused/N"`) || !v.has(`"acknowledged/N"`) {
		t.Errorf("the room is %q", v.frames)
	}
}

// Redis rolls back to when the room was cold. Its neighbour's entries then come between the loss and the room.
func TestColdRoomIssuesNoTimestampTwiceAfterARollback(t *testing.T) {
	s := newTestBackends(t)
	a := s.node("a", cools)
	editAndLeave(t, a, "room", "kept/N")
	s.awaitCold("room")
	s.redis.Set(t.Context(), "written", 1, 0) // Redis has appended everything earlier to its file
	moment := s.redis.Moment()
	w := visit(t, a, "room", "w")
	s.intercept(archiveIsDown)
	w.drawn("lost/N")
	issued := editAndLeave(t, a, "room")
	crash(a)
	s.intercept(nil)
	s.redis.RollBack(moment)

	b := s.node("b")
	editAndLeave(t, b, roomInSamePartition("room"), "k/N")
	if next := editAndLeave(t, b, "room", "after/N"); next <= issued {
		t.Errorf("timestamp %d follows %d", next, issued)
	}
}

func TestNewRedisWhoseClockIsBehind(t *testing.T) {
	s, ctx := newTestBackends(t), t.Context()
	a := s.node("a")
	timestamp := editAndLeave(t, a, "room", "kept/N")
	s.awaitArchived("room", "kept/N")
	crash(a)
	// The head becomes what the first Redis would have left if its clock were a day ahead.
	head, err := s.direct.Fetch(ctx, "room", nil)
	check(t, err)
	head.Place.Position = replog.ID{MS: uint64(time.Now().Add(24 * time.Hour).UnixMilli())}.String()
	check(t, s.direct.Writer("room").Write(ctx, archive.Update{Snapshot: oneKey(t, "kept/N", timestamp+1), Place: head.Place}))
	s.redis.RollBack(0)

	b := s.node("b")
	w := visit(t, b, "room", "w")
	w.awaitFrame(`"kept/N"`)
	w.drawn("after/N")
	s.awaitArchived("room", "after/N")
}
