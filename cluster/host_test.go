package cluster

import (
	"testing"

	"github.com/weftsync/weft/cluster/internal/clustertest"
	"github.com/weftsync/weft/internal/testutil/hosttest"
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
