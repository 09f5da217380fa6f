package roomhttp

import (
	"context"
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/weftsync/weft/internal/budget"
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
		m := room.NewManager(room.Config{Storage: single, Budget: b, MaxSaves: 2})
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
		end := b.Occupy(256 << 20)
		defer end()
		test(t, m, end)
	})
}

func TestDeletionOfLargeRoomWaitsForNoOtherWork(t *testing.T) {
	besideLargeWork(t, map[string]int{"large": 20_000}, func(t *testing.T, m *room.Manager, _ func()) {
		ctx, cancel := context.WithTimeout(t.Context(), time.Second) // virtual
		defer cancel()
		mustSucceed(t, m.Erase(ctx, "large", 0, room.Guard{}))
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
