package load

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/url"
	"strconv"
	"sync"
	"time"

	"golang.org/x/sync/errgroup"
)

// portsPerSource is how many connections use one loopback source address before moving to the next.
// A machine has about 28,000 ports for each pair of addresses.
const portsPerSource = 20_000

func roomID(cfg *Config, room int) string { return cfg.RoomPrefix + "-" + strconv.Itoa(room) }
func clientID(room string, i int) string  { return room + "-c" + strconv.Itoa(i) }

// ramp connects all clients. Each room's first client connects before the others: it seeds the
// room, and this avoids a race on servers that create a room on first join. The result is grouped
// by room, with nil for a client that could not connect. Such a failure is only counted, but the
// failure of a room's first client ends the run.
//
// The caller closes the clients, even on error.
func ramp(ctx context.Context, cfg *Config, rec *recorder, rx *receivers) ([]*client, error) {
	ctx, cancel := context.WithTimeout(ctx, cfg.RampTimeout)
	defer cancel()
	clients := make([]*client, cfg.Rooms*cfg.Clients)

	firsts, rest := make([]int, 0, cfg.Rooms), make([]int, 0, len(clients))
	for i := range clients {
		if i%cfg.Clients == 0 {
			firsts = append(firsts, i)
		} else {
			rest = append(rest, i)
		}
	}
	var mu sync.Mutex
	var failed error
	each(ctx, cfg.Dials, firsts, func(i int) {
		c, err := connectClient(ctx, cfg, rec, rx, i)
		clients[i] = c
		if err == nil && !cfg.NoSeed {
			err = seed(ctx, c, cfg.Writers)
		}
		if err != nil {
			mu.Lock()
			defer mu.Unlock()
			if failed == nil {
				failed = fmt.Errorf("load: first client of room %s: %w", roomID(cfg, i/cfg.Clients), err)
				cancel()
			}
		}
	})
	if failed != nil {
		return clients, failed
	}
	each(ctx, cfg.Dials, rest, func(i int) {
		c, err := connectClient(ctx, cfg, rec, rx, i)
		if err != nil {
			rec.fail("connect: " + err.Error())
		}
		clients[i] = c
	})
	if ctx.Err() != nil {
		return clients, fmt.Errorf("load: clients not connected in time: %w", context.Cause(ctx))
	}
	return clients, nil
}

// connectClient connects client i and waits until it is synced. On error it still returns the client if it
// needs closing.
func connectClient(ctx context.Context, cfg *Config, rec *recorder, rx *receivers, i int) (*client, error) {
	ctx, cancel := context.WithTimeout(ctx, cfg.JoinTimeout)
	defer cancel()
	room, n := roomID(cfg, i/cfg.Clients), i%cfg.Clients
	id := clientID(room, n)
	began := time.Now()
	c, err := dial(ctx, cfg, rec, rx, room, id, hello(cfg, id, n < cfg.Writers), true, source(cfg, i))
	if err != nil {
		return nil, errors.New(reason(err)) // the cause may quote the URL, and so the token
	}
	if err := c.sync(ctx); err != nil {
		return c, err
	}
	rec.ramp.record(int64(time.Since(began)))
	return c, nil
}

// source is the local address for connection i; nil leaves the choice to the system.
func source(cfg *Config, i int) net.IP {
	u, err := url.Parse(cfg.URL)
	if err != nil || i < portsPerSource {
		return nil
	}
	if ip := net.ParseIP(u.Hostname()).To4(); ip == nil || !ip.IsLoopback() {
		return nil
	}
	return net.IPv4(127, 0, 0, byte(1+i/portsPerSource))
}

// each calls do for every item, at most parallel at a time, and waits for all calls. It starts no
// new calls once ctx is done.
func each[T any](ctx context.Context, parallel int, items []T, do func(T)) {
	var g errgroup.Group
	g.SetLimit(parallel)
	for _, item := range items {
		if ctx.Err() != nil {
			break
		}
		g.Go(func() error { do(item); return nil })
	}
	_ = g.Wait() // no call returns an error
}
