package delivery

import (
	"context"
	"encoding/binary"
	"slices"
	"sync"
	"time"

	"github.com/weftsync/weft/cluster/internal/format"
	"github.com/weftsync/weft/cluster/internal/nodeenv"
	"github.com/weftsync/weft/cluster/internal/peer"
	"github.com/weftsync/weft/cluster/internal/redisx"
	"github.com/weftsync/weft/cluster/internal/replog"
	"github.com/weftsync/weft/cluster/internal/schema"
	"github.com/weftsync/weft/internal/flow"
	"github.com/weftsync/weft/internal/wire"
)

// Outbox sends the outputs of this node's partitions to other edges, in order for each room. It
// uses a link (linkout.go) or, while there is none, the edge's stream in Redis (emit.go), with one
// round trip at a time for all streams. resend.go handles entries that Redis loses, and lanes.go
// decides which items go next.
type Outbox struct {
	env    *nodeenv.Env
	config Config
	secret *secret
	kicked chan struct{}
	script redisx.Pipelined
	space  sync.Cond // signaled when the backlog shrinks

	mu       sync.Mutex
	queues   map[string]*outQueue // by edge, for as long as it is alive
	waiting  [lanes]int           // bytes, for all edges
	retained int                  // bytes kept for retransmission, for all edges
	closed   bool
	items    uint64 // items queued so far
}

// outQueue is the send queue for one edge.
type outQueue struct {
	lanes    [lanes][]outItem // items not yet in an entry
	waiting  [lanes]int       // their size in bytes
	lastLane int              // the lane of the last entry
	behind   map[Owner]uint64 // number of each partition's last item in laneLarge
	trailing int              // bytes of small items in laneLarge
	entries  []outEntry       // sent and retained entries, then unsent ones
	next     int              // index of the first unsent entry
	number   uint64           // of the last entry that was made
	force    bool             // add the next entry even if earlier ones are missing
	full     time.Time        // when the edge's stream became full; zero: not full
	tried    time.Time        // when it was last found full

	conn      *peer.Link    // nil: there is none
	linked    bool          // conn is in use; entries before next are in flight on it
	confirmed uint64        // the last entry that the edge has confirmed
	inFlight  int           // bytes on the link
	progress  time.Time     // time of the edge's last confirmation
	urgent    bool          // a caller is waiting for a confirmation
	woken     chan struct{} // there is something for the link
	gone      chan struct{} // closed when the edge is gone
}

func newOutQueue() *outQueue {
	return &outQueue{behind: map[Owner]uint64{}, woken: make(chan struct{}, 1), gone: make(chan struct{})}
}

// wake wakes the link's goroutine.
func (q *outQueue) wake() {
	flow.Wake(q.woken)
}

// outEntry is an entry for an edge. Each owner's node numbers its entries from 1.
type outEntry struct {
	number uint64
	data   []byte
	onDone []func()
	put    time.Time // when it was known to be in the stream
}

// Item kinds. Each item in an entry is a kind, a length, and data.
const (
	outBundle       = 1 // a bundle of outputs
	outReleased     = 2 // a partition is given to the edge's node: number, epoch
	outPart         = 3 // part of a large bundle: item, part, number of parts, data
	outDiff         = 4 // the beginning of a diff: its length, partition, epoch, room, sessions
	outDiffPart     = 5 // the next part of that diff
	outAppended     = 6 // an entry that the edge has appended: partition, id, the id before, batch
	outTaken        = 7 // this node now serves a partition that was handed to it: number
	outDeflatedDiff = 8 // the length of the text, and then as outDiff
)

const (
	maxOutbox = 64 << 20 // bytes per lane for all edges; above it, an edge over its share is behind
	// maxEntry is the maximum size of an entry in bytes. Larger items are sent in parts. At 8 MB/s
	// a part delays other traffic by 8 ms.
	maxEntry = 64 << 10
	// maxDiffSessions is how many sessions one copy of a diff is for.
	maxDiffSessions = 1000
)

func newOutbox(l *nodeenv.Env, c Config, s *secret) *Outbox {
	o := &Outbox{env: l, config: c, secret: s, kicked: make(chan struct{}, 1), queues: map[string]*outQueue{}, script: redisx.Pipelined{Script: schema.EmitScript}}
	o.space.L = &o.mu
	return o
}

