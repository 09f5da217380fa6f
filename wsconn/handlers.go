package wsconn

import (
	"fmt"
	"iter"
	"runtime"
	"runtime/debug"
	"sync"
)

// handlers lends the sockets' readers a few coroutines, on which they handle their frames. A switch to a coroutine bypasses
// the scheduler, and a handler may block like any goroutine.
//
// Each goroutine that allocates during a garbage collection first has to scan 64 KiB for it. If every reader did, the
// readers would do most of the marking at once, and edits would wait for it. Each collection would also shrink their stacks,
// only for the next frame to grow them again.
type handlers struct {
	mu   sync.Mutex
	idle []*handler // the last is the most recently used
}

type handler struct {
	conn *conn
	next func() (closeReason, bool) // handles a frame of conn
	stop func()
}

// frame runs [reader.frame] on a handler.
func (hs *handlers) frame(c *conn) closeReason {
	h := hs.take()
	h.conn = c
	why, _ := h.next()
	h.conn = nil
	if !hs.keep(h) {
		h.stop()
	}
	return why
}

func (hs *handlers) take() *handler {
	hs.mu.Lock()
	defer hs.mu.Unlock()
	last := len(hs.idle) - 1
	if last < 0 {
		h := new(handler)
		h.next, h.stop = iter.Pull(h.run)
		return h
	}
	h := hs.idle[last]
	hs.idle[last], hs.idle = nil, hs.idle[:last]
	return h
}

var maxIdleHandlers = 16 * runtime.GOMAXPROCS(0)

func (hs *handlers) keep(h *handler) bool {
	hs.mu.Lock()
	defer hs.mu.Unlock()
	if len(hs.idle) == maxIdleHandlers {
		return false
	}
	hs.idle = append(hs.idle, h)
	return true
}

// stop ends the handlers, once all readers have ended.
func (hs *handlers) stop() {
	hs.mu.Lock()
	defer hs.mu.Unlock()
	for _, h := range hs.idle {
		h.stop()
	}
	hs.idle = nil
}

func (h *handler) run(yield func(closeReason) bool) {
	defer func() {
		if p := recover(); p != nil { // the reader panics in its place, with a stack that says nothing
			panic(fmt.Sprintf("%v\n\n%s", p, debug.Stack()))
		}
	}()
	for {
		why := h.conn.in.frame(h.conn)
		runtime.UnlockOSThread() // if an application's callback has left it locked, the switch would end the process
		if !yield(why) {
			return
		}
	}
}
