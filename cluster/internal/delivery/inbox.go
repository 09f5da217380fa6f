package delivery

import (
	"context"
	"errors"
	"fmt"
	"strconv"
	"sync"
	"sync/atomic"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/weftsync/weft/cluster/internal/lease"
	"github.com/weftsync/weft/cluster/internal/nodeenv"
	"github.com/weftsync/weft/cluster/internal/redisx"
	"github.com/weftsync/weft/cluster/internal/replog"
	"github.com/weftsync/weft/cluster/internal/schema"
	"github.com/weftsync/weft/internal/flow"
	"github.com/weftsync/weft/internal/memory/pieces"
)

// Inbox reads the edge's stream, which carries outputs from owners on other nodes. Each node
// numbers its entries, so gaps are detected whatever their cause and duplicates are skipped.
type Inbox struct {
	env         *nodeenv.Env
	config      Config
	secret      *secret
	interrupter *nodeenv.Interrupter // wakes the reader at shutdown
	links       sync.WaitGroup       // links being served
	prunedAt    time.Time            // when the state of dead nodes was last dropped
	trimSoon    chan struct{}        // signals that many bytes can be trimmed

	idReads atomic.Uint64    // reads that lastID has begun
	idMu    sync.Mutex       // held during such a read
	id      *redis.StringCmd // the result of the latest read

	mu      sync.Mutex
	senders map[string]*senderState // by owner's node

	last           replog.ID // the last entry that was read
	done           replog.ID // the last whose items were delivered
	untrimmedBytes int       // bytes that were read and are still in Redis
}

// partial is an item being reassembled from parts.
type partial struct {
	item, next, parts uint64
	data              []byte
}

// maxMultipartBytes limits the size of an item sent in parts.
const maxMultipartBytes = 512 << 20

func newInbox(l *nodeenv.Env, c Config, s *secret) *Inbox {
	return &Inbox{env: l, config: c, secret: s, interrupter: nodeenv.NewInterrupter(l, "in"), senders: map[string]*senderState{}, trimSoon: make(chan struct{}, 1)}
}

// Open creates the stream. Both keys must exist before a script uses them, because a migrating
// Redis Cluster slot cannot serve a missing key. Each command here uses a single key.
func (x *Inbox) Open(ctx context.Context) error {
	pipe := x.env.Control.Pipeline()
	out, meta := x.env.Keys.Out(x.env.ID), x.env.Keys.OutMeta(x.env.ID)
	// The node renews this TTL. A node that never gets a lease, such as one that keeps restarting
	// while Redis is slow, must not leave its stream behind forever.
	schema.RingScript.Eval(ctx, pipe, []string{out}, replog.GoneEdgeTTL)
	pipe.XTrimMaxLen(ctx, out, 0)
	redisx.ForceWrite(ctx, pipe, redisx.Write{"HSET", meta, "got", 0}, redisx.Write{"PEXPIRE", meta, replog.GoneEdgeTTL})
	if _, err := pipe.Exec(ctx); err != nil {
		return fmt.Errorf("create this node's stream: %w", err)
	}
	return nil
}

// Start runs the inbox in the background until the incarnation ends; see [Inbox.Stop].
func (x *Inbox) Start() {
	x.env.Tasks.Go(func() { x.run(x.env.Ctx) })
	x.env.Tasks.Go(func() { x.trimLoop(x.env.Ctx) })
}

// Stop interrupts the blocking Redis read and waits for incoming links to end. Call it after the
// incarnation has ended.
func (x *Inbox) Stop() {
	x.interrupter.Interrupt()
	x.links.Wait()
}

// Remove removes the interrupter. Call it after the tasks have ended.
func (x *Inbox) Remove() { x.interrupter.Remove() }

const (
	trimInterval = 250 * time.Millisecond
	// idleRenewIntervals is how many intervals pass before an idle stream's TTL is renewed.
	idleRenewIntervals = 240
)

// trimLoop trims entries that have been read, until the context ends.
func (x *Inbox) trimLoop(ctx context.Context) {
	tick := time.NewTicker(trimInterval)
	defer tick.Stop()
	for n := 1; ; n++ {
		select {
		case <-ctx.Done():
			return
		case <-tick.C:
		case <-x.trimSoon:
		}
		next, got := x.read()
		if got == 0 && n%idleRenewIntervals != 0 {
			continue
		}
		k := x.env.Keys
		err := schema.TidyScript.Run(ctx, x.env.Control, []string{k.Out(x.env.ID), k.OutMeta(x.env.ID)}, next, got, replog.GoneEdgeTTL).Err()
		switch {
		case err == nil:
			x.trimmed(got)
		case ctx.Err() == nil:
			x.env.Outages.Failed("entries already read cannot be removed from this node's stream", err)
		}
	}
}

