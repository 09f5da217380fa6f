package cluster

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"net/http"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/weftsync/weft/cluster/internal/redisx"
	"github.com/weftsync/weft/internal/driver"
	"github.com/weftsync/weft/internal/testutil/poll"
	"github.com/weftsync/weft/room"
)

// idlesQuickly shortens the time for which an owner keeps any room.
func idlesQuickly(c *Config) {
	c.recentFor, c.SaveInterval = always(50*time.Millisecond), 50*time.Millisecond
}

// bulkRoom returns a document of about the given size, which does not compress.
func bulkRoom(t *testing.T, bytes int) *room.Snapshot {
	var text strings.Builder
	for text.Len() < bytes {
		text.WriteString(rand.Text())
	}
	s, err := room.ParseSnapshot(fmt.Appendf(nil, `{"timestamp":1,"state":{"n/Note":{"_exists":true,"text":%q}}}`, text.String()))
	check(t, err)
	return s
}

func (s *testBackends) usedMemory() int64 {
	used, _ := redisx.Memory(redisx.ParseInfo(s.redis.Info(s.t.Context(), "memory").Val()))
	return used
}

func TestRoomOfABackendGoesColdTheFirstTime(t *testing.T) {
	s, ctx := newTestBackends(t), t.Context()
	n := s.node("a", idlesQuickly)
	write := func(id string) {
		_, err := n.Write(ctx, id, room.Write{Patches: []byte(`[{"k/N":{"_exists":true}}]`)})
		check(t, err)
	}
	create := func(id string) {
		_, err := n.Create(ctx, id, nil)
		check(t, err)
		write(id)
	}
	editAndLeave(t, n, "drawn", "k/N")
	create("returning")
	s.awaitCold("returning")
	write("returning")
	check(t, n.Flush(ctx, "returning"))
	for i := range 3 { // each is a further chance for the others to go cold
		create(fmt.Sprint("later", i))
		s.awaitCold(fmt.Sprint("later", i))
	}
	if !s.inRedis("drawn") || !s.inRedis("returning") {
		t.Errorf("in Redis: a client's room %t, a room that has returned %t", s.inRedis("drawn"), s.inRedis("returning"))
	}
}

func TestOldestRoomsGoColdWhileRedisIsShort(t *testing.T) {
	s := newTestBackends(t)
	n := s.node("a", idlesQuickly)
	const rooms, roomBytes = 4 * 16, 200 << 10 // several times as many as are cooled at once
	name := func(i int) string { return fmt.Sprint("room", i) }
	for i := range rooms {
		w := visit(t, n, name(i), "w")
		_, err := n.Restore(t.Context(), name(i), room.Restore{Document: bulkRoom(t, roomBytes)})
		check(t, err)
		w.session.Leave()
		_, err = n.Info(t.Context(), name(i)) // follows the leave in the log
		check(t, err)
	}
	poll.Until(t, "the rooms to leave memory", func() bool { return n.Stats().Rooms == 0 })
	setMaxMemory(t, s.redis.Client, (s.usedMemory()+rooms/2*roomBytes)*8/7) // half of the rooms' size is free
	s.awaitCold(name(0), name(1))
	poll.Until(t, "Redis to have space", func() bool { return !n.current.Load().Headroom.Of(t.Context(), 0).Short() })
	if !s.inRedis(name(rooms - 1)) {
		t.Error("the room that was used last has gone cold")
	}
}

func TestBulkJobsOfManyTimesRedisLeaveSpaceForEdits(t *testing.T) {
	s, ctx := newTestBackends(t), t.Context()
	savesInTime := func(c *Config) { c.SaveInterval = 250 * time.Millisecond }
	a := s.node("a", idlesQuickly, savesInTime)
	b := s.node("b", idlesQuickly, savesInTime, func(c *Config) { c.Join = []string{a.current.Load().gossip.Address().String()} })
	const limit, roomBytes = 24 << 20, 192 << 10
	setMaxMemory(t, s.redis.Client, limit)
	for _, n := range []*Node{a, b} {
		poll.Until(t, "the limit and the other node to be known", func() bool {
			i := n.current.Load()
			return i.Headroom.Of(ctx, 0).MaxMemory() == limit && len(i.members()) == 2
		})
	}
	user := visit(t, a, "another customer's", "user")
	var edits atomic.Int64
	each := func(call func(n *Node, id string) error) {
		var job errgroup.Group
		job.SetLimit(8)
		for i := range 2 * limit / roomBytes {
			job.Go(func() (err error) {
				n := []*Node{a, b}[i%2]
				for err = driver.ErrRedisShort; errors.Is(err, driver.ErrRedisShort); {
					err = call(n, fmt.Sprint("bulk", i))
				}
				if troubles := n.current.Load().Headroom.Full(); len(troubles) > 0 {
					return errors.New(troubles[0])
				}
				return err
			})
			user.drawn(fmt.Sprint("k", edits.Add(1)))
		}
		check(t, job.Wait())
	}
	document := bulkRoom(t, roomBytes)
	each(func(n *Node, id string) error {
		_, err := n.Create(ctx, id, document)
		return err
	})
	each(func(n *Node, id string) error {
		_, err := n.Write(ctx, id, room.Write{Patches: []byte(`[{"n/Note":{"x":1}}]`)})
		return err
	})
	if _, err := a.Create(ctx, "too large", bulkRoom(t, limit/2)); !errors.Is(err, room.ErrNoSpace) {
		t.Errorf("a room that can never fit: %v", err)
	}
}

