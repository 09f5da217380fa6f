package cluster

import (
	"context"
	"errors"
	"strings"
	"sync"
	"testing"

	"github.com/weftsync/weft/internal/testutil/poll"
	"github.com/weftsync/weft/room"
	"github.com/weftsync/weft/room/protocol"
)

// leaveBeforeARequestEnds stops both nodes while a request to the first is in progress. It returns a room of each, once no
// partition has an owner. finish ends the request, and returns the result of the first node's stop.
func leaveBeforeARequestEnds(t *testing.T, a, b *Node) (rooms []string, finish func() error) {
	t.Helper()
	rooms = []string{roomOf(a), roomOf(b)}
	for _, id := range rooms {
		_, err := a.Create(t.Context(), id, notes(t, "old", 1))
		check(t, err)
	}
	done, _ := a.config.env.Requests.Begin()
	ctx, cancel := context.WithTimeout(t.Context(), poll.Timeout)
	var leaving sync.WaitGroup
	var err error
	leaving.Go(func() { err = a.Leave(ctx, protocol.CloseRestart) })
	finish = sync.OnceValue(func() error {
		defer cancel()
		done()
		leaving.Wait()
		return err
	})
	t.Cleanup(func() { _ = finish() })
	poll.Until(t, "the handover", func() bool { return a.Stats().OwnedPartitions == 0 })
	leave(t, b)
	return rooms, finish
}

func TestRequestFinishesWhenAllNodesStop(t *testing.T) {
	s := newTestBackends(t)
	a, b, _ := pair(t, s.redis.Addr, s.config("a", neverWrites), s.config("b", neverWrites))
	rooms, finish := leaveBeforeARequestEnds(t, a, b)
	for _, id := range rooms {
		_, err := a.Restore(t.Context(), id, room.Restore{Document: notes(t, "new", 1)})
		check(t, err)
	}
	check(t, a.Flush(t.Context(), rooms[0]))
	check(t, finish())
	for _, id := range rooms {
		if text := s.document(id); !strings.Contains(text, "new0/Note") {
			t.Errorf("the archive has %q", text)
		}
	}
}

func TestRequestFailsWhenAllNodesAndRedisStop(t *testing.T) {
	s := newTestBackends(t)
	withoutArchive := func(c *Config) { c.Storage = nil }
	a, b, _ := pair(t, s.redis.Addr, s.config("a", withoutArchive), s.config("b", withoutArchive))
	rooms, _ := leaveBeforeARequestEnds(t, a, b)
	s.redis.Server.Kill()
	if _, err := a.Document(t.Context(), rooms[0]); !errors.Is(err, ErrNoAnswer) && !errors.Is(err, ErrLeft) {
		t.Errorf("the request ends with %v", err)
	}
}
