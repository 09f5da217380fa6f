package gossip

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"slices"
	"strconv"

	"github.com/weftsync/weft/room"
)

// ListenAddress parses the gossip-listen setting. An empty host means all local addresses.
func ListenAddress(s string) (netip.AddrPort, error) {
	host, port, err := splitAddress(s, defaultPort)
	if err == nil && host == "" {
		host = "0.0.0.0" // includes IPv6 where available
	}
	ip, bad := netip.ParseAddr(host)
	if err == nil && bad != nil {
		err = fmt.Errorf("%q is not an IP address", host)
	}
	if err != nil {
		return netip.AddrPort{}, badField("GossipListen", "is not an address of this machine and a port, such as 10.0.0.1:7946 or :7946: %w", err)
	}
	return netip.AddrPortFrom(ip.Unmap(), port), nil
}

// advertiseAddress returns the address to advertise. Port 0 stands for the listening port.
func advertiseAddress(ctx context.Context, s string, listen netip.AddrPort, names joinNames) (netip.AddrPort, error) {
	if s == "" {
		if !listen.Addr().IsUnspecified() {
			return netip.AddrPortFrom(listen.Addr(), 0), nil
		}
		join, _ := names.addresses(ctx)
		ip, err := thisMachine.advertised(join)
		return netip.AddrPortFrom(ip, 0), err
	}
	at, err := advertised(s)
	if err != nil {
		err = badField("GossipAdvertise", "is not the IP address at which the other nodes reach this one, with or without a port: %w", err)
	}
	return at, err
}

// peerAddress returns the address at which other nodes reach this node's death watch. Parts missing
// from s default to the gossip's address and the listening port.
func peerAddress(s string, gossip netip.Addr, port uint16) (string, error) {
	at := netip.AddrPortFrom(gossip, port)
	if s != "" {
		set, err := advertised(s)
		if err != nil {
			return "", badField("PeerAdvertise", "is not the IP address at which the other nodes reach this one, with or without a port: %w", err)
		}
		at = netip.AddrPortFrom(set.Addr(), cmp.Or(set.Port(), port))
	}
	if at.Port() == 0 {
		return "", nil // not listening
	}
	return at.String(), nil
}

// advertised parses a unicast address, IP or IP:port.
func advertised(s string) (netip.AddrPort, error) {
	host, port, err := splitAddress(s, 0)
	if err != nil {
		return netip.AddrPort{}, err
	}
	ip, err := netip.ParseAddr(host)
	switch {
	case err != nil:
		return netip.AddrPort{}, fmt.Errorf("%q is not an IP address", host)
	case ip.IsUnspecified() || ip.IsMulticast() || ip.Zone() != "":
		return netip.AddrPort{}, fmt.Errorf("no node can be reached at %s", ip)
	}
	return netip.AddrPortFrom(ip.Unmap(), port), nil
}

// splitAddress splits host:port. If s has no port, the port defaults to fallback and an IPv6
// address needs no brackets.
func splitAddress(s string, fallback uint16) (host string, port uint16, err error) {
	if ip, err := netip.ParseAddr(s); err == nil {
		return ip.String(), fallback, nil
	}
	host, digits, err := net.SplitHostPort(s)
	if addr, ok := errors.AsType[*net.AddrError](err); ok && addr.Err == "missing port in address" {
		host, digits, err = net.SplitHostPort(s + ":" + strconv.Itoa(int(fallback)))
	}
	if err != nil {
		return "", 0, errors.New(reason(err))
	}
	n, err := strconv.ParseUint(digits, 10, 16)
	if err != nil {
		return "", 0, fmt.Errorf("its port %q is not a number from 0 to 65535", digits)
	}
	return host, uint16(n), nil
}

// reason returns the text of an address error without the address.
func reason(err error) string {
	if addr, ok := errors.AsType[*net.AddrError](err); ok {
		return addr.Err
	}
	return err.Error()
}

// machine provides the network information needed to choose an address to advertise.
type machine struct {
	// source returns the local address used to reach a destination, or the zero Addr if it is
	// unreachable. No packet is sent.
	source func(netip.Addr) netip.Addr
	// own returns the addresses of the local interfaces.
	own func() []netip.Addr
}

var thisMachine = machine{
	source: func(to netip.Addr) netip.Addr {
		c, err := net.DialUDP("udp", nil, net.UDPAddrFromAddrPort(netip.AddrPortFrom(to, 9)))
		if err != nil {
			return netip.Addr{}
		}
		defer func() { _ = c.Close() }()
		return c.LocalAddr().(*net.UDPAddr).AddrPort().Addr().Unmap().WithZone("")
	},
	own: func() []netip.Addr {
		var ips []netip.Addr
		all, err := net.InterfaceAddrs()
		if err != nil {
			return nil
		}
		for _, a := range all {
			if n, ok := a.(*net.IPNet); ok {
				if ip, ok := netip.AddrFromSlice(n.IP); ok {
					ips = append(ips, ip.Unmap())
				}
			}
		}
		return ips
	},
}

// advertised chooses the address to advertise when the node listens on all addresses. memberlist
// could choose one, but it runs the ip program, which an image containing only weft lacks, and it
// does not know where the other nodes are.
//
// In order of preference: the source address toward the first remote join address; the address of
// the default route; the machine's only address; loopback, if the other nodes are local.
func (m machine) advertised(join []netip.AddrPort) (netip.Addr, error) {
	own := m.own()
	local := len(join) > 0
	for _, to := range join {
		if to.Addr().IsLoopback() || slices.Contains(own, to.Addr()) {
			continue
		}
		local = false
		if ip := m.source(to.Addr()); ip.IsGlobalUnicast() {
			return ip, nil
		}
	}
	// These addresses are reserved for documentation, so only the default route matches them.
	for _, nowhere := range []string{"192.0.2.1", "2001:db8::1"} {
		if ip := m.source(netip.MustParseAddr(nowhere)); ip.IsGlobalUnicast() {
			return ip, nil
		}
	}
	var v4, v6 []netip.Addr
	for _, ip := range own {
		switch {
		case !ip.IsGlobalUnicast():
		case ip.Is4():
			v4 = append(v4, ip)
		default:
			v6 = append(v6, ip)
		}
	}
	switch {
	case len(v4) == 1:
		return v4[0], nil
	case len(v4) == 0 && len(v6) == 1:
		return v6[0], nil
	case len(v4)+len(v6) > 1:
		return netip.Addr{}, temporaryBadField("GossipAdvertise", "is not set, and this machine has several addresses and no default route, so it cannot tell"+
			" which of %v the other nodes reach", append(v4, v6...))
	case local:
		return netip.AddrFrom4([4]byte{127, 0, 0, 1}), nil
	}
	return netip.Addr{}, temporaryBadField("GossipAdvertise", "is not set, and this machine has no address but loopback that the other nodes could reach:"+
		" set it to one, or listen on 127.0.0.1 if all nodes are on this machine")
}

// badField returns an error about a field of cluster.Config. The problem follows the field's name.
func badField(field, problem string, args ...any) *room.ConfigError {
	return &room.ConfigError{Field: "cluster.Config." + field, Problem: fmt.Errorf(problem, args...)}
}

// temporaryBadField is like badField, for a value that may work later.
func temporaryBadField(field, problem string, args ...any) *room.ConfigError {
	err := badField(field, problem, args...)
	err.Temporary = true
	return err
}
