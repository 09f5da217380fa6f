package cluster

import (
	"context"
	"errors"
	"testing"

	"github.com/weftsync/weft/cluster/internal/clustertest"
	"github.com/weftsync/weft/cluster/internal/lease"
	"github.com/weftsync/weft/cluster/internal/replog"
	"github.com/weftsync/weft/internal/driver"
	"github.com/weftsync/weft/internal/testutil/poll"
	"github.com/weftsync/weft/room"
	"github.com/weftsync/weft/room/protocol"
)

// twoNodes starts a cluster of nodes a and b and waits until they have split the partitions.
func twoNodes(t *testing.T) (a, b *Node) {
	t.Helper()
	redis := clustertest.StartRealRedis(t)
	a = startNode(t, redis, func(c *Config) { c.NodeName = "a" })
	b = startNode(t, redis, func(c *Config) {
		c.NodeName, c.Join = "b", []string{a.current.Load().gossip.Address().String()}
	})
	poll.Until(t, "both nodes to own partitions", func() bool { return shared(a, b) })
	return a, b
}

func partitionsOf(n *Node) int { return n.current.Load().ownership.Partitions() }

func setNodeState(t *testing.T, by *Node, node string, s driver.NodeState) driver.NodeInfo {
	t.Helper()
	info, err := by.SetNodeState(t.Context(), node, s)
	if err != nil {
		t.Fatal(err)
	}
	return info
}

// signalSocket reports how it was closed.
type signalSocket struct{ closed chan protocol.Close }

func (signalSocket) Send(protocol.Frame)      {}
func (s signalSocket) Close(c protocol.Close) { s.closed <- c }

func enter(t *testing.T, n *Node, id string) (signalSocket, error) {
	t.Helper()
	s := signalSocket{make(chan protocol.Close, 1)}
	_, err := n.Connect(t.Context(), id, room.ConnectOptions{Socket: s, Client: "c", Grant: room.Grant{Permission: room.ReadWrite}})
	return s, err
}

func TestCordonedNodeKeepsPartitionsButGainsNone(t *testing.T) {
	t.Parallel()
	a, b := twoNodes(t)
	socket, err := enter(t, b, "r")
	if err != nil {
		t.Fatal(err)
	}
	before := partitionsOf(b)
	if info := setNodeState(t, a, "b", driver.NodeCordoned); info.Name != "b" || info.State != driver.NodeCordoned || b.State() != driver.NodeCordoned {
		t.Errorf("%+v, and b says %s", info, b.State())
	}
	if b.Ready() || !a.Ready() {
		t.Error("readiness does not match the nodes' states")
	}

	// c joins and leaves: b keeps its partitions and a has the rest.
	c := startNode(t, a.config.Redis.Addrs[0], func(c *Config) {
		c.NodeName, c.Join = "c", []string{a.current.Load().gossip.Address().String()}
	})
	poll.Until(t, "c to own partitions", func() bool { return partitionsOf(c) > 0 && partitionsOf(a)+partitionsOf(c) == replog.Partitions-before })
	if err := c.Leave(t.Context(), protocol.CloseRestart); err != nil {
		t.Fatal(err)
	}
	poll.Until(t, "a to take over the partitions", func() bool { return partitionsOf(a) == replog.Partitions-before })
	if partitionsOf(b) != before {
		t.Errorf("b had %d partitions, and has %d", before, partitionsOf(b))
	}
	select {
	case c := <-socket.closed:
		t.Errorf("its socket was closed: %v", c)
	default:
	}

	// b's next incarnation takes no partitions either.
	id := b.current.Load().ID
	b.current.Load().End(lease.ErrDeclaredDead)
	poll.Until(t, "b to rejoin and a to own all partitions", func() bool {
		return b.current.Load().ID != id && partitionsOf(a) == replog.Partitions && b.State() == driver.NodeCordoned && partitionsOf(b) == 0
	})
	setNodeState(t, b, b.current.Load().ID, driver.NodeActive)
	poll.Until(t, "b to be active again", func() bool { return partitionsOf(b) > 0 && b.Ready() })
}

func TestDrainedNodeHandsOverAndStaysInCluster(t *testing.T) {
	t.Parallel()
	a, b := twoNodes(t)
	if _, err := a.Create(t.Context(), "r", nil); err != nil {
		t.Fatal(err)
	}
	socket, err := enter(t, a, "r")
	if err != nil {
		t.Fatal(err)
	}
	setNodeState(t, b, a.current.Load().ID, driver.NodeDrained)
	if c := poll.Receive(t, "the socket to close", socket.closed); c != driver.CloseDrained {
		t.Errorf("closed with %v", c)
	}
	poll.Until(t, "a to be drained", func() bool {
		info, err := b.findNode(t.Context(), "a")
		return err == nil && info.State == driver.NodeDrained && partitionsOf(a) == 0 && partitionsOf(b) == replog.Partitions
	})
	if _, err := enter(t, a, "r"); !errors.Is(err, driver.ErrDrained) {
		t.Errorf("another socket gets %v", err)
	}
	if _, err := a.Info(t.Context(), "r"); err != nil { // it answers for every room
		t.Error(err)
	}
	setNodeState(t, b, "a", driver.NodeActive)
	poll.Until(t, "a to be active again", func() bool { return partitionsOf(a) > 0 })
	if _, err := enter(t, a, "r"); err != nil {
		t.Error(err)
	}
}

// The last node keeps its rooms, since no other node can take them. A new process starts active,
// regardless of the state requested for its name.
func TestLastNodeKeepsTheRooms(t *testing.T) {
	t.Parallel()
	redis := clustertest.StartRealRedis(t)
	a := startNode(t, redis, func(c *Config) { c.NodeName = "a" })
	poll.Until(t, "a to own all partitions", func() bool { return partitionsOf(a) == replog.Partitions })
	setNodeState(t, a, "a", driver.NodeDrained)
	poll.Until(t, "a to be drained", func() bool { return a.State() == driver.NodeDrained })
	if _, err := a.Create(t.Context(), "r", nil); err != nil {
		t.Error(err)
	}
	b := startNode(t, redis, func(c *Config) {
		c.NodeName, c.Join = "b", []string{a.current.Load().gossip.Address().String()}
	})
	poll.Until(t, "b to own all partitions", func() bool { return partitionsOf(b) == replog.Partitions && partitionsOf(a) == 0 })

	ctx, cancel := context.WithTimeout(t.Context(), poll.Timeout)
	defer cancel()
	if err := a.Leave(ctx, protocol.CloseRestart); err != nil {
		t.Error(err)
	}
	again := startNode(t, redis, func(c *Config) {
		c.NodeName, c.Join = "a", []string{b.current.Load().gossip.Address().String()}
	})
	poll.Until(t, "a to be active", func() bool { return partitionsOf(again) > 0 && again.Ready() })
	if _, err := b.SetNodeState(t.Context(), "c", driver.NodeDrained); !errors.Is(err, driver.ErrNoNode) {
		t.Errorf("nobody: %v", err)
	}
}
