package cluster

import (
	"errors"
	"fmt"
	"net"
	"net/netip"
	"strconv"
	"strings"
	"time"

	"github.com/weftsync/weft/cluster/internal/gossip"
	"github.com/weftsync/weft/cluster/internal/redisx"
	"github.com/weftsync/weft/room"
)

// Validate returns a [room.ConfigError] for each invalid field, joined into one error, or nil.
// Unset fields are valid, except Redis. It opens no connections. [Join] calls it.
func (c Config) Validate() error {
	var wrong []error
	add := func(problem error) {
		if problem != nil {
			wrong = append(wrong, problem)
		}
	}
	check := func(field string, problem error) {
		if problem != nil {
			add(badField(field, "%w", problem))
		}
	}
	if c.Redis == nil {
		check("Redis", errors.New("is not set"))
	}
	check("Prefix", checkName(c.Prefix, ":-_./"))
	if c.MaxRedisConnections != 0 && c.MaxRedisConnections < redisx.MinConns {
		check("MaxRedisConnections", fmt.Errorf("is less than %d, which a node needs", redisx.MinConns))
	}
	check("NodeName", checkName(c.NodeName, "-_."))
	check("ClusterID", checkName(c.ClusterID, ":-_./"))
	add(gossip.CheckJoin(c.Join))
	check("GossipListen", checkListen(c.GossipListen))
	check("GossipAdvertise", checkAdvertise(c.GossipAdvertise))
	check("PeerListen", checkPeerListen(c.PeerListen))
	check("PeerAdvertise", checkAdvertise(c.PeerAdvertise))
	_, problem := gossip.ParseKeys(c.GossipKeys)
	check("GossipKeys", problem)
	if c.LeaseTTL != 0 && (c.LeaseTTL < minLease || c.LeaseTTL > maxTime) {
		check("LeaseTTL", fmt.Errorf("is not between %s and %dh", minLease, maxTime/time.Hour))
	}
	check("SaveInterval", notNegative(c.SaveInterval))
	check("RoomIdleTimeout", notNegative(c.RoomIdleTimeout))
	check("ArchiveInterval", notNegative(c.ArchiveInterval))
	check("SavesAtOnce", notNegative(c.SavesAtOnce))
	check("ColdAfter", notNegative(c.ColdAfter))
	check("AuthorizeTimeout", notNegative(c.AuthorizeTimeout))
	check("DrainRate", notNegative(c.DrainRate))
	check("MaxSessionBytes", notNegative(c.MaxSessionBytes))
	check("MaxBufferBytes", notNegative(c.MaxBufferBytes))
	check("MaxLogBytes", notNegative(c.MaxLogBytes))
	check("MaxOutBytes", notNegative(c.MaxOutBytes))
	return errors.Join(wrong...)
}

const (
	maxName  = 100 // bytes
	minLease = 200 * time.Millisecond
	maxTime  = 10_000 * time.Hour // anything longer is a typo
)

func notNegative[T int | time.Duration](v T) error {
	if v < 0 {
		return errors.New("is negative")
	}
	return nil
}

// checkName validates text that becomes part of Redis keys, where braces are special.
func checkName(text, others string) error {
	if len(text) > maxName {
		return fmt.Errorf("has more than %d bytes", maxName)
	}
	for _, c := range text {
		if !strings.ContainsRune(others, c) && (c < '0' || c > '9') && (c < 'a' || c > 'z') && (c < 'A' || c > 'Z') {
			return errors.New("has characters other than letters, digits and " + others)
		}
	}
	return nil
}

// gossipIsLocal reports whether only this machine can reach the gossip.
func (c *Config) gossipIsLocal() bool {
	at, err := netip.ParseAddrPort(c.GossipListen)
	return err == nil && at.Addr().IsLoopback()
}

func checkListen(address string) error {
	if address == "" {
		return nil
	}
	if _, err := gossip.ListenAddress(address); err != nil {
		return errors.New("is not an IP address of this machine and a port, such as 10.0.0.1:7946 or :7946")
	}
	return nil
}

func checkPeerListen(address string) error {
	_, port, err := net.SplitHostPort(address)
	if _, bad := strconv.ParseUint(port, 10, 16); address != "" && (err != nil || bad != nil) {
		return errors.New("is not an address of this machine and a port, such as 10.0.0.1:7947 or :7947")
	}
	return nil
}

func checkAdvertise(address string) error {
	if address == "" {
		return nil
	}
	host := address
	if ip, err := netip.ParseAddr(address); err != nil || ip.Zone() != "" {
		var port string
		if host, port, err = net.SplitHostPort(address); err != nil {
			return errors.New("is not an IP address, such as 10.0.0.1 or 10.0.0.1:7946")
		}
		if n, err := strconv.ParseUint(port, 10, 16); err != nil || n == 0 {
			return errors.New("has no port between 1 and 65535")
		}
	}
	if ip, err := netip.ParseAddr(host); err != nil || ip.IsUnspecified() || ip.IsMulticast() || ip.Zone() != "" {
		return errors.New("is not the IP address of one machine, such as 10.0.0.1 or 10.0.0.1:7946")
	}
	return nil
}

// badField returns an error about a field of Config. The problem follows the field's name.
func badField(field, problem string, args ...any) *room.ConfigError {
	return &room.ConfigError{Field: "cluster.Config." + field, Problem: fmt.Errorf(problem, args...)}
}