// read returns the first id that must stay in Redis, or "" if there is nothing to trim, and the
// number of bytes before it.
func (x *Inbox) read() (next string, got int) {
	x.mu.Lock()
	defer x.mu.Unlock()
	if x.untrimmedBytes == 0 {
		return "", 0
	}
	return x.last.Next().String(), x.untrimmedBytes
}

// trimmed records that got bytes have been trimmed.
func (x *Inbox) trimmed(got int) {
	x.mu.Lock()
	defer x.mu.Unlock()
	x.untrimmedBytes = max(0, x.untrimmedBytes-got) // resume may have reset the count
}

// run reads until the context ends.
func (x *Inbox) run(ctx context.Context) {
	wait, allowed := flow.Backoff{}, redisx.Allowance{}
	sure := true // the stream has not been rolled back since the last read
	for ctx.Err() == nil {
		var err error
		var found []redis.XStream
		if !sure {
			err = x.resume(ctx)
		}
		if err == nil {
			sure = true
			x.mu.Lock()
			last := x.last
			x.mu.Unlock()
			found, err = x.interrupter.Read(ctx, x.env.Reading, allowed.Entries(), redisx.MaxBlock, []string{x.env.Keys.Out(x.env.ID)}, []string{last.String()})
		}
		if err != nil {
			if ctx.Err() == nil {
				sure = false
				allowed.Failed()
				x.env.Outages.Failed("updates from other nodes cannot be read", err)
				wait.Wait(ctx)
			}
			continue
		}
		wait.Reset()
		allowed.Took(found)
		x.pruneDeadSenders(ctx)
		for _, stream := range found {
			for _, entry := range stream.Messages {
				x.entry(entry)
				x.delivered()
			}
		}
	}
}

func (x *Inbox) delivered() {
	x.mu.Lock()
	x.done = x.last
	much := x.untrimmedBytes > min(x.config.MaxOutBytes/8, maxOutWhenFull/2)
	x.mu.Unlock()
	if much {
		flow.Wake(x.trimSoon) // trim now to free space
	}
}

// CaughtUp waits until the entries now in the stream have been delivered. Errors come from Redis or
// the context.
func (x *Inbox) CaughtUp(ctx context.Context) error {
	text, err := x.lastID(ctx)
	if errors.Is(err, redis.Nil) {
		return nil
	}
	if err != nil {
		return err
	}
	last, err := replog.ParseID(text)
	if err != nil {
		return err
	}
	for {
		x.mu.Lock()
		done := x.done
		x.mu.Unlock()
		if !last.After(done) {
			return nil
		}
		if !flow.Sleep(ctx, caughtUpPollInterval, nil) {
			return ctx.Err()
		}
	}
}

// lastID reads the id of the stream's last entry. Hundreds of partitions may call it concurrently, so they share
// any read that began after their call.
func (x *Inbox) lastID(ctx context.Context) (string, error) {
	readsBefore := x.idReads.Load()
	x.idMu.Lock()
	defer x.idMu.Unlock()
	if x.idReads.Load() == readsBefore {
		x.idReads.Add(1)
		x.id = x.env.Control.HGet(context.WithoutCancel(ctx), x.env.Keys.OutMeta(x.env.ID), "id")
	}
	return x.id.Result()
}

// caughtUpPollInterval is how often CaughtUp checks for progress.
const caughtUpPollInterval = time.Millisecond

// entry handles one stream entry.
func (x *Inbox) entry(m redis.XMessage) {
	id, _ := replog.ParseID(m.ID) // ids from Redis are always valid
	owner, _ := m.Values["o"].(string)
	text, _ := m.Values["n"].(string)
	data, _ := m.Values["b"].(string)
	x.mu.Lock()
	x.last = id
	x.untrimmedBytes += len(data)
	x.mu.Unlock()
	number, _ := strconv.ParseUint(text, 10, 64)
	x.take(owner, number, m.Values["c"] == "1", []byte(data))
}

// take handles an entry from an owner's node. trimmed means that earlier entries, from any node, were
// lost.
func (x *Inbox) take(owner string, number uint64, trimmed bool, data []byte) {
	var sequence replog.Sequence
	defer func() { // after unlocking
		if sequence.Missed {
			x.env.Log.Warn("updates from other nodes were lost; closing sockets so that clients reconnect for a diff", "peer", owner)
		}
	}()
	h := x.senderState(owner)
	h.deliverMu.Lock()
	defer h.deliverMu.Unlock()
	sequence = replog.CheckSequence(h.number(), number, trimmed)
	if sequence.Missed {
		x.config.Edge.Missed()
	}
	if sequence.Duplicate {
		return
	}
	if sequence.Missed {
		h.part, h.diff = nil, nil
	}
	if err := eachItem(data, func(kind byte, item []byte) { x.item(h, kind, item) }); err != nil {
		x.unreadable(err)
	}
	h.mu.Lock()
	defer h.mu.Unlock()
	h.last = number
	flow.Wake(h.due)
}

