package replay

import (
	"context"
	"net/http"
	"net/http/httptest"
	"os"
	"testing"
	"time"

	"github.com/weftsync/weft/integration/local"
	"github.com/weftsync/weft/internal/testutil/poll"
	"github.com/weftsync/weft/internal/wire/canvas"
)

// startCrowd returns a crowd without users, on a node of its own.
func startCrowd(t *testing.T, m Manner) *Crowd {
	t.Helper()
	weft := os.Getenv("WEFT_BIN")
	if weft == "" {
		t.Skip("needs WEFT_BIN, which make test-client sets")
	}
	node, err := local.NewSingle(weft, t.TempDir(), "--dev")
	if err == nil {
		err = node.Start(t.Context())
	}
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(node.Stop)
	m.Servers, m.Token = []string{"ws://" + node.Addr}, func(string, string) string { return "any" }
	crowd, err := NewCrowd(t.Context(), m)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(crowd.Close)
	return crowd
}

func resize(t *testing.T, crowd *Crowd, users int) {
	t.Helper()
	if err := crowd.Resize(users); err != nil {
		t.Fatal(err)
	}
}

func TestCrowdReusesItsBoardsAndMayLeaveARoomHalfFull(t *testing.T) {
	crowd := startCrowd(t, Manner{Board: true})
	resize(t, crowd, 2*RoomSize)
	resize(t, crowd, 1)
	if filled, err := crowd.Fill(2*RoomSize+1, 0); len(filled) != 1 || err != nil {
		t.Errorf("%v were filled for one further room: %v", filled, err)
	}
	resize(t, crowd, RoomSize+2)
	crowd.Pause(time.Millisecond)
	r := crowd.Measure(func() {
		poll.Until(t, "some edits to arrive", func() bool { return crowd.window.Load().arrived.Load() > 100 })
	})
	if r.Delivered != 1 || int64(len(r.Lags)) < r.Frames/2 {
		t.Errorf("%v of the edits were delivered, and %d of %d frames have a lag", r.Delivered, len(r.Lags), r.Frames)
	}
}

func TestAnAckThatNeverComesIsStillTimed(t *testing.T) {
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	crowd, err := NewCrowd(ctx, Manner{})
	if err != nil {
		t.Fatal(err)
	}
	crowd.users = crowd.newUsers(activeRoomName, 0, 1)
	r := crowd.Measure(func() {
		u := crowd.users[0]
		u.conn, u.unacked = &canvas.Conn{}, []sentEdit{{at: crowd.window.Load().from}}
		poll.Until(t, "the clock to move", func() bool { return crowd.now() > u.unacked[0].at })
		cancel() // in place of the wait for the ack
	})
	if len(r.Acks) != 1 || r.Acks[0] < r.Duration {
		t.Errorf("acks = %v after %v", r.Acks, r.Duration)
	}
}

func TestRevisitIsTimedAsAJoin(t *testing.T) {
	crowd := startCrowd(t, Manner{Board: true})
	resize(t, crowd, 1)
	if r := crowd.Measure(crowd.users[0].revisit); len(r.Joins) != 1 {
		t.Errorf("joins = %v", r.Joins)
	}
}

func TestJoinThatNeverEndsIsStillTimed(t *testing.T) {
	dialed := make(chan struct{}, 1)
	silent := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		dialed <- struct{}{}
		<-r.Context().Done()
	}))
	defer silent.Close()
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	crowd, err := NewCrowd(ctx, Manner{
		ServerOf: func(string) string { return "ws://" + silent.Listener.Addr().String() },
		Token:    func(string, string) string { return "any" },
	})
	if err != nil {
		t.Fatal(err)
	}
	defer crowd.Close()
	crowd.users = crowd.newUsers(activeRoomName, 0, 1)
	u := crowd.users[0]
	u.ctx, u.leave = context.WithCancel(t.Context()) // the user outlasts the measurement
	r := crowd.Measure(func() {
		u.tasks.Go(u.revisit)
		<-dialed
		cancel() // in place of the wait for the join
	})
	if len(r.Joins) != 1 {
		t.Errorf("joins = %v", r.Joins)
	}
}

func TestCrowdCountsTheNotesThatARoomLacks(t *testing.T) {
	for _, module := range []bool{false, true} {
		crowd := startCrowd(t, Manner{Module: module, Notes: true})
		resize(t, crowd, 2*RoomSize)
		r := crowd.Measure(func() {
			poll.Until(t, "some edits to arrive", func() bool { return crowd.window.Load().arrived.Load() > 100 })
		})
		if len(r.Edits) <= 100 || len(r.Acks) == 0 || r.Closed > 0 {
			t.Errorf("module %v: %d edits were timed, and %d sockets closed", module, len(r.Edits), r.Closed)
		}
		if made, lost, err := crowd.Lost(); made == 0 || lost != 0 || err != nil {
			t.Errorf("module %v: %d of %d notes are lost: %v", module, lost, made, err)
		}
		crowd.users[0].room.notes.Add(1) // a note that never reached its room
		if _, lost, err := crowd.Lost(); lost != 1 || err != nil {
			t.Errorf("module %v: %d notes are lost, not one: %v", module, lost, err)
		}
	}
}
