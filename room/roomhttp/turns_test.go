package roomhttp

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/weftsync/weft/internal/driver"
	"github.com/weftsync/weft/internal/memory/budget"
	"github.com/weftsync/weft/room"
	"github.com/weftsync/weft/room/protocol"
	"github.com/weftsync/weft/store/archive"
	"github.com/weftsync/weft/store/archive/archivetest"
)

func mustSucceed(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// besideLargeWork runs a test on a node with an archive and two save slots. Its rooms have some components each, and other
// work takes all of its memory until end is called.
func besideLargeWork(t *testing.T, rooms map[string]int, test func(t *testing.T, m *room.Manager, end func())) {
	synctest.Test(t, func(t *testing.T) {
		config := archive.Config{Backend: new(archivetest.Memory)}
		_, err := archive.Init(t.Context(), config)
		mustSucceed(t, err)
		a, err := archive.Open(t.Context(), config)
		mustSucceed(t, err)
		single, err := a.Single(t.Context(), archive.SingleConfig{})
		mustSucceed(t, err)
		defer func() { mustSucceed(t, single.Close(context.Background())) }()
		b := budget.New(256 << 20)
		m := room.NewManager(driver.Within(driver.NewEnv("", b), room.Config{Storage: single, MaxSaves: 2}))
		defer func() { mustSucceed(t, m.CloseAll(context.Background(), protocol.CloseRestart)) }()
		for id, keys := range rooms {
			var state []string
			for i := range keys {
				state = append(state, fmt.Sprintf(`"%036d/block":{"_exists":true,"a":1,"b":2,"c":3,"d":4,"e":5,"f":6,"g":7,"h":8}`, i))
			}
			s, err := room.ParseSnapshot([]byte(`{"timestamp":1,"state":{` + strings.Join(state, ",") + `}}`))
			mustSucceed(t, err)
			_, err = m.Create(t.Context(), id, s)
			mustSucceed(t, err)
		}
		other, _ := b.Acquire(t.Context(), budget.Ask{Class: budget.GoesAhead, For: budget.Work, Bytes: 256 << 20})
		end := other.Release
		defer end()
		test(t, m, end)
	})
}

func TestDeletionOfLargeRoomWaitsForOtherLargeWork(t *testing.T) {
	besideLargeWork(t, map[string]int{"large": 20_000, "small": 10}, func(t *testing.T, m *room.Manager, end func()) {
		erased := make(chan string, 2)
		for _, id := range []string{"large", "small"} {
			go func() { erased <- fmt.Sprint(id, " ", m.Erase(t.Context(), id, 0, room.Guard{})) }()
		}
		time.Sleep(time.Second) // virtual
		if synctest.Wait(); len(erased) != 1 || <-erased != "small <nil>" {
			t.Fatal("only the small room should be erased so far")
		}
		end()
		if got := <-erased; got != "large <nil>" {
			t.Error(got)
		}
	})
}

func TestDeletionGoesAheadIfOtherWorkNeverEnds(t *testing.T) {
	besideLargeWork(t, map[string]int{"large": 20_000, "other": 20_000}, func(t *testing.T, m *room.Manager, _ func()) {
		mustSucceed(t, m.CloseRoom(t.Context(), "large"))                 // so it waits for its load too
		ctx, cancel := context.WithTimeout(t.Context(), operationTimeout) // virtual
		defer cancel()
		mustSucceed(t, m.Erase(ctx, "large", 0, room.Guard{}))
	})
}

func TestDeletionThatIsGivenUpDeletesNothing(t *testing.T) {
	besideLargeWork(t, map[string]int{"large": 20_000}, func(t *testing.T, m *room.Manager, end func()) {
		ctx, cancel := context.WithTimeout(t.Context(), time.Second) // virtual
		defer cancel()
		if err := m.Delete(ctx, "large", 0); !errors.As(err, new(*room.NotAsked)) {
			t.Errorf("the deletion: %v", err)
		}
		end()
		_, err := m.Info(t.Context(), "large")
		mustSucceed(t, err)
		mustSucceed(t, m.CloseRoom(t.Context(), "large"))
		if _, loaded := m.Existing("large"); loaded {
			t.Error("the room is still kept in memory for the deletion")
		}
	})
}

func TestRoomStaysInMemoryWhileItsDeletionWaits(t *testing.T) {
	besideLargeWork(t, map[string]int{"large": 20_000}, func(t *testing.T, m *room.Manager, end func()) {
		closed, deleted := make(chan error), make(chan error)
		go func() { closed <- m.CloseRoom(t.Context(), "large") }()
		time.Sleep(35 * time.Second) // virtual; so the read-back stops waiting first
		go func() { deleted <- m.Delete(t.Context(), "large", 0) }()
		mustSucceed(t, <-closed)
		if _, loaded := m.Existing("large"); !loaded {
			t.Error("the room was evicted")
		}
		end()
		mustSucceed(t, <-deleted)
	})
}

func TestRoomsThatWaitToBeReadBackHoldUpNoSave(t *testing.T) {
	besideLargeWork(t, map[string]int{"a": 3300, "b": 3300}, func(t *testing.T, m *room.Manager, end func()) {
		closed := make(chan error, 2)
		for _, id := range []string{"a", "b"} {
			go func() { closed <- m.CloseRoom(t.Context(), id) }()
		}
		synctest.Wait()
		_, err := m.Create(t.Context(), "new", nil)
		mustSucceed(t, err)
		if synctest.Wait(); len(closed) > 0 {
			t.Error("a room was read back beside the other work, or before the new room was saved")
		}
		end()
		mustSucceed(t, <-closed)
		mustSucceed(t, <-closed)
	})
}

func TestRoomIsNotReadBackBesideTheLongestRequest(t *testing.T) {
	besideLargeWork(t, map[string]int{"large": 20_000}, func(t *testing.T, m *room.Manager, end func()) {
		closed := make(chan error, 1)
		go func() { closed <- m.CloseRoom(t.Context(), "large") }()
		time.Sleep(operationTimeout) // virtual
		if synctest.Wait(); len(closed) > 0 {
			t.Error("the room was read back beside the request")
		}
		end()
		mustSucceed(t, <-closed)
	})
}
