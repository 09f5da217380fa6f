package wsconn

import (
	"bytes"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/cespare/xxhash/v2"

	"github.com/weftsync/weft/internal/flow"
)

// gatherer flushes sockets whose gathering time has elapsed. Deadlines are rounded up to slots of a
// quarter of the maximum gathering time. A room's sockets all get the same message at about the
// same moment, so one timer flushes them together: waking a CPU for each would cost more than the
// write.
//
// Gathering saves writes but adds latency, so the gathering time adapts to the load: see
// [gatherer.current].
type gatherer struct {
	server   *Server
	maxDelay time.Duration // 0: nothing is gathered
	slot     time.Duration

	delay  atomic.Int64 // the gathering time for the current rate
	frames atomic.Int64 // dequeued for writing in this window
	window atomic.Int64 // window start, in nanoseconds since server start

	mu    sync.Mutex
	slots map[int64]*[]flush // not yet due, by slot
	ready *[]flush           // due, and waiting for a writer; nil if there are none
	// spareWriters is how many more writers may start. Without a limit, writes would starve the
	// readers on a saturated machine. A socket that has to wait gathers more per write, which is what
	// lets the server catch up. This is not the host's [flow.CPU], because small edits must never
	// wait behind heavy work: TestAttacks measures their latency, and `make bench` their throughput.
	spareWriters int
}

// flush is a scheduled write. It is void if the socket no longer waits for that slot.
type flush struct {
	conn *conn
	slot int64
}

// immediateSlot is the slot of a socket that does not wait for a timer.
const immediateSlot = -1

const slotsPerDelay = 4

func newGatherer(s *Server, maxDelay time.Duration) *gatherer {
	return &gatherer{
		server: s, maxDelay: maxDelay, slot: max(1, maxDelay/slotsPerDelay), slots: map[int64]*[]flush{},
		spareWriters: flow.HalfOfProcessors(),
	}
}

const (
	// gatherFrom is the rate, in frames per second, up to which nothing is gathered, because there
	// is time to write each frame separately.
	gatherFrom = 20_000
	// gatherFully is the rate, in frames per second, at which the gathering time reaches its
	// maximum.
	gatherFully = 40_000
	// gatherWindow is how long frames are counted before the gathering time is recomputed. It is
	// long enough to smooth out a single broadcast.
	gatherWindow = 250 * time.Millisecond
)

// gatherTime returns the gathering time for a delivery rate in frames per second: zero under light
// load, rising linearly to longest under heavy load.
func gatherTime(maxDelay time.Duration, perSecond float64) time.Duration {
	share := (perSecond - gatherFrom) / (gatherFully - gatherFrom)
	return time.Duration(float64(maxDelay) * min(max(share, 0), 1))
}

// current returns the gathering time, which is longer for soft frames. A node that is behind gathers at any rate, and for longer.
func (g *gatherer) current(soft bool) time.Duration {
	forRate, level := time.Duration(g.delay.Load()), g.server.config.env.Load.Level()
	switch {
	case g.maxDelay == 0:
		return 0
	case !soft:
		return max(forRate, level.Gather)
	}
	return max(2*forRate, level.GatherPresence)
}

// count records frames that are about to be written.
func (g *gatherer) count(frames int, now int64) {
	g.server.config.env.Load.Count(frames)
	n := g.frames.Add(int64(frames))
	began := g.window.Load()
	took := time.Duration(now - began)
	if took < gatherWindow || !g.window.CompareAndSwap(began, now) {
		return
	}
	g.frames.Add(-n)
	g.delay.Store(int64(gatherTime(g.maxDelay, float64(n)/took.Seconds())))
}

// remainingDelay returns how much longer a socket must wait: until its room's first flush after the socket's
// last write. Counting from that write alone would leave a busy room's sockets spread over all
// slots. The caller holds c.mu.
func (g *gatherer) remainingDelay(c *conn, now int64, soft bool) time.Duration {
	delay := g.current(soft)
	if delay == 0 {
		return 0
	}
	slot := int64(g.slot)
	every, last := int64(delay)/slot+1, c.began/slot
	flushAt := last + every - (last+int64(c.phase))%every
	return time.Duration(flushAt*slot - now)
}

// firstFrameDelay returns how long a socket's first queued frame waits. A quiet socket does not wait, since
// another frame is unlikely to follow. A busy one that has just missed its flush waits for the next
// slot. The caller holds c.mu.
func (g *gatherer) firstFrameDelay(c *conn, now int64, soft bool) time.Duration {
	if now-c.began > 2*int64(g.current(soft)) {
		return 0
	}
	return max(1, g.remainingDelay(c, now, soft))
}

// phaseOf spreads the flush times of different rooms over the slots.
func phaseOf(room string) uint8 { return uint8(xxhash.Sum64String(room)) }