// eachItem yields the items of an entry.
func eachItem(entry []byte, yield func(kind byte, item []byte)) error {
	r := replog.NewReader(entry)
	for len(r.Data) > 0 {
		kind, item := r.Byte(), r.Text()
		if r.Err != nil {
			return r.Err
		}
		yield(kind, item)
	}
	return nil
}

func (x *Inbox) item(h *senderState, kind byte, data []byte) {
	switch kind {
	case outBundle:
		b, err := replog.ParseBundle(data)
		if err != nil {
			x.unreadable(err)
			return
		}
		x.config.Edge.Receive(b)
	case outReleased:
		r := replog.NewReader(data)
		if n, epoch := r.Uint(), r.Uint(); r.Err == nil && n < replog.Partitions {
			x.config.Owners.Offer(int(n), epoch, h.node)
		}
	case outTaken:
		r := replog.NewReader(data)
		if n := r.Uint(); r.Err == nil && n < replog.Partitions {
			x.config.Owners.Taken(int(n))
		}
	case outPart:
		x.reassemble(h, data)
	case outDiff, outDeflatedDiff:
		d, err := parseDiff(data, kind == outDeflatedDiff)
		if err != nil {
			x.unreadable(err)
			return
		}
		h.diff = d
		x.diff(h, nil)
	case outAppended:
		partition, id, before, batch, err := parseAppended(data)
		if err != nil {
			x.unreadable(err)
			return
		}
		x.config.Owners.ReceiveBatch(partition, id, before, batch)
	case outDiffPart:
		x.diff(h, data)
	default:
		x.unreadable(replog.ErrEncoding)
	}
}

// unreadable closes all sockets, since any of them may have missed an update.
func (x *Inbox) unreadable(err error) {
	x.env.Log.Error("an update from another node is unreadable; does that node run another version?", "error", err)
	x.config.Edge.Missed()
}

// diff adds the next part of a diff. If the diff's header was lost, no session is waiting for it
// any more.
func (x *Inbox) diff(h *senderState, part []byte) {
	if h.diff == nil {
		return
	}
	if b := h.diff.take(part); b != nil {
		h.diff = nil
		x.config.Edge.Receive(b)
	}
}

// reassemble reassembles a bundle that was too large for one entry.
func (x *Inbox) reassemble(h *senderState, data []byte) {
	r := replog.NewReader(data)
	item, n, parts := r.Uint(), r.Uint(), r.Uint()
	if r.Err != nil {
		return
	}
	if n == 0 {
		h.part = &partial{item: item, parts: parts}
	}
	p := h.part
	if p == nil || p.item != item || p.next != n || len(p.data)+len(r.Data) > maxMultipartBytes {
		return // a part was lost, which has already been detected
	}
	p.data = pieces.Append(p.data, r.Data)
	if p.next++; p.next == p.parts {
		h.part = nil
		x.item(h, outBundle, p.data)
	}
}

// resume rewinds to the start of the stream after a Redis outage. A different server may have taken
// over, which has lost some entries and has new ones at positions already read.
func (x *Inbox) resume(ctx context.Context) error {
	gone, err := x.env.Control.HExists(ctx, x.env.Keys.OutMeta(x.env.ID), "gone").Result()
	if err != nil {
		return err
	}
	if gone { // the stream was deleted at the same time
		x.env.End(lease.ErrDeclaredDead)
		return lease.ErrDeclaredDead
	}
	x.mu.Lock()
	defer x.mu.Unlock()
	x.last, x.untrimmedBytes = replog.ID{}, 0
	return nil
}

// pruneDeadSenders periodically drops the state kept for dead nodes.
func (x *Inbox) pruneDeadSenders(ctx context.Context) {
	if time.Since(x.prunedAt) < pruneInterval {
		return
	}
	x.prunedAt = time.Now()
	var fields []string
	x.mu.Lock()
	for owner := range x.senders {
		if x.env.Lease.Others.Tombstoned(owner) {
			delete(x.senders, owner)
			fields = append(fields, lastOf(owner))
		}
	}
	x.mu.Unlock()
	if len(fields) > 0 {
		_ = x.env.Control.HDel(ctx, x.env.Keys.OutMeta(x.env.ID), fields...).Err() // they expire with this node anyway
	}
}

// pruneInterval is how often the state of dead nodes is dropped.
const pruneInterval = time.Minute
