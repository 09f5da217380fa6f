package archiver_test

import (
	"context"
	"fmt"
	"sync/atomic"
	"testing"
	"time"

	"github.com/weftsync/weft/cluster/internal/archiver"
	"github.com/weftsync/weft/internal/engine/request"
)

// startWithShortage starts a node on which no room goes cold by age. Its Redis is short of memory once the flag is set.
func (s *testBackends) startWithShortage() (*node, *atomic.Bool) {
	short := new(atomic.Bool)
	return s.start("a", func(c *archiver.Config) {
		c.ColdAfter, c.RedisIsShort = time.Hour, func(int) bool { return short.Load() }
	}), short
}

func TestDamagedRoomsKeepNoYoungerRoomInAShortRedis(t *testing.T) {
	virtual(t, func(s *testBackends) {
		n, short := s.startWithShortage()
		const damaged = 40 // more than are cooled at once
		for i := range damaged {
			n.leaveUnused(fmt.Sprint(i))
		}
		n.leaveUnused("youngest")
		pass(interval)
		for i := range damaged {
			pages := s.checkpoints.RoomKeys(partition, fmt.Sprint(i))[1]
			s.check(s.redis.Del(s.ctx, pages).Err())
		}
		short.Store(true)
		pass(interval)
		s.wantInRedis("youngest", false)
		s.wantInRedis("0", true)
	})
}

func TestRoomWithSessionsCostsNoReadsInAShortRedis(t *testing.T) {
	virtual(t, func(s *testBackends) {
		n, short := s.startWithShortage()
		n.leaveUnused("r")
		pass(interval)
		s.check(s.redis.SAdd(s.ctx, keys.Live(partition), "r").Err()) // a new owner loads it only when one of them acts
		var reads atomic.Int64
		s.setFault(func(_ context.Context, op, key string) error {
			if op == "get" && isHead(key) {
				reads.Add(1)
			}
			return nil
		})
		pass(interval)
		usual := reads.Swap(0) // the lease watches the latest write
		short.Store(true)
		if pass(interval); reads.Load() > usual {
			s.Errorf("its head was read %d times instead of %d", reads.Load(), usual)
		}
	})
}

func TestDeletionAsksForACheckpointAtOnce(t *testing.T) {
	virtual(t, func(s *testBackends) {
		n := s.start("a")
		r := n.open("r")
		r.draw("k/N")
		r.save()
		r.apply(request.NewDelete(time.Minute))
		if pass(0); !n.NeedsCheckpoint("r") || !n.woken.Load() {
			s.Error("the document stays in Redis until the next save")
		}
	})
}
