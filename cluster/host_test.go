package cluster

import (
	"testing"
	"time"

	"github.com/weftsync/weft/cluster/internal/clustertest"
	"github.com/weftsync/weft/internal/testutil/hosttest"
	"github.com/weftsync/weft/internal/testutil/poll"
	"github.com/weftsync/weft/room"
)

// The results do not depend on which node is asked or which one owns the room.
func TestNodeImplementsHost(t *testing.T) {
	t.Parallel()
	hosttest.Run(t, func(t *testing.T, app *hosttest.App) []room.Host {
		addr := clustertest.StartRealRedis(t)
		var hosts []room.Host
		for _, name := range []string{"a", "b"} {
			hosts = append(hosts, startNode(t, addr, func(c *Config) {
				c.NodeName, c.FilterPatch = name, app.FilterPatch
				c.OnSessionJoined, c.OnSessionRemoved, c.OnDocumentPatch = app.OnSessionJoined, app.OnSessionRemoved, app.OnDocumentPatch
			}))
		}
		return hosts
	})
}

func TestIdleRoomIsDescribedAsBefore(t *testing.T) {
	t.Parallel()
	t.Run("evicted", func(t *testing.T) {
		s, evicts := newTestBackends(t), func(c *Config) { c.SaveInterval, c.RoomIdleTimeout = 50*time.Millisecond, 50*time.Millisecond }
		a, b := s.node("a", evicts), s.node("b", evicts)
		hosttest.RunIdle(t, []room.Host{a, b}, func(string) {
			poll.Until(t, "the room to leave memory", func() bool { return a.Stats().Rooms+b.Stats().Rooms == 0 })
		})
	})
	t.Run("cold", func(t *testing.T) {
		s := newTestBackends(t)
		hosttest.RunIdle(t, []room.Host{s.node("a", cools), s.node("b", cools)}, func(id string) { s.awaitCold(id) })
	})
}
