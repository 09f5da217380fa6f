package cluster

import (
	"context"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/redis/go-redis/v9"

	"github.com/weftsync/weft/cluster/internal/redisx"
	"github.com/weftsync/weft/cluster/internal/replog"
	"github.com/weftsync/weft/cluster/internal/schema"
	"github.com/weftsync/weft/internal/observe/histogram"
)

// initHistograms sets up the latency histograms, which [Node.register] exports.
func (n *Node) initHistograms() {
	var all []prometheus.Collector
	seconds := func(name, help, label string) *histogram.Batched {
		h := histogram.NewBatched(name, help, label)
		all = append(all, h)
		return h
	}
	acks := seconds("weft_ack_seconds", "How long edits took: from when a document patch was read from its socket until the ack was handed to that socket. "+
		"The path says whether this node owns the room, or another does.", "path")
	n.stats.edge.AcksLocal, n.stats.edge.AcksForwarded = acks.With("local"), acks.With("forwarded")
	n.stats.edge.Broadcasts = seconds("weft_broadcast_seconds", "How long other clients waited for an edit: from when a document patch entered the log (in milliseconds, "+
		"by Redis's clock) until it was handed to the sockets of this node whose sessions are in the room.", "").With("")
	o := &n.stats.owner
	o.Lag = seconds("weft_log_lag_seconds", "How far this node lags as an owner: from when an entry entered a log (in milliseconds, by Redis's clock) "+
		"until it was applied and its output was dispatched. Entries replayed by a new owner do not count.", "").With("")
	o.Saving = seconds("weft_checkpoint_seconds", "How long saving a room took: from when writing it to Redis began until Redis had all of it. Failures do not count.", "").With("")
	o.TakingOver = seconds("weft_takeover_seconds", "How long a partition was without an owner after a node's death: from when that node lost its lease or was proved dead "+
		"until this node had replayed the log and resumed.", "").With("")
	o.HandingOver = seconds("weft_handoff_seconds", "How long a partition was paused for a handover: from when this node stopped reading its log until the next owner served its rooms.", "").With("")
	commands := seconds("weft_redis_command_seconds", "How long Redis took to answer: from when a command was given to a connection until there was a reply, or an error. "+
		"Scripts are labeled by name; a pipeline counts once, as its last command; blocking reads do not count.", "command")
	n.stats.times = all
	n.clients.Hook(redisTimer{commands})
}

// redisTimer is a hook that measures commands.
type redisTimer struct{ seconds *histogram.Batched }

func (t redisTimer) DialHook(next redis.DialHook) redis.DialHook { return next }

func (t redisTimer) ProcessHook(next redis.ProcessHook) redis.ProcessHook {
	return func(ctx context.Context, cmd redis.Cmder) error {
		if redisx.Blocks(cmd) {
			return next(ctx, cmd)
		}
		began := time.Now()
		defer func() { t.seconds.With(schema.CommandName(cmd)).Observe(time.Since(began).Seconds()) }()
		return next(ctx, cmd)
	}
}

func (t redisTimer) ProcessPipelineHook(next redis.ProcessPipelineHook) redis.ProcessPipelineHook {
	return func(ctx context.Context, cmds []redis.Cmder) error {
		if len(cmds) == 0 {
			return next(ctx, cmds)
		}
		began := time.Now()
		defer func() {
			t.seconds.With(schema.CommandName(cmds[len(cmds)-1])).Observe(time.Since(began).Seconds())
		}()
		return next(ctx, cmds)
	}
}

// oldestChange returns the time of the oldest change to this node's rooms that is not checkpointed
// yet, or zero if there is none.
func (i *incarnation) oldestChange() time.Time {
	ms := i.ownership.Oldest()
	if ms == 0 {
		return time.Time{}
	}
	return time.Now().Add(-i.Lease.Age(replog.ID{MS: ms}))
}
