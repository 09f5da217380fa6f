package wsconn

import (
	"context"
	"sync"
)

// outbox holds a socket's write queue and writer state. It is guarded by the conn's mu.
//
// There is at most one writer. A goroutine that finds work and no writer starts one, which runs
// until there is no work left.
type outbox struct {
	queue  [][]byte // frames; those before head have been popped
	head   int
	queued int // bytes of queue that count against the bound
	// large is the length of the one queued frame, if any, that is exempt from the bound. It lets a
	// whole document far larger than the bound be sent, with edits queued behind it.
	large       int
	pendingPong *[]byte // a pong to send before anything else
	slot        int64   // gatherer slot of the next flush; 0: none scheduled
	softFlush   bool    // the scheduled flush is only for presence, and so is later
	phase       uint8   // fixed; see phaseOf
	writing     bool
	deflating   bool   // the writer waits for a frame's compressed copy
	retire      uint32 // fixed: when the socket reaches its maximum age, in retireTicks since server start; 0: never
	began       int64  // start of the last write, in nanoseconds since server start
}

const (
	// batchBytes is the maximum size of a batched write. It is also how much data may delay a close
	// frame.
	batchBytes = 64 << 10
	// pieceBytes is how much of a large frame is written at a time: a write
	// must make progress within the write timeout.
	pieceBytes = 64 << 10
	// maxUnsent limits the unsent bytes that the kernel buffers for a peer whose window is full.
	// Data in our queue is counted and gets a slow consumer closed; the kernel would otherwise hold
	// megabytes per socket, and cursor moves that are in the kernel can no longer be merged.
	maxUnsent = 32 << 10
	// A frame larger than 1/largeShare of the bound does not count against it.
	largeShare = 8
	// maxRetainedQueue is the largest capacity, in frames, that an empty queue keeps.
	maxRetainedQueue = 64
)

// admit queues a frame, or returns false if the queue is full.
func (o *outbox) admit(frame []byte, bound int) bool {
	switch {
	case o.large == 0 && len(frame) > bound/largeShare:
		o.large = len(frame)
	case o.queued+len(frame) > bound:
		return false
	default:
		o.queued += len(frame)
	}
	o.push(frame)
	return true
}

// control queues a frame regardless of the bound.
func (o *outbox) control(frame []byte) {
	o.queued += len(frame)
	o.push(frame)
}

func (o *outbox) push(frame []byte) {
	if o.head > maxRetainedQueue && o.head > len(o.queue)/2 {
		n := copy(o.queue, o.queue[o.head:])
		clear(o.queue[n:])
		o.queue, o.head = o.queue[:n], 0
	}
	o.queue = append(o.queue, frame)
}

// pop removes the first frame.
func (o *outbox) pop() []byte {
	frame := o.queue[o.head]
	o.queue[o.head] = nil // it may be large, and the queue's array lives on
	o.head++
	if o.large == len(frame) {
		o.large = 0
	} else {
		o.queued -= len(frame)
	}
	if o.head == len(o.queue) {
		o.queue, o.head = o.queue[:0], 0
		if cap(o.queue) > maxRetainedQueue {
			o.queue = nil
		}
	}
	return frame
}

func (o *outbox) drop() {
	o.queue, o.head, o.queued, o.large, o.pendingPong = nil, 0, 0, 0, nil
}

// take dequeues the data for the next write: either one frame that fills a write by itself, or a
// run of small frames copied into the buffer. It also returns the number of frames.
func (o *outbox) take(buffer *[]byte, goesAlone func(frame []byte) bool) (data []byte, frames int) {
	data = (*buffer)[:0]
	if o.pendingPong != nil {
		data, frames = append(data, *o.pendingPong...), 1
		o.pendingPong = nil
	}
	for ; o.head < len(o.queue); frames++ {
		size := len(o.queue[o.head])
		if len(data)+size <= batchBytes && !goesAlone(o.queue[o.head]) {
			data = append(data, o.pop()...)
			continue
		}
		if len(data) == 0 {
			return o.pop(), 1 // alone, and not copied
		}
		break
	}
	*buffer = data
	return data, frames
}

func (o *outbox) empty() bool { return o.head == len(o.queue) && o.pendingPong == nil }

// wakeLocked ensures that the queue is flushed immediately.
func (c *conn) wakeLocked() {
	if !c.writing {
		c.startLocked()
	}
}

