package redisx

import (
	"context"
	"errors"
	"time"

	"github.com/redis/go-redis/v9"
)

// The number of connections that a node opens to one Redis server, at most.
const (
	MinConns     = 9 // one for each pool, and one for each blocking read
	DefaultConns = 14
	// lowMaxClients is the maxclients up to which a node takes MinConns by default.
	lowMaxClients = 100
)

// blockingReads is how many reads may block at once: the hot logs, the cold logs and the inbox.
const blockingReads = 3

// poolSizes divides a node's connections.
type poolSizes struct{ renewing, appending, control, emitting, storing, reading int }

// divide gives each pool what it needs, and the rest to those whose commands run concurrently.
func divide(conns int) poolSizes {
	s := poolSizes{renewing: 1, appending: 1, control: 1, emitting: 1, storing: 1, reading: blockingReads + 1}
	turns := []*int{&s.storing, &s.control, &s.emitting, &s.storing, &s.storing, &s.reading}
	for n := range conns - MinConns {
		*turns[n%len(turns)]++
	}
	return s
}

// ConnsFor returns the default number of connections to a server with the given maxclients, which
// is 0 if unknown.
func ConnsFor(maxClients int) int {
	if maxClients > 0 && maxClients <= lowMaxClients {
		return MinConns
	}
	return DefaultConns
}

// ErrMaxClients means that Redis rejected a connection because it has too many.
var ErrMaxClients = errors.New("max number of clients reached")

// maxClientsHook is a hook that reports [ErrMaxClients]. Redis sends an unsolicited error and closes the connection.
// The library would mistake it for the reply of a server without HELLO, carry on, and report a broken
// connection.
type maxClientsHook struct{ open *OpenConns }

func (maxClientsHook) DialHook(next redis.DialHook) redis.DialHook { return next }

func (maxClientsHook) ProcessPipelineHook(next redis.ProcessPipelineHook) redis.ProcessPipelineHook {
	return next
}

func (t maxClientsHook) ProcessHook(next redis.ProcessHook) redis.ProcessHook {
	return func(ctx context.Context, cmd redis.Cmder) error {
		err := next(ctx, cmd)
		if err != nil && redis.HasErrorPrefix(err, "max number of clients") {
			t.open.lastRejected.Store(new(time.Now()))
			return ErrMaxClients
		}
		return err
	}
}

// rejectionTTL is how long [Clients.RecentlyRejected] reports a refusal.
const rejectionTTL = 30 * time.Second

// RecentlyRejected reports whether a connection has recently failed with [ErrMaxClients].
func (c *Clients) RecentlyRejected() bool {
	at := c.open.lastRejected.Load()
	return at != nil && time.Since(*at) < rejectionTTL
}

// Connect opens the connections that a node cannot work without, the lease's first. It returns
// [ErrMaxClients] if Redis has no room for them. Other errors are left to the commands that follow.
func (c *Clients) Connect(ctx context.Context) error {
	var err error
	for _, client := range c.all() {
		switch client := client.(type) {
		case *redis.ClusterClient:
			err = client.ForEachMaster(ctx, func(ctx context.Context, master *redis.Client) error { return warm(ctx, master, 1) })
		case *redis.Client:
			conns := 1
			if client == c.Reading {
				conns += blockingReads
			}
			err = warm(ctx, client, conns)
		}
		if errors.Is(err, ErrMaxClients) {
			return err
		}
	}
	return nil
}

// warm leaves n open connections in the client's pool.
func warm(ctx context.Context, client *redis.Client, n int) error {
	if n == 0 {
		return nil
	}
	conn := client.Conn()
	defer conn.Close() //nolint:errcheck // this only returns it to the pool
	if err := conn.Time(ctx).Err(); err != nil {
		return err
	}
	return warm(ctx, client, n-1)
}
