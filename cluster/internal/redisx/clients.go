package redisx

import (
	"context"
	"errors"

	"github.com/redis/go-redis/v9"
)

// Clients holds one Redis connection pool per purpose, so that large or frequent commands of one
// kind do not delay the others.
type Clients struct {
	Appending redis.UniversalClient // batches, and owners' writes other than checkpoints
	Emitting  redis.UniversalClient // outputs from owners to other nodes
	Storing   redis.UniversalClient // checkpoint saves and loads
	Reading   redis.UniversalClient // streams
	Control   redis.UniversalClient // leases, claims, and other small, urgent commands
	open      *OpenConns
}

// NewClients returns clients that connect on first use.
func NewClients(o *redis.UniversalOptions) Clients {
	open := &OpenConns{}
	return Clients{
		Appending: NewClient(o, ClientAppend, open), Emitting: NewClient(o, ClientWrite, open), Storing: NewClient(o, ClientWrite, open),
		Reading: NewClient(o, ClientRead, open), Control: NewClient(o, ClientControl, open), open: open,
	}
}

// Hook adds h to every client.
func (c *Clients) Hook(h redis.Hook) {
	for _, client := range []redis.UniversalClient{c.Appending, c.Emitting, c.Storing, c.Reading, c.Control} {
		client.AddHook(h)
	}
}

// Succeeded reports that the Redis Cluster node at addr is no longer a master.
func (c *Clients) Succeeded(addr string) {
	for _, client := range []redis.UniversalClient{c.Appending, c.Emitting, c.Storing, c.Reading} {
		if cluster, ok := client.(*redis.ClusterClient); ok {
			cluster.ReloadState(context.Background())
		}
	}
	c.open.HangUp(addr)
}

// Dials returns how often the Appending client has connected so far.
func (c *Clients) Dials() uint64 { return c.open.dials.Load() }

// Redialed returns a command argument that says whether [Clients.Dials] has changed, in which case
// the command may reach another Redis process than earlier ones did.
func (c *Clients) Redialed(since uint64) Redialed { return Redialed{c.open, since} }

// Redialed is sent as 1 or 0. It is evaluated only when its command is written, because the library
// may connect for that very command.
type Redialed struct {
	open  *OpenConns
	since uint64
}

var zero, one = []byte("0"), []byte("1")

// MarshalBinary implements [encoding.BinaryMarshaler].
func (r *Redialed) MarshalBinary() ([]byte, error) {
	if r.open.dials.Load() != r.since {
		return one, nil
	}
	return zero, nil
}

// Close closes all clients.
func (c Clients) Close() error {
	return errors.Join(c.Appending.Close(), c.Emitting.Close(), c.Storing.Close(), c.Reading.Close(), c.Control.Close())
}
