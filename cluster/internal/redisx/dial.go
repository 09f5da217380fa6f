package redisx

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"net"
	"slices"
	"sync"
	"sync/atomic"
	"time"
)

type dialFunc = func(ctx context.Context, network, addr string) (net.Conn, error)

// deferDialErrors turns a failed dial into a connection whose reads and writes fail. After several
// failed dials the library would dial only once a second, although a successor may be up sooner.
func deferDialErrors(dial dialFunc) dialFunc {
	return func(ctx context.Context, network, addr string) (net.Conn, error) {
		conn, err := dial(ctx, network, addr)
		if isUnreachable(err) {
			// The library unwraps a handshake error once.
			return brokenConn{fmt.Errorf("%w", err)}, nil
		}
		return conn, err
	}
}

// isUnreachable reports whether a dial or its TLS handshake has failed because the server is down, stalled or cut off. A
// server that refuses a certificate, or has a wrong one, is none of these.
func isUnreachable(err error) bool {
	if op, ok := errors.AsType[*net.OpError](err); ok {
		return op.Op == "dial" || op.Op == "read" || op.Op == "write" // TLS alerts have other names
	}
	causes := []error{context.DeadlineExceeded, context.Canceled, io.EOF, io.ErrUnexpectedEOF}
	return slices.ContainsFunc(causes, func(cause error) bool { return errors.Is(err, cause) })
}

// netDialer dials like the library, but also ends a TLS handshake with its context. config may be nil.
func netDialer(timeout time.Duration, config *tls.Config) dialFunc {
	dialer := &net.Dialer{Timeout: timeout, KeepAliveConfig: net.KeepAliveConfig{
		Enable: true, Idle: 30 * time.Second, Interval: 5 * time.Second, Count: 3,
	}}
	if config != nil {
		return (&tls.Dialer{NetDialer: dialer, Config: config}).DialContext
	}
	return dialer.DialContext
}

// brokenConn is a connection that could not be made.
type brokenConn struct{ err error }

func (c brokenConn) Read([]byte) (int, error)         { return 0, c.err }
func (c brokenConn) Write([]byte) (int, error)        { return 0, c.err }
func (c brokenConn) Close() error                     { return nil }
func (c brokenConn) LocalAddr() net.Addr              { return &net.TCPAddr{} }
func (c brokenConn) RemoteAddr() net.Addr             { return &net.TCPAddr{} }
func (c brokenConn) SetDeadline(time.Time) error      { return nil }
func (c brokenConn) SetReadDeadline(time.Time) error  { return nil }
func (c brokenConn) SetWriteDeadline(time.Time) error { return nil }

// OpenConns tracks a node's connections, so that they can be closed after a failover. A master whose
// machine is gone stays silent, and would block callers for seconds even though its successor is
// ready.
type OpenConns struct {
	mu   sync.Mutex
	list map[string]map[*steadyConn]bool // in a Redis Cluster, by address; not those with short timeouts

	masters masterConns // with any other Redis

	dials atomic.Uint64 // by the appending client, whatever the kind of Redis

	lastRejected atomic.Pointer[time.Time] // when Redis last refused a connection for its limit
	sharded      atomic.Bool
}

func (o *OpenConns) count(dial dialFunc) dialFunc {
	return func(ctx context.Context, network, addr string) (net.Conn, error) {
		defer o.dials.Add(1)
		return dial(ctx, network, addr)
	}
}

func (o *OpenConns) track(dial dialFunc) dialFunc {
	return func(ctx context.Context, network, addr string) (net.Conn, error) {
		conn, err := dial(ctx, network, addr)
		c, ok := conn.(*steadyConn)
		if !ok {
			return conn, err
		}
		o.mu.Lock()
		defer o.mu.Unlock()
		if o.list == nil {
			o.list = map[string]map[*steadyConn]bool{}
		}
		if o.list[addr] == nil {
			o.list[addr] = map[*steadyConn]bool{}
		}
		o.list[addr][c] = true
		c.untrack = func() { o.untrack(addr, c) }
		return conn, err
	}
}

func (o *OpenConns) untrack(addr string, c *steadyConn) {
	o.mu.Lock()
	defer o.mu.Unlock()
	if delete(o.list[addr], c); len(o.list[addr]) == 0 {
		delete(o.list, addr)
	}
}

// CloseAll aborts all commands that are waiting on addr.
func (o *OpenConns) CloseAll(addr string) {
	o.mu.Lock()
	defer o.mu.Unlock()
	for c := range o.list[addr] {
		_ = c.Conn.Close() // unregistered when its client closes it too
	}
}