// put queues an item for an edge.
func (o *Outbox) put(edge string, kind byte, from Owner, data []byte) {
	dropped := false
	defer func() { // after unlocking
		if dropped {
			o.env.Log.Warn("a node is too slow to receive its updates; its sockets close, and their clients reconnect to catch up", "peer", edge)
		}
	}()
	o.mu.Lock()
	defer o.mu.Unlock()
	if o.closed {
		return
	}
	q := o.queueLocked(edge)
	if o.overflowsLocked(edge, len(data)) {
		dropped = true
		o.clearLocked(q)
		q.number++ // leave a gap for the edge to detect
	}
	lane := laneSmall
	if len(data) > maxEntry || from != nil && q.behind[from] > 0 {
		lane = laneLarge
	}
	if len(data) <= maxEntry {
		o.addLocked(q, lane, outItem{from: from, kind: kind, data: data})
	} else {
		item := o.items + 1
		parts := (len(data) + maxEntry - 1) / maxEntry
		for n := range parts {
			head := binary.AppendUvarint(nil, item)
			head = binary.AppendUvarint(head, uint64(n))
			head = binary.AppendUvarint(head, uint64(parts))
			o.addLocked(q, lane, outItem{from: from, kind: outPart, head: head, data: data[n*maxEntry : min((n+1)*maxEntry, len(data))]})
		}
	}
	o.startLocked(q)
}

// overflowsLocked reports whether an edge must lose its backlog before an item of the given size is
// queued. Callers shed only the updates in large bundles. That leaves small bundles in either lane,
// and large ones that are full of replies or closes. Each of the three may take about maxOutbox.
func (o *Outbox) overflowsLocked(edge string, size int) bool {
	q, share := o.queues[edge], maxOutbox/len(o.queues)
	return o.behindLocked(edge, laneSmall) ||
		o.waiting[laneLarge] > maxOutbox && q.trailing > share ||
		size > maxEntry && o.waiting[laneLarge] > 3*maxOutbox && q.waiting[laneLarge] > 3*share
}

// PutDiff queues a diff for sessions of an edge. It follows everything that the partition has
// queued so far, because the edge drops a diff that arrives before its DiffPending output.
func (o *Outbox) PutDiff(edge string, from Owner, room string, sessions []string, frame wire.Frame) {
	o.mu.Lock()
	defer o.mu.Unlock()
	if o.closed {
		return
	}
	q := o.queueLocked(edge)
	partition, epoch := from.Place()
	payload, textLen := wire.Payload(frame)
	for some := range slices.Chunk(sessions, maxDiffSessions) {
		kind, head := byte(outDiff), format.Append(nil, o.config.Written())
		if textLen != 0 { // only a node that knows this kind has such sessions
			kind, head = outDeflatedDiff, binary.AppendUvarint(head, uint64(textLen))
		}
		head = binary.AppendUvarint(head, uint64(len(payload)))
		head = binary.AppendUvarint(head, uint64(partition))
		head = binary.AppendUvarint(head, epoch)
		head = replog.AppendText(head, room)
		for _, session := range some {
			head = replog.AppendText(head, session)
		}
		o.addLocked(q, laneDiffs, outItem{from: from, after: q.behind[from], kind: kind, head: head})
		for part := range slices.Chunk(payload, maxEntry) {
			o.addLocked(q, laneDiffs, outItem{from: from, kind: outDiffPart, data: part})
		}
	}
	o.startLocked(q)
}

// Start runs the outbox in the background until the incarnation ends.
func (o *Outbox) Start() {
	o.env.Tasks.Go(func() { o.run(o.env.Ctx) })
	o.env.Tasks.Go(func() { o.verifyLoop(o.env.Ctx) })
}

// Send queues an encoded bundle for an edge. It never blocks, so a slow edge cannot slow down the
// others. If an edge falls behind, its backlog is dropped. The edge detects the gap and closes its
// sockets, and the clients reconnect to catch up.
func (o *Outbox) Send(edge string, from Owner, bundle []byte) { o.put(edge, outBundle, from, bundle) }

// Release notifies a node that a partition has been released to it.
func (o *Outbox) Release(to string, partition int, epoch uint64) {
	o.put(to, outReleased, nil, binary.AppendUvarint(binary.AppendUvarint(nil, uint64(partition)), epoch))
}

