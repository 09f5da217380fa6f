package edge

import (
	"context"
	"errors"
	"fmt"
	"reflect"
	"sync/atomic"
	"testing"

	"github.com/weftsync/weft/cluster/internal/clustertest"
	"github.com/weftsync/weft/cluster/internal/replog"
	"github.com/weftsync/weft/internal/testutil/poll"
	"github.com/weftsync/weft/internal/wire"
	"github.com/weftsync/weft/room"
)

// closeCounter is a socket that counts how often sockets were closed.
type closeCounter struct{ *atomic.Int64 }

func (closeCounter) Send(wire.Frame)    {}
func (c closeCounter) Close(wire.Close) { c.Add(1) }

// A query fails if its reply may have been lost.
func TestRequestEndsWhenAnswerIsLost(t *testing.T) {
	e, _ := offline(t, nil)
	done := make(chan error, 1)
	go func() {
		_, err := e.UrgentQuery(t.Context(), replog.Item{Kind: replog.ItemSessions, Room: "r"})
		done <- err
	}()
	for queried := false; !queried; {
		e.queriesMu.Lock()
		queried = len(e.queries) == 1
		e.queriesMu.Unlock()
	}
	e.Missed()
	if err := <-done; !errors.Is(err, ErrNoAnswer) {
		t.Errorf("%v", err)
	}
	e.config.MaxBufferBytes = 10 // the first query is still buffered
	if _, err := e.Query(t.Context(), replog.Item{Kind: replog.ItemRequest, Room: "r"}, false); !errors.Is(err, ErrOverloaded) {
		t.Errorf("%v", err)
	}
}

// After updates are lost, no session receives anything more, but the sockets close gradually. None
// stays open when the node shuts down.
func TestClosesAfterLostUpdatesArePaced(t *testing.T) {
	e, cancel := offline(t, func(c *Config) { c.DrainRate = 1 })
	const sessions = 30
	closed := closeCounter{new(atomic.Int64)}
	for n := range sessions {
		s, err := e.admit(fmt.Sprint("room", n%7), room.ConnectOptions{Client: "c", Socket: closed, Grant: writer})
		if err != nil {
			t.Fatal(err)
		}
		s.partition.mu.Lock()
		s.enterLocked()
		s.partition.mu.Unlock()
	}
	e.Missed()
	if n := e.Sessions(); n != 0 {
		t.Errorf("%d sessions still receive updates", n)
	}
	poll.Until(t, "a socket to close", func() bool { return closed.Load() > 0 })
	if n := closed.Load(); n == sessions {
		t.Error("all sockets closed at once")
	}
	cancel()
	e.env.Tasks.Wait()
	if n := closed.Load(); n != sessions {
		t.Errorf("%d sockets of %d closed in the end", n, sessions)
	}
}

func TestSomeSocketsClose(t *testing.T) {
	e, _ := offline(t, nil)
	recorders := map[*clustertest.RecordingSocket]bool{}
	for n := range 200 {
		socket := &clustertest.RecordingSocket{}
		s, err := e.admit(fmt.Sprint("room", n%70), room.ConnectOptions{Client: "c", Socket: socket})
		if err != nil {
			t.Fatal(err)
		}
		s.enterLocked()
		recorders[socket] = true
	}
	for want := 200; want > 0; {
		e.CloseSome(20)
		got := 0
		for socket := range recorders {
			if len(socket.Recorded()) == 0 {
				got++
			} else if socket.Recorded()[0] != "closed: "+closeRebalance.Reason {
				t.Fatalf("a socket received %q", socket.Recorded())
			}
		}
		if closed := want - got; closed > 20 || closed < 1 || int(e.Sessions()) != got || int(e.config.Counts.Rebalanced.Load()) != 200-got {
			t.Fatalf("of %d sockets, 20 of which were to close, %d are left, counted as %d", want, got, e.Sessions())
		}
		want = got
	}
	e.CloseSome(5)
}

func TestReadIsWithdrawnWhenItsCallerCancels(t *testing.T) {
	for reads, items := range map[bool]int{true: 2, false: 1} {
		e, _ := offline(t, nil)
		ctx, hangUp := context.WithCancel(t.Context())
		hangUp()
		if _, err := e.roundTrip(ctx, replog.Item{Kind: replog.ItemRequest, Room: "r"}, reads); !errors.Is(err, context.Canceled) {
			t.Fatal(err)
		}
		sent := e.partitions[replog.PartitionOf("r")].sender.Waiting
		if len(sent) != items || reads && !reflect.DeepEqual(sent[1], replog.Withdrawal(&sent[0])) {
			t.Errorf("reads is %v, and the edge sends %+v", reads, sent)
		}
	}
}
