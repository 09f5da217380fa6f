package nodeenv

import (
	"context"
	"sync/atomic"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/weftsync/weft/cluster/internal/redisx"
	"github.com/weftsync/weft/cluster/internal/schema"
)

// Interrupter makes a blocking Redis read return by signaling on an extra stream that is read along
// with the others. A signal sent before the read reaches Redis is not lost, because each read
// resumes after the last signal seen.
//
// In a Redis Cluster, reads time out quickly instead and omit the extra stream, whose key may not
// exist; see [schema.Keys].
type Interrupter struct {
	env     *Env
	key     string
	last    string      // id of the last signal seen
	pending atomic.Bool // signaled since the reader last chose its streams
}

// interruptTTL is how long an unread signal stays in Redis.
const interruptTTL = 5 * time.Second

// NewInterrupter returns an Interrupter for one reader. name must be unique within the incarnation.
func NewInterrupter(l *Env, name string) *Interrupter {
	return &Interrupter{env: l, key: l.Keys.Node(l.ID, name), last: "0-0"}
}

// Interrupt makes the current or next read return. If that fails, the read times out within a
// second.
func (b *Interrupter) Interrupt() {
	if _, ok := b.env.Reading.(*redis.ClusterClient); ok || b.pending.Swap(true) {
		return
	}
	ctx, cancel := context.WithTimeout(context.Background(), redisx.ControlTimeout)
	defer cancel()
	pipe := b.env.Control.Pipeline()
	schema.RingScript.Eval(ctx, pipe, []string{b.key}, interruptTTL.Milliseconds())
	if _, err := pipe.Exec(ctx); err != nil {
		b.pending.Store(false)
	}
}

// Remove deletes the stream, which would otherwise stay in Redis for a few seconds.
func (b *Interrupter) Remove() {
	ctx, cancel := context.WithTimeout(context.Background(), redisx.ControlTimeout)
	defer cancel()
	_ = b.env.Control.Del(ctx, b.key).Err()
}

// Reset is called before the reader chooses its streams. Later signals interrupt the next read.
func (b *Interrupter) Reset() { b.pending.Store(false) }

// Read is [redisx.Xread] with the extra stream added.
func (b *Interrupter) Read(ctx context.Context, client redisx.Processor, count int, block time.Duration, streams, ids []string) ([]redis.XStream, error) {
	if _, ok := client.(*redis.ClusterClient); ok {
		return redisx.Xread(ctx, client, count, min(block, blockInCluster), streams, ids...)
	}
	found, err := redisx.Xread(ctx, client, count, block, append(streams, b.key), append(ids, b.last)...)
	for n, stream := range found {
		if stream.Stream == b.key {
			b.last = stream.Messages[len(stream.Messages)-1].ID
			return append(found[:n:n], found[n+1:]...), err
		}
	}
	return found, err
}

// blockInCluster is how long a read may block in a Redis Cluster. A master does not notify a blocked
// read that its stream has moved to another master, so reads time out quickly.
const blockInCluster = 50 * time.Millisecond
