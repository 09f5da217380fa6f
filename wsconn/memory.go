package wsconn

import (
	"cmp"
	"context"
	"math"
	"runtime"
	"slices"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/weftsync/weft/internal/memory/budget"
	"github.com/weftsync/weft/internal/wire"
	"github.com/weftsync/weft/room/protocol"
)

const (
	// smallMessage is the size in bytes up to which a message needs no claim on the budget.
	smallMessage = 16 << 10
	// shortMessage is the size in bytes up to which a message is accepted even when no memory is
	// left. It fits a few edits.
	shortMessage = 1 << 10
	// skimWeight is the maximum memory needed for a read-only session's very long message, of which only the keys are
	// parsed; see [wire.Parser.Skim].
	skimWeight = 20 * wire.LongestParsed
	// maxParseShare limits parsing one message to 1/maxParseShare of the budget. Millions of tiny values take twenty
	// times the size of their text, and garbage collection would starve other clients.
	maxParseShare = 4
)

var (
	closeLate   = protocol.Close{Code: wire.CodeTryLater, Reason: "timed out waiting for the rest of a message"}
	closeHeavy  = protocol.Close{Code: wire.CodeTooBig, Reason: "message has too many values for the server's memory"}
	closeMemory = protocol.Close{Code: wire.CodeTryLater, Reason: "server is low on memory; reconnect later"}
)

// isLarge reports whether a frame is counted in the budget. Such a frame is written
// alone and never copied.
func isLarge(frame []byte) bool { return len(frame) > batchBytes }

// reserve waits until the budget lets a message grow to size bytes. It returns false if the
// connection ends first.
func (r *reader) reserve(c *conn, size int) bool {
	if r.claim != nil { // the first buffer needed no claim
		size -= cap(*r.message)
	}
	c.handling.Store(true)
	defer c.handling.Store(false)
	return r.claimMore(c, size)
}

// claimMore waits until the budget grants the message n more bytes. It returns false if the
// connection ends first.
func (r *reader) claimMore(c *conn, n int) bool {
	var err error
	r.claim, err = c.server.config.env.Memory.Acquire(until(c.drained()), budget.Ask{For: budget.Reading, Bytes: n, Key: c.client.target.room, Onto: r.claim})
	return err == nil
}

// until returns a context that ends when done is closed.
func until(done <-chan struct{}) context.Context { return untilDone{context.Background(), done} }

type untilDone struct {
	context.Context //nolint:containedctx // it is one
	done            <-chan struct{}
}

func (c untilDone) Done() <-chan struct{} { return c.done }

// reserveHandling waits until there is memory to handle a large message. It returns false if the connection
// ends first.
func (c *conn) reserveHandling(text []byte) (*budget.Grant, bool) {
	var ended <-chan struct{}
	if len(text) > smallMessage {
		ended = c.drained()
	}
	claim, no, ok := c.server.reserveHandling(&c.client, text, ended)
	if no != nil {
		c.client.settle()
		c.closeWith(*no, closedMemory)
	}
	return claim, ok
}

// reserveHandling implements conn.reserveHandling for any socket. If no is not nil, the caller must close the socket
// with it.
func (s *Server) reserveHandling(from *client, text []byte, done <-chan struct{}) (claim *budget.Grant, no *protocol.Close, ok bool) {
	b := s.config.env.Memory
	if len(text) > shortMessage && b.Full() { // it might grow a document, and there is no memory for that
		return nil, &closeMemory, false
	}
	if b == nil || len(text) <= smallMessage {
		return nil, nil, true
	}
	weight, maximum := wire.Weight(text), b.Limit()/maxParseShare
	if len(text) > wire.LongestParsed && from.readOnly() {
		weight = int(min(int64(weight), skimWeight, maximum))
	} else if int64(weight) > maximum {
		return nil, &closeHeavy, false
	}
	claim, err := b.Acquire(until(done), budget.Ask{For: budget.Handling, Bytes: weight, Key: from.target.room})
	if ok = err == nil; ok && b.Full() { // earlier messages used up the memory
		claim.Release()
		return nil, &closeMemory, false
	}
	return claim, nil, ok
}