// wait schedules a flush of c after d, or up to one slot later, and returns the slot number. If d
// is 0, the next free writer flushes c. The caller holds c.mu.
func (g *gatherer) wait(c *conn, now int64, d time.Duration) int64 {
	g.mu.Lock()
	defer g.mu.Unlock()
	if d == 0 {
		if g.readyLocked(flush{c, immediateSlot}) {
			g.server.tasks.Go(g.write)
		}
		return immediateSlot
	}
	number := (now + int64(d) + int64(g.slot) - 1) / int64(g.slot)
	list := g.slots[number]
	if list == nil {
		list = flushLists.Get().(*[]flush)
		g.slots[number] = list
		g.server.tasks.Add(1)
		time.AfterFunc(time.Duration(number*int64(g.slot)-now), func() { g.elapsed(number) })
	}
	*list = append(*list, flush{c, number})
	return number
}

// elapsed passes a slot's sockets to the writers.
func (g *gatherer) elapsed(number int64) {
	defer g.server.tasks.Done()
	g.mu.Lock()
	list := g.slots[number]
	delete(g.slots, number)
	start := g.readyLocked(*list...)
	g.mu.Unlock()
	recycle(list)
	if start {
		g.write()
	}
}

// readyLocked queues flushes that are due. It reports whether the caller must start a writer.
func (g *gatherer) readyLocked(due ...flush) (start bool) {
	if g.ready == nil {
		g.ready = flushLists.Get().(*[]flush)
		if start = g.spareWriters > 0; start {
			g.spareWriters--
		}
	}
	*g.ready = append(*g.ready, due...)
	return start
}

// write is a writer. It runs until no flush is due.
func (g *gatherer) write() {
	for list := g.takeReady(); list != nil; list = g.takeReady() {
		for due := *list; len(due) > 0; {
			if due = g.serveAWhile(due); len(due) > 0 {
				due = g.reorder(due)
			}
		}
		recycle(list)
	}
}

// fairAfter is how long a writer serves sockets in their order before it reorders them fairly by room. A round over a
// crowded room with much to send can take seconds.
const fairAfter = 25 * time.Millisecond

// serveAWhile flushes sockets for about fairAfter, and returns those it did not get to.
func (g *gatherer) serveAWhile(due []flush) (rest []flush) {
	const step = 4 // sockets between two reads of the clock
	for until := g.server.now() + int64(fairAfter); len(due) > 0 && g.server.now() < until; {
		n := min(step, len(due))
		serve(due[:n]...)
		due = due[n:]
	}
	return due
}

// reorder adds the flushes that have become due in the meantime, and interleaves the rooms: first each room's oldest
// flush, then each room's second, and so on.
func (g *gatherer) reorder(due []flush) []flush {
	g.mu.Lock()
	if g.ready != nil {
		due = append(slices.Clip(due), *g.ready...)
		clear(*g.ready)
		*g.ready = (*g.ready)[:0]
	}
	g.mu.Unlock()
	var rounds [][]flush
	counts := map[string]int{}
	for _, f := range due {
		room := f.conn.client.target.room
		round := counts[room]
		counts[room]++
		if round == len(rounds) {
			rounds = append(rounds, nil)
		}
		rounds[round] = append(rounds[round], f)
	}
	return slices.Concat(rounds...)
}

// takeReady returns the flushes that are due. If there are none, it returns nil and the writer must
// stop.
func (g *gatherer) takeReady() (list *[]flush) {
	g.mu.Lock()
	defer g.mu.Unlock()
	if list, g.ready = g.ready, nil; list == nil {
		g.spareWriters++
	}
	return list
}

var flushLists = sync.Pool{New: func() any { return new([]flush) }}

func recycle(list *[]flush) {
	clear(*list)
	*list = (*list)[:0]
	flushLists.Put(list)
}

func serve(due ...flush) {
	buffer := buffers.Get().(*[]byte)
	defer buffers.Put(buffer)
	for _, f := range due {
		f.conn.gathered(f.slot, buffer)
	}
}

// gathered flushes the frames gathered for a slot, unless an urgent write already has. It is called
// for many sockets in a row and never blocks: bytes that the kernel does not accept immediately are
// left to a writer goroutine.
func (c *conn) gathered(slot int64, buffer *[]byte) {
	c.mu.Lock()
	mine := c.slot == slot
	if mine {
		c.writing, c.slot = true, 0
	}
	c.mu.Unlock()
	for begun := false; mine; begun = true {
		data, more := c.next(buffer, begun)
		if !more {
			return
		}
		if c.compresses(data) || c.splits(data) {
			c.writeInBackground(c.writeBatch, data)
			return
		}
		n := c.net.WriteNow(data)
		c.wrote(n)
		if n < len(data) {
			rest := data[n:]
			if len(data) <= batchBytes { // data is in the buffer, which will be reused
				rest = bytes.Clone(rest)
			}
			c.writeInBackground(c.writeAll, rest)
			return
		}
	}
}
