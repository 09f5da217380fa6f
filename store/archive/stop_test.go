package archive_test

import (
	"context"
	"fmt"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/weftsync/weft/internal/flow"
	"github.com/weftsync/weft/room"
	"github.com/weftsync/weft/room/protocol"
	"github.com/weftsync/weft/store/archive"
	"github.com/weftsync/weft/store/archive/archivetest"
)

// addToRooms adds a component to each of the first rooms.
func (n *oneNode) addToRooms(rooms int, key string, saved bool) {
	for i := range rooms {
		if n.add(fmt.Sprint(i), key); saved {
			n.must(n.Flush(n.t.Context(), fmt.Sprint(i)))
		}
	}
}

// roomsHave checks the number of components that the archive has of each of the first rooms.
func (s *site) roomsHave(rooms, components int) {
	s.t.Helper()
	s.intercept(nil)
	for i := range rooms {
		doc, err := s.Load(s.t.Context(), fmt.Sprint(i))
		succeeds(s.t, err)
		equals(s.t, fmt.Sprint("components of room ", i), doc.Len(), components)
	}
}

// moveAway makes every request slow.
func (s *site) moveAway() {
	s.intercept(func(_, _ string, call func() error) error {
		time.Sleep(300 * time.Millisecond)
		return call()
	})
}

func TestStopDoesNotWaitForUnchangedRooms(t *testing.T) {
	const rooms, edited = 300, 5
	for name, idleFor := range map[string]time.Duration{"in memory": 0, "about to leave memory": time.Minute} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				s := newSite(t)
				n := startOneNode(t, s.config.Backend, room.Config{})
				n.addToRooms(rooms, "a", true)
				time.Sleep(idleFor / 2)
				n.addToRooms(edited, "b", false)
				s.moveAway()
				time.Sleep(idleFor / 2)
				synctest.Wait()
				s.requests()
				ctx, cancel := context.WithTimeout(t.Context(), 8*time.Second)
				defer cancel()
				n.must(n.CloseAll(ctx, protocol.CloseRestart))
				n.must(n.single.Close(ctx))
				if reads := s.requests()["get"]; reads > rooms/2 {
					t.Errorf("the stop took %d reads", reads)
				}
				s.roomsHave(edited, 2)
				equals(t, "timestamp after a clean stop", startOneNode(t, s.memory, room.Config{}).add("0", "c"), 3)
			})
		})
	}
}

func TestStopIsCleanThoughAReadBackHangs(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var hangs atomic.Bool
		b := new(archivetest.Memory)
		n := startOneNode(t, archivetest.Intercepted{Backend: b, Around: func(ctx context.Context, op, key string, call func() error) error {
			if hangs.Load() && op == "get" && strings.HasPrefix(key, "data/") {
				flow.Sleep(ctx, time.Hour, nil)
			}
			return call()
		}}, room.Config{})
		n.add("r", "a")
		hangs.Store(true)
		n.must(n.stop())
		equals(t, "timestamp after a clean stop", startOneNode(t, b, room.Config{}).add("r", "b"), 2)
	})
}

func TestStopWritesAllRoomsAgainIfTheArchiveWentBack(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const rooms = 30 // more than are read back
		s := newSite(t)
		n := startOneNode(t, s.config.Backend, room.Config{})
		n.addToRooms(rooms, "a", true)
		earlier := s.memory.Clone()
		time.Sleep(time.Second)
		n.addToRooms(rooms, "b", true)
		s.memory.Restore(earlier)
		s.moveAway()
		n.must(n.stop())
		s.roomsHave(rooms, 2)
	})
}

func TestStopMendsADamagedRoom(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newSite(t)
		n := startOneNode(t, s.config.Backend, room.Config{})
		n.addToRooms(1, "a", true)
		s.set(archive.HeadKey("0"), []byte("damaged"))
		n.must(n.stop())
		s.roomsHave(1, 1)
	})
}
