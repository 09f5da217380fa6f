package canary

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"net/netip"
	"net/url"
	"slices"
	"time"
)

const (
	// maxAddresses limits how many addresses are tried for one name.
	maxAddresses = 16
	// probeTimeout is the timeout for checking whether an address accepts connections.
	probeTimeout = 3 * time.Second
)

// EveryAddress replaces each URL with one URL per address of its host, so that the canary joins
// every server behind the name and not just the resolver's first. It is meant for internal names,
// such as a headless Service. It rejects wss and https, because certificates are issued for the
// name.
//
// Addresses with no listener are skipped and noted in report, since the name also resolves to
// servers that are starting or stopping.
func EveryAddress(ctx context.Context, urls []string, report io.Writer) ([]string, error) {
	return everyAddress(ctx, urls, report, net.DefaultResolver.LookupNetIP, probeAddress)
}

func everyAddress(
	ctx context.Context, urls []string, report io.Writer,
	lookup func(ctx context.Context, network, host string) ([]netip.Addr, error), probeAddress func(ctx context.Context, address string) error,
) ([]string, error) {
	var all []string
	for i, text := range urls {
		u, err := url.Parse(text)
		if err != nil || u.Host == "" || u.Scheme != "ws" && u.Scheme != "http" {
			return nil, fmt.Errorf("%w: URL %d must begin with ws:// or http:// to join through every address", ErrConfig, i+1)
		}
		// A name with both IPv4 and IPv6 addresses lists every server twice.
		addresses, err := lookup(ctx, "ip4", u.Hostname())
		if err != nil || len(addresses) == 0 {
			if addresses, err = lookup(ctx, "ip6", u.Hostname()); err != nil {
				return nil, fmt.Errorf("resolving the addresses of URL %d: %w", i+1, err)
			}
		}
		slices.SortFunc(addresses, netip.Addr.Compare)
		joined := 0
		var why error
		for _, address := range addresses[:min(len(addresses), maxAddresses)] {
			at := *u
			at.Host = net.JoinHostPort(address.Unmap().String(), cmp.Or(u.Port(), "80"))
			if err := probeAddress(ctx, at.Host); err != nil {
				why = errors.Join(why, err)
				fmt.Fprintf(report, "skipped %s: %v\n", at.Host, err)
				continue
			}
			joined++
			all = append(all, at.String())
		}
		if joined == 0 {
			return nil, fmt.Errorf("nothing is listening at any address of URL %d: %w", i+1, why)
		}
	}
	return all, nil
}

// probeAddress checks whether address accepts connections.
func probeAddress(ctx context.Context, address string) error {
	ctx, cancel := context.WithTimeout(ctx, probeTimeout)
	defer cancel()
	conn, err := new(net.Dialer).DialContext(ctx, "tcp", address)
	if err != nil {
		return err
	}
	return conn.Close()
}
