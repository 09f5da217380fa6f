package archiver_test

import (
	"errors"
	"fmt"
	"log/slog"
	"strings"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/weftsync/weft/cluster/internal/archiver"
	"github.com/weftsync/weft/cluster/internal/redishealth"
	"github.com/weftsync/weft/cluster/internal/schema"
	"github.com/weftsync/weft/internal/driver"
	"github.com/weftsync/weft/internal/storage"
	"github.com/weftsync/weft/internal/text/setting"
	"github.com/weftsync/weft/room"
	"github.com/weftsync/weft/store/archive/archivetest"
)

// lease gives the node "b" a lease that does not expire.
func (s *testBackends) lease() {
	s.redis.ZAdd(s.ctx, keys.Leases(), redis.Z{Member: "b.1", Score: 1e15})
}

func (s *testBackends) admits(kept room.Storage) bool {
	env, _ := s.env("b")
	err := archiver.Admit(s.ctx, env, archiver.StoreOf(storage.Describe(kept), slog.Default()))
	if !errors.Is(err, redishealth.ErrUnfit) {
		s.check(err)
	}
	return err == nil
}

func TestRoomsGoColdOnlyOnceAllNodesHaveTheArchive(t *testing.T) {
	virtual(t, func(s *testBackends) {
		s.lease()
		n := s.start("a")
		n.leaveUnused("r")
		pass(2 * coldAfter)
		s.wantInRedis("r", true)
		if !s.admits(nil) {
			s.Error("nodes without the archive are shut out while such a node runs")
		}
		b, _ := s.env("b")
		s.check(archiver.Announce(s.ctx, b, archiver.StoreOf(storage.Describe(s.storage), slog.Default())))
		pass(coldAfter)
		s.wantInRedis("r", false)
		if s.admits(nil) {
			s.Error("a node without the archive may join")
		}
		if !s.admits(s.direct) || s.admits(s.newArchive(new(archivetest.Memory))) {
			s.Error("the archive's id does not decide who may join")
		}
	})
}

func TestWarmingAdmitsEveryNode(t *testing.T) {
	virtual(t, func(s *testBackends) {
		n := s.start("a")
		s.check(errors.Join(n.StopCooling(s.ctx), n.ResumeCooling(s.ctx)))
		if n.AllWarm(s.ctx) == nil || s.admits(nil) {
			s.Error("a warming that was undone counts")
		}
		s.check(errors.Join(n.StopCooling(s.ctx), n.AllWarm(s.ctx)))
		pass(interval)
		if !n.Warmed() || !s.admits(nil) || must(archiver.ID(s.ctx, s.redis, keys)) != "" {
			s.Errorf("Redis has %v", s.redis.HGetAll(s.ctx, keys.Archive()).Val())
		}
	})
}

func TestAnArchiveWithRoomsWaitsForNodesWithoutIt(t *testing.T) {
	virtual(t, func(s *testBackends) {
		foreign := func() (bool, error) {
			return archiver.HasForeignRooms(s.ctx, s.redis, keys, archiver.StoreOf(storage.Describe(s.storage), slog.Default()), setting.Spelling{})
		}
		if must(foreign()) {
			s.Error("an empty archive is foreign")
		}
		s.check(s.direct.Save(s.ctx, "r", document("k/N", 7)))
		if !must(foreign()) {
			s.Error("its room counts as a room of this Redis")
		}
		s.lease()
		if _, err := foreign(); err == nil || !strings.Contains(err.Error(), "nodes without the archive (b)") {
			s.Errorf("beside a node without it: %v", err)
		}
	})
}

func TestNodesWithoutTheArchiveLeaveAnEmptiedRedis(t *testing.T) {
	virtual(t, func(s *testBackends) {
		s.lease()
		a := s.start("a")
		go a.env.Lease.Others.Run(s.ctx, nil)
		s.check(a.env.Lease.Renew(s.ctx))
		b, _ := s.env("b")
		go archiver.Watch(s.ctx, b)
		a.leaveUnused("r")
		pass(interval)
		if err := a.CheckSafe(s.ctx); err != nil || len(b.Ended) > 0 {
			s.Fatalf("the nodes do not serve together: %v", err)
		}
		s.redis.Del(s.ctx, keys.Archive())
		if err := a.CheckSafe(s.ctx); !errors.As(err, new(*room.NotAsked)) || len(a.Troubles()) != 1 {
			s.Errorf("opening a room: %v, %q", err, a.Troubles())
		}
		if len(b.Ended) == 0 {
			s.Error("the node without the archive goes on")
		}
	})
}

func TestALostArchiveIsReplacedOnlyByAnEmptyArchive(t *testing.T) {
	virtual(t, func(s *testBackends) {
		a := s.start("a")
		drawn := a.leaveUnused("r")
		pass(interval)
		a.kill()

		s.storage = driver.UnreadableArchive{ArchiveID: s.direct.ID(), Why: errDown}
		reader := s.start("a")
		if _, err := reader.Fetch(s.ctx, "cold", nil); !errors.Is(err, archiver.ErrNotFetched) {
			s.Errorf("a cold room: %v", err)
		}
		pass(2 * coldAfter)
		s.wantInRedis("r", true)
		reader.kill()

		if err := archiver.Replace(s.ctx, s.redis, keys, archiver.StoreOf(storage.Describe(s.direct), slog.Default())); !errors.Is(err, redishealth.ErrUnfit) {
			s.Errorf("an archive with rooms: %v", err)
		}
		s.direct = s.newArchive(new(archivetest.Memory))
		s.check(archiver.Replace(s.ctx, s.redis, keys, archiver.StoreOf(storage.Describe(s.direct), slog.Default())))
		if s.admits(s.storage) || !s.admits(s.direct) {
			s.Error("the cluster still has the lost archive")
		}
		s.storage = s.direct
		s.start("b", func(c *archiver.Config) { c.ColdAfter = time.Hour })
		s.wantArchived("r", drawn)
		if s.redis.HGet(s.ctx, keys.Base(partition), "voids").Val() == "" {
			s.Error("the lost rooms would issue their timestamps again")
		}
	})
}

func TestMemosFollowRedisUnlessItHasLostThem(t *testing.T) {
	virtual(t, func(s *testBackends) {
		want := func(text string) {
			s.Helper()
			if got := fmt.Sprint(must(s.direct.Memos(s.ctx))); got != text {
				s.Errorf("the archive has %s, want %s", got, text)
			}
		}
		s.start("a").SetMemo(s.ctx, "first", "1")
		want("map[first:1]")
		pass(interval)

		s.setFault(down)
		s.redis.HDel(s.ctx, keys.Memos(), "first")
		s.redis.HSet(s.ctx, keys.Memos(), "second", "2", schema.MemosVersion, "next")
		pass(interval)
		s.setFault(nil)
		pass(interval)
		want("map[second:2]")

		s.redis.Del(s.ctx, keys.Memos())
		pass(interval)
		want("map[second:2]")
		if got := s.redis.HGet(s.ctx, keys.Memos(), "second").Val(); got != "2" {
			s.Errorf("Redis has %q", got)
		}
	})
}
