package archiver_test

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/weftsync/weft/cluster/internal/archiver"
	"github.com/weftsync/weft/cluster/internal/replog"
	"github.com/weftsync/weft/internal/engine/meta"
	"github.com/weftsync/weft/room"
	"github.com/weftsync/weft/store"
)

func TestAnUnusedRoomGoesColdAndComesBack(t *testing.T) {
	eachStore(t, func(s *testBackends) {
		n := s.start("a")
		drawn := n.leaveUnused("r")
		pass(coldAfter - time.Second)
		s.wantInRedis("r", true)
		pass(coldAfter / 2)
		s.wantInRedis("r", false)
		s.wantArchived("r", drawn)

		r := n.open("r")
		s.wantInRedis("r", true)
		if next := r.draw("more/N"); next.Len() != 2 || next.Timestamp() <= drawn.Timestamp() {
			s.Errorf("%s follows %s", textOf(next), textOf(drawn))
		}
		if got := n.Status(); got.Cooled != 1 || got.Fetched != 1 {
			s.Errorf("%+v", got)
		}
	})
}

func TestUnusedRoomGoesColdAmongRoomsInUse(t *testing.T) {
	virtual(t, func(s *testBackends) {
		n := s.start("a")
		n.leaveUnused("unused")
		for i := range 120 { // more than a page of the listing
			n.open(fmt.Sprint("in use ", i))
		}
		pass(2 * coldAfter)
		s.wantInRedis("unused", false)
	})
}

func TestARoomStaysInRedis(t *testing.T) {
	for while, begin := range map[string]func(*testBackends, *node) (end func()){
		"its owner has it in memory": func(_ *testBackends, n *node) func() {
			n.Pin("r")
			return n.evict
		},
		"it has sessions": func(s *testBackends, _ *node) func() {
			s.redis.SAdd(s.ctx, keys.Live(partition), "r")
			return func() { s.redis.Del(s.ctx, keys.Live(partition)) }
		},
		"the log has its entries": func(s *testBackends, n *node) func() {
			s.redis.HDel(s.ctx, keys.Base(partition), "position")
			return n.trim
		},
		"the archive is down": func(s *testBackends, _ *node) func() {
			s.setFault(down)
			return func() { s.setFault(nil) }
		},
		"an operator keeps rooms warm": func(s *testBackends, n *node) func() {
			s.check(n.StopCooling(s.ctx))
			return func() { s.check(n.ResumeCooling(s.ctx)) }
		},
		"it is opened during its verification": func(s *testBackends, n *node) func() {
			release := s.blockHeads("get")
			pass(coldAfter + time.Second)
			n.Pin("r")
			release()
			return n.evict
		},
		"an operator steps in during its verification": func(s *testBackends, n *node) func() {
			release := s.blockHeads("get")
			pass(coldAfter + time.Second)
			s.check(n.StopCooling(s.ctx))
			release()
			return func() { s.check(n.ResumeCooling(s.ctx)) }
		},
	} {
		t.Run(while, func(t *testing.T) {
			virtual(t, func(s *testBackends) {
				n := s.start("a")
				n.leaveUnused("r")
				pass(interval)
				end := begin(s, n)
				pass(2 * coldAfter)
				s.wantInRedis("r", true)
				end()
				pass(coldAfter)
				s.wantInRedis("r", false)
			})
		})
	}
}

func TestAnotherDocumentIsReplacedBeforeTheRoomGoesCold(t *testing.T) {
	eachStore(t, func(s *testBackends) {
		drawn := s.start("a").leaveUnused("r")
		pass(interval)
		s.check(s.direct.Save(s.ctx, "r", altered(drawn)))
		pass(2 * coldAfter)
		s.wantInRedis("r", false)
		s.wantArchived("r", drawn)
	})
}

// altered returns a document whose component has another key. Its timestamp and record are the same.
func altered(s *room.Snapshot) *room.Snapshot {
	return must(room.ParseSnapshot([]byte(strings.ReplaceAll(textOf(s), "k/N", "x/N"))))
}

// faulty is a storage that corrupts the documents that it is given.
type faulty struct {
	room.Storage
	corrupt func(*room.Snapshot) *room.Snapshot
}

func (f faulty) Save(ctx context.Context, id string, s *room.Snapshot) error {
	return f.Storage.Save(ctx, id, f.corrupt(s))
}