// gatherLocked schedules a flush for the end of the gathering time. While gathering is off, it
// returns true and the caller must flush, using the slot immediateSlot. Under load the caller should not
// write: it may be broadcasting to thousands of sockets, with other rooms waiting behind it.
func (c *conn) gatherLocked(soft bool) (now bool) {
	if c.writing || c.slot != 0 && (soft || !c.softFlush) {
		return false
	}
	c.softFlush = soft
	g := c.server.gatherer
	if g.current(soft) == 0 {
		c.slot = immediateSlot
		return true
	}
	at := c.server.now()
	c.slot = g.wait(c, at, g.firstFrameDelay(c, at, soft))
	return false
}

func (c *conn) startLocked() {
	c.writing, c.slot = true, 0
	c.tasks.Go(func() { c.write(false) })
}

var buffers = sync.Pool{New: func() any { b := make([]byte, 0, batchBytes); return &b }}

// write is the writer goroutine. It continues until the queue is empty or holds too little to flush before the gathering
// time is over. begun is true if the writer has written a batch already.
func (c *conn) write(begun bool) {
	buffer := buffers.Get().(*[]byte)
	defer buffers.Put(buffer)
	for ; ; begun = true {
		data, more := c.next(buffer, begun)
		if !more {
			return
		}
		c.endIfFailed(c.writeBatch(data))
	}
}

// writeBatch writes data from [conn.next] in the form that the peer has asked for.
func (c *conn) writeBatch(data []byte) error {
	if c.compresses(data) {
		data = c.compressed(data)
	}
	if c.splits(data) {
		return c.writeInParts(data)
	}
	return c.writeAll(data)
}

// writeInBackground starts the writer goroutine with a write that may block.
func (c *conn) writeInBackground(first func([]byte) error, data []byte) {
	c.tasks.Go(func() {
		c.endIfFailed(first(data))
		data = nil // it may be large, and the writer lives on
		c.write(true)
	})
}

func (c *conn) endIfFailed(err error) {
	if err == nil {
		return
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	c.drop()
	_ = c.net.Close() // wakes the reader
}

// next dequeues the next batch, or stops the writer. begun is true after the writer's first batch.
func (c *conn) next(buffer *[]byte, begun bool) (data []byte, more bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.current != nil { // it has been written, or never will be
		c.server.config.env.Memory.Drop(c.current)
		c.current = nil
	}
	if c.queueMovesLocked(); c.empty() {
		c.writing = false
		if c.closing {
			c.drainedLocked()
		}
		return nil, false
	}
	now := c.server.now()
	if begun && !c.closing && c.queued+c.large < batchBytes {
		if rest := c.server.gatherer.remainingDelay(c, now, false); rest > 0 {
			c.softFlush = false
			c.writing, c.slot = false, c.server.gatherer.wait(c, now, rest)
			return nil, false
		}
	}
	c.began = now
	data, frames := c.take(buffer, c.splits)
	if isLarge(data) {
		c.current = data
	}
	c.server.metrics.sent.Add(float64(frames))
	c.server.metrics.perWrite.Observe(float64(frames))
	c.server.gatherer.count(frames, now)
	return data, true
}

// writeAll writes to the socket, a piece at a time, for as long as each makes
// progress.
func (c *conn) writeAll(data []byte) error {
	for len(data) > 0 {
		piece := data[:min(len(data), pieceBytes)]
		// Only a write that the kernel makes wait is timed. A writer that waits for a CPU has no slow socket.
		attempt := c.writeNow
		if isLarge(data) {
			attempt = c.writeWithSlot
		}
		if n := attempt(piece); n > 0 {
			data = data[n:]
			continue
		}
		c.writeSince.Store(c.server.now() + 1)
		n, err := c.net.WriteSome(piece)
		c.writeSince.Store(0)
		c.wrote(n)
		if err != nil {
			return err
		}
		data = data[n:]
	}
	return nil
}

// writeWithSlot is writeNow for a piece of a large frame. Sockets with large frames share slots for half of the
// processors, or edits would queue behind them: `make chaos` measures that while ten clients join a large room. A write
// never blocks while it holds a slot, so a slow peer delays no one. The slots are not the host's [flow.CPU], where each
// of a frame's many pieces would wait for a far longer job.
func (c *conn) writeWithSlot(piece []byte) int {
	_ = c.server.largeWrites.Acquire(context.Background()) // cannot fail
	defer c.server.largeWrites.Release()
	return c.writeNow(piece)
}

// writeNow writes what the kernel accepts at once, and returns how much that was.
func (c *conn) writeNow(piece []byte) int {
	n := c.net.WriteNow(piece)
	if n > 0 {
		c.wrote(n)
	}
	return n
}

func (c *conn) wrote(n int) {
	c.written.Add(int64(n))
	c.server.metrics.writes.Inc()
	c.server.metrics.sentBytes.Add(float64(n))
}