// Taken notifies a partition's previous owner that this node is serving its rooms.
func (o *Outbox) Taken(from string, partition int) {
	o.put(from, outTaken, nil, binary.AppendUvarint(nil, uint64(partition)))
}

// TooLarge reports whether the caller should shed a bundle of the given size: it would be sent in
// parts, and the edge has more than its share of a full lane for those.
func (o *Outbox) TooLarge(edge string, size int) bool {
	return size > maxEntry && o.behind(edge, laneLarge)
}

// DiffsBehind reports whether an edge has more than its share of a full lane for diffs.
func (o *Outbox) DiffsBehind(edge string) bool { return o.behind(edge, laneDiffs) }

func (o *Outbox) behind(edge string, lane int) bool {
	o.mu.Lock()
	defer o.mu.Unlock()
	return o.behindLocked(edge, lane)
}

// AwaitDiffs waits until an edge is not behind with diffs.
func (o *Outbox) AwaitDiffs(ctx context.Context, edge string) {
	o.waitWhile(ctx, func() bool { return o.behindLocked(edge, laneDiffs) })
}

// AwaitSpace waits until the small lane is at most half full across all edges.
func (o *Outbox) AwaitSpace(ctx context.Context) {
	o.waitWhile(ctx, func() bool { return o.waiting[laneSmall] > maxOutbox/2 })
}

// waitWhile blocks while the condition holds, or until the context ends.
func (o *Outbox) waitWhile(ctx context.Context, is func() bool) {
	defer context.AfterFunc(ctx, func() {
		o.mu.Lock()
		defer o.mu.Unlock()
		o.space.Broadcast()
	})()
	o.mu.Lock()
	defer o.mu.Unlock()
	for is() && !o.closed && ctx.Err() == nil {
		o.space.Wait()
	}
}

// queueLocked returns an edge's queue, creating it on first use.
func (o *Outbox) queueLocked(edge string) *outQueue {
	q := o.queues[edge]
	if q == nil {
		q = newOutQueue()
		o.queues[edge] = q
		if !o.config.NoLinks {
			o.env.Tasks.Go(func() { o.link(o.env.Ctx, edge, q) })
		}
	}
	return q
}

// startLocked wakes the goroutine that sends an edge's queue.
func (o *Outbox) startLocked(q *outQueue) {
	if q.linked {
		q.wake()
	} else {
		o.kick()
	}
}

func (o *Outbox) kick() {
	flow.Wake(o.kicked)
}

// Flushed returns a channel that is closed once every item now queued is in its stream, is
// confirmed over a link, or has been dropped.
func (o *Outbox) Flushed() <-chan struct{} {
	done := make(chan struct{})
	o.mu.Lock()
	defer o.mu.Unlock()
	open := 1
	onDone := func() {
		if open--; open == 0 {
			close(done)
		}
	}
	for _, q := range o.queues {
		for _, last := range q.lastCallbacks() {
			open++
			*last = append(*last, onDone)
		}
		if q.linked {
			q.urgent = true
			q.wake()
		}
	}
	onDone()
	return done
}

func call(list []func()) {
	for _, f := range list {
		f()
	}
}

// Links returns the number of outgoing links in use.
func (o *Outbox) Links() (n int) {
	o.mu.Lock()
	defer o.mu.Unlock()
	for _, q := range o.queues {
		if q.linked {
			n++
		}
	}
	return n
}

// lastCallbacks returns the callback lists of each lane's last item and of the last pending entry. Once all
// have run, everything now queued is in the stream or delivered.
func (q *outQueue) lastCallbacks() (list []*[]func()) {
	for _, items := range q.lanes {
		if len(items) > 0 {
			list = append(list, &items[len(items)-1].onDone)
		}
	}
	if q.next < len(q.entries) || q.linked && len(q.entries) > 0 {
		list = append(list, &q.entries[len(q.entries)-1].onDone)
	}
	return list
}

// dropLocked drops an edge and everything queued for it.
func (o *Outbox) dropLocked(edge string) {
	q := o.queues[edge]
	delete(o.queues, edge)
	close(q.gone)
	o.clearLocked(q)
	for n := range q.entries {
		if n < q.next && !q.linked {
			o.retained -= len(q.entries[n].data)
		}
		call(q.entries[n].onDone)
	}
	q.entries, q.next, q.inFlight = nil, 0, 0
}