func TestAFaultyStorageNeverHasTheOnlyCopy(t *testing.T) {
	for name, corrupt := range map[string]func(*room.Snapshot) *room.Snapshot{
		"stores another document": altered,
		"panics":                  func(*room.Snapshot) *room.Snapshot { panic("a bug") },
	} {
		t.Run(name, func(t *testing.T) {
			virtual(t, func(s *testBackends) {
				s.storage = faulty{new(store.Memory), corrupt}
				n := s.start("a")
				n.leaveUnused("r")
				pass(2 * coldAfter)
				s.wantInRedis("r", true)
				if n.Status().Failures == 0 {
					s.Error("no failure is counted")
				}
			})
		})
	}
}

func TestStorageMayEncodeValuesDifferently(t *testing.T) {
	virtual(t, func(s *testBackends) {
		s.storage = faulty{new(store.Memory), func(d *room.Snapshot) *room.Snapshot {
			return must(room.ParseSnapshot([]byte(strings.ReplaceAll(textOf(d), "<", `\u003c`))))
		}}
		n := s.start("a")
		r := n.open("r")
		r.write("tag/N", "<")
		r.save()
		n.leaveUnused("r")
		pass(2 * coldAfter)
		s.wantInRedis("r", false)
	})
}

func TestARoomFromAnotherRedisTakesItsTimestampsFromTheClock(t *testing.T) {
	virtual(t, func(s *testBackends) {
		a := s.start("a")
		a.leaveUnused("r")
		pass(interval)
		a.kill()
		s.redis.FlushAll(s.ctx)
		lost := meta.Clock(time.Now())
		if next := s.start("b").open("r").draw("more/N"); next.Len() != 2 || next.Timestamp() < lost {
			s.Errorf("the room is %s", textOf(next))
		}
	})
}

func TestARoomThatCannotBeReadGetsNoCheckpoint(t *testing.T) {
	virtual(t, func(s *testBackends) {
		s.check(s.direct.Save(s.ctx, "r", document("k/N", 7)))
		n := s.start("a")
		_, _, err := n.Thaw(s.ctx, "r", replog.PartitionCheckpoint{}, func(int) error { return room.ErrNoMemory })
		if !errors.Is(err, room.ErrNoMemory) || errors.Is(err, archiver.ErrNotFetched) || n.Status().Err != nil {
			s.Errorf("without memory: %v, %+v", err, n.Status())
		}
		s.setFault(down)
		if _, _, err := n.Thaw(s.ctx, "r", replog.PartitionCheckpoint{}, nil); !errors.Is(err, archiver.ErrNotFetched) || n.Status().Err == nil {
			s.Errorf("during an outage: %v, %+v", err, n.Status())
		}
		s.wantInRedis("r", false)
		s.setFault(nil)
		if pass(interval); n.Status().Err != nil {
			s.Errorf("after the outage: %+v", n.Status())
		}
	})
}

func TestWaitForMemoryDoesNotCountAsTimeout(t *testing.T) {
	virtual(t, func(s *testBackends) {
		s.check(s.direct.Save(s.ctx, "r", document("k/N", 7)))
		n := s.start("a")
		s.setFault(func(ctx context.Context, _, _ string) error { return ctx.Err() })
		_, err := n.Fetch(s.ctx, "r", func(int) error { pass(time.Minute); return nil })
		s.check(err)
	})
}

func TestReadsOfAnUnresponsiveArchiveFailImmediately(t *testing.T) {
	virtual(t, func(s *testBackends) {
		n := s.start("a")
		read := func(id string, want error, wait time.Duration) {
			s.Helper()
			began := time.Now()
			if _, err := n.Fetch(s.ctx, id, nil); !errors.Is(err, want) || time.Since(began) != wait {
				s.Errorf("room %s after %v: %v", id, time.Since(began), err)
			}
		}
		s.setFault(hangs)
		read("slow", archiver.ErrNotFetched, 5*time.Second)
		s.setFault(nil)
		read("slow", archiver.ErrNotFetched, 0)
		read("other", nil, 0)
		pass(interval)
		read("slow", nil, 0)

		s.setFault(hangs)
		read("slow", archiver.ErrNotFetched, 5*time.Second)
		pass(interval)
		read("other", archiver.ErrNotFetched, 0)
		s.setFault(nil)
		pass(interval)
		read("other", nil, 0)
	})
}