func TestDeletionsAndModerationDoNotWaitForSpace(t *testing.T) {
	s, ctx := newTestBackends(t), t.Context()
	n := s.node("a", idlesQuickly, waitsForever)
	ids := []string{"written", "banned", "subject", "deleted", "erased", "unbanned", "granted"}
	for _, id := range ids {
		_, err := n.Create(ctx, id, bulkRoom(t, 100))
		check(t, errors.Join(err, n.Ban(ctx, id, "pardoned", time.Hour, "")))
	}
	s.awaitCold(ids...)
	s.makeScarce(n)

	check(t, errors.Join(n.Ban(ctx, "banned", "troll", time.Hour, ""), n.Delete(ctx, "deleted", time.Hour), n.Erase(ctx, "erased", time.Hour, room.Guard{})))
	check(t, n.Moderate(ctx, "subject", room.Measure{Subject: "troll", Ban: true}, time.Hour))
	for id, call := range map[string]string{"unbanned": "DELETE /bans/pardoned", "granted": `PUT /subjects/u/grant {"permissions":"readonly","ttl":"1h"}`} {
		if w := callAPI(ctx, t, n, id, call); w.Code >= http.StatusMultipleChoices {
			t.Errorf("%s: %d %s", call, w.Code, w.Body)
		}
	}
	_, err := n.Create(ctx, "empty", nil)
	check(t, err)
	write := func(ctx context.Context) error {
		_, err := n.Write(ctx, "written", room.Write{Patches: []byte(`[{"n/Note":{"x":1}}]`)})
		return err
	}
	if err := write(ctx); !errors.Is(err, driver.ErrRedisShort) || s.inRedis("written") {
		t.Errorf("got %v", err)
	}
	checkReportsShortage(t, n)
	check(t, s.redis.Del(ctx, "other data").Err())
	poll.Until(t, "the write to be admitted", func() bool { return write(ctx) == nil })
}

func TestBanCountsForFilesAfterItsRoomHasGoneColdEarly(t *testing.T) {
	s, ctx := newTestBackends(t), t.Context()
	n := s.node("a", idlesQuickly)
	_, err := n.Driver().Standing(ctx, "r") // which caches the outline
	check(t, errors.Join(err, n.Ban(ctx, "r", "troll", time.Hour, "")))
	s.awaitCold("r")
	if standing, err := n.Driver().Standing(ctx, "r"); err != nil || len(standing.Bans) != 1 {
		t.Errorf("the bans are %+v, %v", standing.Bans, err)
	}
}

func TestEventLeavesARoomCold(t *testing.T) {
	s, ctx := newTestBackends(t), t.Context()
	n := s.node("a", idlesQuickly)
	for _, id := range []string{"r", "deleted"} {
		_, err := n.Create(ctx, id, bulkRoom(t, 100))
		check(t, err)
	}
	_, err := n.Create(ctx, "empty", nil)
	check(t, errors.Join(err, n.Delete(ctx, "deleted", time.Hour)))
	s.awaitCold("r", "empty", "deleted")
	for id, want := range map[string]error{"r": nil, "empty": nil, "deleted": room.ErrNoRoom, "unknown": room.ErrNoRoom} {
		if err := n.Say(ctx, id, []byte(`{}`)); !errors.Is(err, want) || s.inRedis(id) {
			t.Errorf("%s: %v; in Redis: %t", id, err, s.inRedis(id))
		}
	}
	w := visit(t, n, "r", "w")
	check(t, n.Say(ctx, "r", []byte(`{"said":1}`)))
	w.awaitFrame(`"said":1`)
}

func TestNothingGoesColdEarlyAfterWarm(t *testing.T) {
	s, ctx := newTestBackends(t), t.Context()
	n := s.node("a", idlesQuickly)
	_, err := n.Create(ctx, "r", bulkRoom(t, 100))
	check(t, err)
	s.awaitCold("r")
	_, _, err = n.Warm(ctx, "")
	check(t, err)
	_, err = n.Create(ctx, "new", bulkRoom(t, 100))
	check(t, errors.Join(err, n.Flush(ctx, "new")))
	setMaxMemory(t, s.redis.Client, s.usedMemory())
	poll.Until(t, "Redis to be short, and the rooms to leave memory", func() bool {
		return n.current.Load().Headroom.Of(ctx, 0).Short() && n.Stats().Rooms == 0
	})
	setMaxMemory(t, s.redis.Client, 0)
	_, _, err = n.Warm(ctx, "") // which waits for all coolings to end
	if check(t, err); !s.inRedis("r") || !s.inRedis("new") || n.stats.archive.Cooled.Load() != 1 {
		t.Errorf("rooms have gone cold %d times", n.stats.archive.Cooled.Load())
	}
}
