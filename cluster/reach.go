package cluster

import (
	"context"
	"errors"
	"fmt"
	"io"
	"log"
	"net"
	"time"

	"github.com/hashicorp/memberlist"

	"github.com/weftsync/weft/cluster/internal/gossip"
	"github.com/weftsync/weft/cluster/internal/peer"
)

// Reached holds the results of probing a node's ports. A nil field means that the port is
// reachable.
type Reached struct {
	GossipTCP error
	// GossipUDP covers both directions: the node's reply arrives on a separate local port.
	GossipUDP error
	Peer      error
}

// reachTimeout applies to each connection and to the reply to a packet.
const reachTimeout = 2 * time.Second

// Reach probes a node's ports, given as host:port, without joining its cluster. keys are the
// [Config.GossipKeys]. An error means invalid keys or a local failure.
func Reach(ctx context.Context, gossipAt, peerAt string, keys []string) (r Reached, err error) {
	keyring, err := gossip.Keyring(keys)
	if err != nil {
		return r, err
	}
	dialer := net.Dialer{Timeout: reachTimeout}
	conn, err := dialer.DialContext(ctx, "tcp", gossipAt)
	if r.GossipTCP = err; err == nil {
		conn.Close()
	}
	r.Peer = peer.Answers(ctx, peerAt)
	to, err := net.ResolveUDPAddr("udp", gossipAt)
	if err != nil {
		r.GossipUDP = err
		return r, nil
	}
	c := memberlist.DefaultLANConfig()
	c.Name, c.BindPort, c.Keyring = "weft-reach", 0, keyring
	c.ProbeTimeout, c.EnableCompression = reachTimeout, false
	c.ProbeInterval, c.GossipInterval, c.PushPullInterval = reachTimeout, 0, 0 // disable gossiping
	c.UDPBufferSize = 1                                                        // leaves no room in a packet for updates, such as a new member
	c.Logger = log.New(io.Discard, "", 0)
	if to.IP.IsLoopback() {
		c.BindAddr = "127.0.0.1"
	}
	list, err := memberlist.Create(c)
	if err != nil {
		return r, fmt.Errorf("the gossip cannot be tested from here: %w", err)
	}
	defer list.Shutdown() //nolint:errcheck // nobody knows of it
	if _, err := list.Ping("", to); err != nil {
		r.GossipUDP = errors.New("no answer received")
	}
	return r, nil
}
