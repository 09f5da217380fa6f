package docker

import (
	"fmt"
	"testing"
)

// TestRollingRestartReconnectsAllClients: three nodes and Redis behind the load balancer; each node
// is stopped and started in turn while people draw.
func TestRollingRestartReconnectsAllClients(t *testing.T) {
	t.Parallel()
	network := newNetwork(t)
	redis := startRedisOn(t, network, "redis")
	var nodes []*weftServer
	for i := range 3 {
		nodes = append(nodes, startNode(t, fmt.Sprintf("weft-%d", i+1), redis))
	}
	restartUnderClients(t, startHAProxy(t, network, nodes...), 1, nodes...)
}

// startNode starts a cluster node that uses redis, on the same network.
func startNode(t testing.TB, name string, redis *redisServer, env ...string) *weftServer {
	t.Helper()
	return startWeft(t, name, redis.network, append(nodeSettings(name, redis), env...)...)
}

func nodeSettings(name string, redis *redisServer) []string {
	return []string{
		"WEFT_REDIS_URL=" + redis.URLInside(),
		"WEFT_GOSSIP_LISTEN=:7946",
		"WEFT_JOIN=" + weftAlias + ":7946",
		"WEFT_NODE_NAME=" + name,
	}
}
