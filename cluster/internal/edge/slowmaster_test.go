package edge

import (
	"context"
	"errors"
	"fmt"
	"net"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/redis/go-redis/v9"
	"github.com/redis/go-redis/v9/maintnotifications"

	"github.com/weftsync/weft/cluster/internal/clustertest"
	"github.com/weftsync/weft/cluster/internal/redishealth"
	"github.com/weftsync/weft/cluster/internal/replog"
	"github.com/weftsync/weft/internal/observe/overload"
	"github.com/weftsync/weft/internal/wire"
	"github.com/weftsync/weft/room"
)

func TestSlowMasterRefusesOnlyPagesOfItsRooms(t *testing.T) {
	const slow, quick = "slow.test:6379", "quick.test:6379"
	synctest.Test(t, func(t *testing.T) {
		sharded := redis.NewClusterClient(&redis.ClusterOptions{
			ClusterSlots: func(context.Context) ([]redis.ClusterSlot, error) {
				return []redis.ClusterSlot{
					{Start: 0, End: 8191, Nodes: []redis.ClusterNode{{Addr: slow}}},
					{Start: 8192, End: 16383, Nodes: []redis.ClusterNode{{Addr: quick}}},
				}, nil
			},
			// Otherwise the client looks up the masters' names in DNS.
			MaintNotificationsConfig: &maintnotifications.Config{Mode: maintnotifications.ModeDisabled},
			Dialer: func(context.Context, string, string) (net.Conn, error) {
				return nil, errors.New("there is no Redis here")
			},
		})
		defer sharded.Close()
		e, _ := offline(t, nil)
		e.env.Headroom = redishealth.NewHeadroom(redishealth.HeadroomConfig{Appending: sharded, Keys: e.env.Keys})
		for range 200 {
			time.Sleep(50 * time.Millisecond)
			e.env.Load.AppendedTo(slow, time.Second)
			e.env.Load.Pinged(slow, time.Millisecond)
			e.env.Load.AppendedTo(quick, time.Millisecond)
			e.env.Load.Sample(overload.Wait{}, 50*time.Millisecond)
		}
		// No owner answers, so a join that is not refused times out.
		join := func(roomID, session string) error {
			ctx, cancel := context.WithTimeout(t.Context(), time.Millisecond)
			defer cancel()
			_, err := e.Connect(ctx, roomID, room.ConnectOptions{ID: session, Client: "c", Socket: &clustertest.RecordingSocket{}, Grant: writer})
			return err
		}
		seen := map[string]bool{}
		for n := range 20 {
			roomID := fmt.Sprint("room", n)
			master := e.env.Headroom.Of(t.Context(), replog.PartitionOf(roomID)).Address
			seen[master] = true
			if err := join(roomID, ".observer"); !errors.Is(err, context.DeadlineExceeded) {
				t.Errorf("a backend's session on %s: %v", master, err)
			}
			err := join(roomID, "")
			var closer interface{ CloseSocket() wire.Close }
			switch {
			case master == quick:
				if !errors.Is(err, context.DeadlineExceeded) {
					t.Errorf("a page on the quick master: %v", err)
				}
			case !errors.Is(err, ErrOverloaded) || !strings.Contains(err.Error(), slow) || !errors.As(err, &closer):
				t.Errorf("a page on the slow master: %v", err)
			case closer.CloseSocket().Code != wire.CodeTryLater || strings.Contains(closer.CloseSocket().Reason, slow):
				t.Errorf("the page is told %+v", closer.CloseSocket())
			}
		}
		if !seen[slow] || !seen[quick] {
			t.Errorf("the rooms are only on %v", seen)
		}
	})
}