// drop discards all queued frames, but not the write in progress.
func (c *conn) drop() {
	if b := c.server.config.env.Memory; b != nil {
		for _, frame := range c.queue[c.head:] {
			if isLarge(frame) {
				b.Drop(frame)
			}
		}
	}
	c.outbox.drop()
}

// pace tracks the speed of a transfer.
type pace struct {
	at, bytes int64 // time and byte count of the last sample
	rate      int64 // bytes per second between the last two samples
	moved     int64 // when progress was last seen
}

const (
	// paceWindow is the time between two samples.
	paceWindow = int64(budget.Patience)
	// minRate is the minimum rate, in bytes per second, at which a large message must arrive. For
	// a small message any byte counts as progress, and the timeout is smallTimeoutFactor times as long.
	minRate            = 4 << 10
	smallTimeoutFactor = 6
	// maxTransferSeconds is how many seconds a socket may take to transfer everything it holds while others
	// wait for memory.
	maxTransferSeconds = 30
	// collectAfter is how stale the live memory measurement may get while it keeps clients out.
	collectAfter = 5 * time.Second
)

// sample takes a sample. minimum is the lowest rate that counts as progress.
func (p *pace) sample(now, bytes, minimum int64) {
	if p.at == 0 || bytes < p.bytes {
		*p = pace{at: now, bytes: bytes, rate: math.MaxInt64, moved: now}
		return
	}
	if passed := now - p.at; passed >= paceWindow {
		p.rate = int64(float64(bytes-p.bytes) / time.Duration(passed).Seconds())
		if bytes > p.bytes && p.rate >= minimum {
			p.moved = now
		}
		p.at, p.bytes = now, bytes
	}
}

// memoryHolder is a connection that holds memory for an incomplete message or for unwritten frames.
type memoryHolder struct {
	conn           *conn
	partial, queue int64
	read, write    pace
}

// memoryHolders finds connections that hold memory but make little progress. It is owned by the upkeep.
type memoryHolders struct {
	server  *Server
	known   map[*conn]*memoryHolder // as of the last round
	seen    map[*conn]*memoryHolder // in this round
	counted int64                   // when live memory was last measured, or should have been
}

// sample samples a connection.
func (h *memoryHolders) sample(c *conn) {
	was := h.known[c]
	partial := c.partial.Load()
	if partial == 0 && was == nil && c.writeSince.Load() == 0 {
		return // the common case
	}
	c.mu.Lock()
	queue := int64(len(c.current) + c.queued + c.outbox.large)
	deflating := c.deflating
	c.mu.Unlock()
	if partial == 0 && queue == 0 {
		return
	}
	if was == nil {
		was = &memoryHolder{conn: c}
	}
	if h.seen == nil {
		h.seen = map[*conn]*memoryHolder{}
	}
	h.seen[c] = was
	now := h.server.now()
	was.partial, was.queue = partial, queue
	if partial == 0 || c.handling.Load() {
		was.read = pace{} // nothing is expected, or the delay is not the sender's fault
	} else {
		minimum, timeout := int64(minRate), h.server.config.MessageTimeout
		if partial <= smallMessage {
			minimum, timeout = 0, smallTimeoutFactor*timeout
		}
		was.read.sample(now, partial, minimum)
		if time.Duration(now-was.read.moved) > timeout {
			c.giveUp(closeLate, closedLate)
		}
	}
	if deflating {
		was.write = pace{} // the delay is not the receiver's fault
	}
	was.write.sample(now, c.written.Load(), 0)
}

