package budget

import (
	"slices"
	"time"
	"unsafe"
)

// Claim is memory reserved for one task. Only one goroutine may use it at a time.
type Claim struct {
	pool  *pool
	room  string
	bytes int64 // guarded by pool.mu
}

// Claim returns an empty claim.
func (b *Budget) Claim(what What) *Claim {
	if b == nil {
		return nil
	}
	return &Claim{pool: &b.pools[what]}
}

// For assigns the claim to a room, so that rooms are served fairly. Call it before Grow.
func (c *Claim) For(room string) *Claim {
	if c != nil {
		c.room = room
	}
	return c
}

// Grow waits until the claim can grow by n bytes. If done is closed first, it returns false and
// changes nothing.
//
// If nothing else is held, a claim may grow to any size, so no request is too large to ever
// succeed.
func (c *Claim) Grow(done <-chan struct{}, n int) bool {
	if c == nil {
		return true
	}
	p := c.pool
	p.mu.Lock()
	if p.grows && c.bytes == 0 {
		p.claims = append(p.claims, c)
	}
	if p.mayGrow(c, int64(n), p.waiting.Len() > 0) {
		p.used += int64(n)
		c.bytes += int64(n)
		p.mu.Unlock()
		return true
	}
	w := &waiter{claim: c, bytes: int64(n), since: time.Now(), granted: make(chan struct{})}
	p.waiting.Push(queueKey{c.room, w.bytes <= p.small()}, n, w)
	p.mu.Unlock()
	select {
	case <-w.granted:
		return true
	case <-done:
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	if _, waited := p.waiting.Remove(func(x *waiter) bool { return x == w }); !waited { // granted just as done was closed
		p.used -= w.bytes
		c.bytes -= w.bytes
	}
	if c.bytes == 0 {
		p.untrackLocked(c)
	}
	p.grantLocked()
	return false
}

// Free releases all of the claim's memory. The claim can be reused. Calls to Free may overlap.
func (c *Claim) Free() {
	if c == nil {
		return
	}
	p := c.pool
	p.mu.Lock()
	defer p.mu.Unlock()
	if c.bytes == 0 {
		return
	}
	p.used -= c.bytes
	c.bytes = 0
	p.untrackLocked(c)
	p.grantLocked()
}

func (p *pool) untrackLocked(c *Claim) {
	if i := slices.Index(p.claims, c); i >= 0 {
		p.claims = slices.Delete(p.claims, i, i+1)
	}
}

// frameRef is the size and reference count of a frame.
type frameRef struct{ bytes, holders int64 }

// frameKey identifies a frame by the address of its last byte, which stays the same after a partial
// write.
func frameKey(frame []byte) *byte {
	return (*byte)(unsafe.Add(unsafe.Pointer(unsafe.SliceData(frame)), len(frame)-1))
}

// Hold accounts for a non-empty frame that is waiting to be written. The frame counts once, however
// many holders it has. Hold does not wait, since the memory is already allocated.
func (b *Budget) Hold(frame []byte) {
	if b == nil {
		return
	}
	p := &b.pools[Sending]
	p.mu.Lock()
	defer p.mu.Unlock()
	h := p.frames[frameKey(frame)]
	if h == nil {
		if p.frames == nil {
			p.frames = map[*byte]*frameRef{}
		}
		h = &frameRef{bytes: int64(len(frame))}
		p.frames[frameKey(frame)] = h
		p.used += h.bytes
	}
	h.holders++
}

// Drop undoes one Hold. It takes the frame or its unwritten remainder.
func (b *Budget) Drop(frame []byte) {
	if b == nil {
		return
	}
	p := &b.pools[Sending]
	p.mu.Lock()
	defer p.mu.Unlock()
	h := p.frames[frameKey(frame)]
	if h.holders--; h.holders == 0 {
		delete(p.frames, frameKey(frame))
		p.used -= h.bytes
		p.grantLocked()
	}
}
