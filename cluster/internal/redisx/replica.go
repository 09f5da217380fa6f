package redisx

import (
	"context"
	"errors"
	"maps"
	"net"
	"slices"
	"sync"

	"github.com/redis/go-redis/v9"
)

// ErrReplica means that a replica answered. Its reply was discarded, because it may be stale.
var ErrReplica = errors.New("the server is a replica")

// IsReplica reports whether err shows that the server is a replica.
func IsReplica(err error) bool {
	return errors.Is(err, ErrReplica) || redis.IsReadOnlyError(err)
}

// masterOnly is a hook for a Redis behind one address. After a failover the address leads to the new
// master, but open connections stay with the old one, which answers reads as a replica. The hook
// makes every connection a [masterConn], and drops all of a node's connections at the first sign:
// a changed role or, behind a proxy that hides the role, a refused write.
//
// A Redis Cluster does not need it: there, a replica redirects commands to its master.
type masterOnly struct {
	all *masterConns
	// urgent connections time out soon, so they are the first to notice a master that is gone.
	urgent bool
}

func (m masterOnly) DialHook(next redis.DialHook) redis.DialHook {
	return func(ctx context.Context, network, addr string) (net.Conn, error) {
		conn, err := next(ctx, network, addr)
		if err != nil {
			return nil, err
		}
		c := newMasterConn(conn, m)
		m.all.add(c)
		return c, nil
	}
}

func (m masterOnly) ProcessHook(next redis.ProcessHook) redis.ProcessHook {
	return func(ctx context.Context, cmd redis.Cmder) error {
		err := next(ctx, cmd)
		if redis.IsReadOnlyError(err) {
			m.all.drop()
		}
		return err
	}
}

func (m masterOnly) ProcessPipelineHook(next redis.ProcessPipelineHook) redis.ProcessPipelineHook {
	return func(ctx context.Context, cmds []redis.Cmder) error {
		err := next(ctx, cmds)
		if err != nil && slices.ContainsFunc(cmds, func(cmd redis.Cmder) bool { return redis.IsReadOnlyError(cmd.Err()) }) {
			m.all.drop()
		}
		return err
	}
}

// masterConns holds the connections of all of a node's pools. The zero value is empty.
type masterConns struct {
	mu   sync.Mutex
	open map[*masterConn]bool
}

func (m *masterConns) add(c *masterConn) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.open == nil {
		m.open = map[*masterConn]bool{}
	}
	m.open[c] = true
}

func (m *masterConns) remove(c *masterConn) {
	m.mu.Lock()
	defer m.mu.Unlock()
	delete(m.open, c)
}

// retire makes the pools replace all connections, and returns them. Commands in flight go on.
func (m *masterConns) retire() []*masterConn {
	m.mu.Lock()
	defer m.mu.Unlock()
	for c := range m.open {
		c.retired.Store(true)
	}
	return slices.Collect(maps.Keys(m.open))
}

// drop closes all connections. Commands in flight fail.
func (m *masterConns) drop() {
	for _, c := range m.retire() {
		_ = c.Close()
	}
}
