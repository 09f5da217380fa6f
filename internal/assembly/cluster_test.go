package assembly

import (
	"context"
	"errors"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/weftsync/weft/authz"
	"github.com/weftsync/weft/cluster"
	"github.com/weftsync/weft/internal/driver"
	"github.com/weftsync/weft/internal/storage"
	"github.com/weftsync/weft/internal/wire"
	"github.com/weftsync/weft/room"
	"github.com/weftsync/weft/wsconn"
)

type kept = storage.Memos

// fakeNode records its calls and delegates Leave to a function.
type fakeNode struct {
	room.Host
	kept
	leave func(ctx context.Context) error
	left  []wire.Close
}

func (f *fakeNode) Driver() driver.Host { return driver.Host{} }

func (f *fakeNode) Connect(context.Context, string, room.ConnectOptions) (room.Session, error) {
	return nil, room.ErrClosed
}

func (f *fakeNode) Leave(ctx context.Context, c wire.Close) error {
	f.left = append(f.left, c)
	return f.leave(ctx)
}

// Rooms are handed over within the configured time, while the sockets are still open. No new
// sockets are accepted meanwhile.
func TestSharedRoomsAreHandedOverBeforeExit(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		node := &fakeNode{}
		sockets, err := wsconn.NewServer(wsconn.Config{Rooms: node, Authorizer: authz.Insecure{}})
		if err != nil {
			t.Fatal(err)
		}
		n := &Node{Config: Config{Env: driver.NewEnv("", nil)}, rooms: &sharedRooms{clusterNode: node, ended: func() {}}, sockets: sockets, stop: func() {}}
		ready, taken := "", 0
		node.leave = func(ctx context.Context) error {
			ready = strings.Join(n.Health.Problems(), ", ")
			answer, r := httptest.NewRecorder(), httptest.NewRequest(http.MethodGet, "/?roomId=r&clientId=c&token=t", nil)
			r.Header.Set("Upgrade", "websocket")
			sockets.ServeHTTP(answer, r)
			taken = answer.Code
			<-ctx.Done()
			return errors.New("3 partitions are still here")
		}
		began := time.Now()
		err = n.End(7*time.Second, time.Time{}, func() {})
		if took := time.Since(began); took != 7*time.Second {
			t.Errorf("took %v", took)
		}
		if !slices.Equal(node.left, []wire.Close{wire.CloseRestart}) || ready != "shutting down" || taken != http.StatusServiceUnavailable {
			t.Errorf("left with %v, while /readyz said %q and a new socket got %d", node.left, ready, taken)
		}
		if err == nil || !strings.Contains(err.Error(), "3 partitions are still here") {
			t.Error(err)
		}
	})
}

func TestOnlyAMigrationExtendsTheStartTimeout(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		late, reports := errors.New("late"), 0
		ctx, onWait, cancel := JoinTimeout(t.Context(), time.Minute, func(error) { reports++ }, late)
		defer cancel()
		report := func(why error) {
			for range 100 {
				time.Sleep(time.Second)
				onWait(why)
			}
		}
		if report(cluster.ErrMigrating); ctx.Err() != nil {
			t.Error("the timeout has cut the migration short")
		}
		if report(errors.New("redis is loading")); !errors.Is(context.Cause(ctx), late) || reports != 200 {
			t.Errorf("cause %v after %d reports", context.Cause(ctx), reports)
		}
	})
}

var describe = storage.Describe
