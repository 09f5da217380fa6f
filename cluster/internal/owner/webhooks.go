package owner

import (
	"context"
	"slices"
	"time"

	"github.com/weftsync/weft/cluster/internal/hookqueue"
	"github.com/weftsync/weft/cluster/internal/redisx"
	"github.com/weftsync/weft/cluster/internal/replog"
	"github.com/weftsync/weft/internal/flow"
	"github.com/weftsync/weft/room/webhook"
)

// hooks sends the webhooks for a partition's rooms. Notices are written to the partition's queue in
// Redis before a checkpoint covers the entries that produced them, and the owner sends from that
// queue. A new owner replays the log and produces the same notices, and the queue accepts only
// those that it lacks.
type hooks struct {
	*tenure
	queue  *hookqueue.Queue
	writer *hookqueue.Writer
	put    chan struct{} // there is something to write
	sent   chan struct{} // there is something to send
	// refusals means that other nodes may have refused clients and this has not been reported yet.
	// See [Ownership.ReportRefusals].
	refusals bool
}

// newHooks returns nil if webhooks are not configured.
func newHooks(t *tenure) *hooks {
	if t.config.Webhooks == nil {
		return nil
	}
	queue := hookqueue.New(t.env.Storing, t.env.Keys.Prefix, t.number)
	return &hooks{
		tenure: t, queue: queue, writer: hookqueue.NewWriter(queue, 0), put: make(chan struct{}, 1), sent: make(chan struct{}, 1),
		refusals: true, // the previous owner may have left some unreported
	}
}

// buffer buffers a room's notices.
func (h *hooks) buffer(n *replog.Noticed) {
	if h == nil {
		return
	}
	for i := range n.Notices {
		h.config.Webhooks.Dropped(int64(n.Notices[i].Unreported))
		h.writer.Put(webhook.Event{Room: n.Room, Notice: n.Notices[i]})
	}
	flow.Wake(h.put)
}

// start starts the writer and the sender as tasks of the partition.
func (h *hooks) start() {
	if h == nil {
		return
	}
	h.tasks.Go(h.write)
	h.tasks.Go(func() { h.config.Webhooks.Deliver(h.ctx, boundedQueue{h.queue, h}, h.sent) })
}

// boundedQueue is the queue as the sender sees it.
type boundedQueue struct {
	*hookqueue.Queue
	hooks *hooks
}

// Park keeps the parked events within half of the queue's limit, once Redis has no space to spare.
func (q boundedQueue) Park(ctx context.Context, endpoint string, p webhook.Parked) error {
	h := q.hooks
	err := q.Queue.Park(ctx, endpoint, p)
	if err != nil || p.State == webhook.Settled || !h.env.Headroom.Of(ctx, h.number).StaysScarce() {
		return err
	}
	dropped, err := q.TrimParked(ctx, endpoint, p, h.maxBytes(ctx)/2)
	h.reportDropped(dropped)
	return err
}

// write flushes buffered events until the partition ends.
func (h *hooks) write() {
	for {
		select {
		case <-h.ctx.Done():
			return
		case <-h.put:
		}
		for !h.flush(h.ctx) && flow.Sleep(h.ctx, 100*time.Millisecond, nil) {
		}
	}
}

// flush writes all buffered events to Redis and reports whether it succeeded. A full Redis counts
// as success, so that the saves that free space are not blocked.
func (h *hooks) flush(ctx context.Context) bool {
	if h == nil || !h.writer.HasPending() {
		return true
	}
	dropped, err := h.writer.Flush(ctx, h.fenceOf(), redisx.DurableAfter, h.maxBytes(ctx))
	h.reportDropped(dropped)
	h.refused(err)
	flow.Wake(h.sent)
	return err == nil || redisx.IsFull(err)
}

func (h *hooks) reportDropped(dropped int) {
	if dropped > 0 {
		h.config.Webhooks.Dropped(int64(dropped))
		h.env.Log.Error("the oldest webhooks are dropped: an endpoint has not accepted them and the queue is full", "partition", h.number, "dropped", dropped)
	}
}

// maxBytes returns the queue's limit in bytes. The limit shrinks as Redis runs out of memory, so that
// edits never wait for an application that is not accepting events.
func (h *hooks) maxBytes(ctx context.Context) int64 {
	redis := h.env.Headroom.Of(ctx, h.number)
	return webhookQueueLimit(redis.MaxMemory(), redis.StaysScarce())
}

func webhookQueueLimit(maxMemory int64, scarce bool) int64 {
	maxSize := int64(maxWebhookQueueBytes)
	if maxMemory > 0 {
		maxSize = min(maxSize, maxMemory/64)
	}
	if scarce { // the events of all partitions must fit into what is left until Redis is full
		maxSize /= 128
	}
	return maxSize
}

// maxWebhookQueueBytes is the limit in bytes for a partition's queue when Redis has plenty of memory.
const maxWebhookQueueBytes = 64 << 20

// rewind schedules a rewrite of all events that Redis may have lost.
func (h *hooks) rewind() {
	if h != nil {
		h.writer.Rewind()
		flow.Wake(h.put)
	}
}

// ReportRefusals sends webhooks for clients that other nodes have refused. Those nodes record the
// refusals in the partitions' queues.
func (o *Ownership) ReportRefusals(ctx context.Context, partitions []int) {
	for _, p := range o.list() {
		if p.events.hooks.refusals || slices.Contains(partitions, p.number) {
			p.events.hooks.reportRefusals(ctx)
		}
	}
}

// reportRefusals reports the refusals that other nodes have queued.
func (h *hooks) reportRefusals(ctx context.Context) {
	again, dropped, err := h.queue.ReportRefused(ctx)
	h.refusals = again
	h.config.Webhooks.Dropped(int64(dropped))
	if err == nil { // Redis errors are reported elsewhere
		flow.Wake(h.sent)
	}
}
