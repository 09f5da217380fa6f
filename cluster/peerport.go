package cluster

import (
	"errors"
	"net"
	"slices"
	"strconv"
	"syscall"

	"github.com/weftsync/weft/cluster/internal/peer"
	"github.com/weftsync/weft/internal/text/setting"
)

const defaultPeerPort = "7947"

// listenForPeers opens the peer port. If the default port is in use, it falls back to a free port, which the other
// nodes learn through the gossip.
func (c Config) listenForPeers(listen func(address string) (*peer.DeathWatch, error)) (*peer.DeathWatch, error) {
	if c.PeerListen != "" {
		return listen(c.PeerListen)
	}
	if portOf(c.PeerAdvertise) != "" { // the advertised port would reach another process
		return listen(":" + defaultPeerPort)
	}
	// Nodes on one host often gossip on 7946, 7947 and so on, and may not have started yet.
	forGossip := slices.ContainsFunc(append([]string{c.GossipListen}, c.Join...), func(address string) bool {
		return portOf(address) == defaultPeerPort
	})
	if !forGossip {
		if watch, err := listen(":" + defaultPeerPort); !errors.Is(err, syscall.EADDRINUSE) {
			return watch, err
		}
	}
	watch, err := listen(":0")
	if err == nil {
		c.Logger.Warn(c.env.Spelling.Sprintf("the default peer port %s is taken, so this node uses a free one; set %s if a firewall needs a fixed port", defaultPeerPort, setting.PeerListen),
			"listen", ":"+strconv.Itoa(int(watch.Port())))
	}
	return watch, err
}

// portOf returns the port of an address, or "" if it has none.
func portOf(address string) string {
	_, port, _ := net.SplitHostPort(address)
	return port
}