// evictSlow closes slow connections that hold memory others need, largest first.
func (h *memoryHolders) evictSlow() {
	b := h.server.config.env.Memory
	h.known, h.seen = h.seen, nil
	fresh := b.Look()
	if wanted := b.Wanted(budget.Reading); wanted > 0 {
		h.close(wanted, func(x *memoryHolder) (int64, *pace) { return x.partial, &x.read }, func(c *conn) { c.giveUp(closeMemory, closedMemory) })
	}
	wanted := b.Wanted(budget.Sending)
	if fresh {
		wanted = max(wanted, b.Excess())
	}
	if wanted > 0 {
		h.close(wanted, func(x *memoryHolder) (int64, *pace) { return x.queue, &x.write }, (*conn).closeSlowReader)
	}
	switch now := h.server.now(); {
	case fresh || !b.Full():
		h.counted = now
	case time.Duration(now-h.counted) > collectAfter:
		// No client is admitted until the next garbage collection, and there may be no other
		// activity to trigger one.
		h.counted = now
		h.server.upkeep.Go(runtime.GC)
	}
}

// close closes enough slow connections to free wanted bytes.
func (h *memoryHolders) close(wanted int64, of func(*memoryHolder) (held int64, p *pace), end func(*conn)) {
	var slow []*memoryHolder
	for _, x := range h.known {
		if held, p := of(x); held > smallMessage && p.at != 0 && p.rate < held/maxTransferSeconds {
			slow = append(slow, x)
		}
	}
	slices.SortFunc(slow, func(x, y *memoryHolder) int {
		a, _ := of(x)
		b, _ := of(y)
		return cmp.Compare(b, a)
	})
	for _, x := range slow {
		if wanted <= 0 {
			return
		}
		held, _ := of(x)
		wanted -= held
		end(x.conn)
	}
}

// giveUp stops waiting for the rest of a message and closes the socket.
func (c *conn) giveUp(why protocol.Close, reason closeReason) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.closing {
		return // reading will stop soon anyway
	}
	c.closeLocked(why, reason)
	_ = c.net.SetReadDeadline(time.Now()) // wakes the reader
	c.givenUp.Store(true)
}

// giveUp frees the message's memory and discards further input, so that the close frame gets
// through.
func (r *reader) giveUp(c *conn) {
	r.release(c)
	c.mu.Lock()
	_ = c.net.SetReadDeadline(time.Now().Add(c.server.config.closeTimeout))
	c.mu.Unlock()
	r.discardInput(c)
}

// closeSlowReader closes a socket whose peer is not reading. In the middle of a large frame it sends no
// close frame, because that would mean keeping the rest of the large one.
func (c *conn) closeSlowReader() {
	c.mu.Lock()
	stuck := c.current != nil || c.closing
	if !stuck {
		c.closeLocked(closeMemory, closedMemory)
	}
	c.mu.Unlock()
	if stuck {
		c.abort(closedMemory)
	}
}

// registerMemory registers the budget's metrics.
func registerMemory(reg prometheus.Registerer, b *budget.Budget) error {
	if reg == nil || b == nil {
		return nil
	}
	return reg.Register(memoryCollector{b})
}

type memoryCollector struct{ *budget.Budget }

var memoryDesc = prometheus.NewDesc("weft_memory_bytes",
	"Memory in use, by purpose: reading (partly received messages), handling (messages being applied), loading (rooms being read from storage), sending (large frames in flight), documents and presence (rooms in memory), live (everything in use at the last garbage collection).", []string{"what"}, nil)

func (memoryCollector) Describe(ch chan<- *prometheus.Desc) { ch <- memoryDesc }

func (c memoryCollector) Collect(ch chan<- prometheus.Metric) {
	for what := range budget.Reported {
		ch <- prometheus.MustNewConstMetric(memoryDesc, prometheus.GaugeValue, float64(c.Used(what)), what.String())
	}
	ch <- prometheus.MustNewConstMetric(memoryDesc, prometheus.GaugeValue, float64(c.Live()), "live")
}
