package faults

import (
	"io"
	"sync"
	"time"
)

// pace is a proxy's rate limit in each direction.
type pace struct{ up, down way }

// way limits the byte rate in one direction. The zero value is unlimited.
type way struct {
	mu        sync.Mutex
	perSecond int
	free      time.Time // when the bytes admitted so far have passed
}

func (w *way) set(perSecond int) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.perSecond, w.free = perSecond, time.Time{}
}

// wait blocks for as long as n more bytes take to pass.
func (w *way) wait(n int) {
	w.mu.Lock()
	if w.perSecond == 0 {
		w.mu.Unlock()
		return
	}
	if now := time.Now(); w.free.Before(now) {
		w.free = now
	}
	w.free = w.free.Add(time.Duration(n) * time.Second / time.Duration(w.perSecond))
	free := w.free
	w.mu.Unlock()
	time.Sleep(time.Until(free))
}

// paced delays each write as a whole, as a network does with a packet. If each command of a
// pipeline queued anew, ten tiny ones would wait ten times for the same bulk transfer.
type paced struct {
	to  io.Writer
	way *way
}

func (p paced) Write(b []byte) (int, error) {
	p.way.wait(len(b))
	return p.to.Write(b)
}
