// Package rawtcp reads and writes TCP connections on Linux with system calls that bypass Go's
// scheduler.
//
// On a non-blocking socket these calls return before another thread could take over the processor,
// and notifying the scheduler keeps its monitor thread awake. On a server that wakes briefly a few
// thousand times a second, that adds 50% to the cost of everything it does.
package rawtcp

import (
	"net"
	"runtime"
	"syscall"
)

// Conn can be used like the connection it wraps, with one reader and one writer at a time.
type Conn struct {
	net.Conn
	raw syscall.RawConn // nil: use the Conn
}

// NewUnyielding is [New] for a connection that all clients wait for, and whose transfers are bounded. On an overloaded
// node, each yield would put it behind every socket.
func NewUnyielding(nc net.Conn) Conn {
	c := New(nc)
	if c.raw != nil {
		c.raw = unyielding{c.raw}
	}
	return c
}

// unyielding marks a connection without making every Conn larger.
type unyielding struct{ syscall.RawConn }

// yieldThreshold is the size at which a system call takes long enough to delay other goroutines.
const yieldThreshold = 16 << 10

// yield passes a result on, and lets others run after a large transfer. Otherwise a connection that is always readable or
// writable would hold a CPU for ten milliseconds, and ten of them would stall everything for a tenth of a second.
func (c *Conn) yield(n int, err error) (int, error) {
	if _, goesOn := c.raw.(unyielding); n >= yieldThreshold && !goesOn {
		runtime.Gosched()
	}
	return n, err
}

// Read reads the available bytes, blocking if there are none.
func (c *Conn) Read(b []byte) (int, error) {
	if c.raw == nil {
		return c.Conn.Read(b)
	}
	return c.yield(rawRead(c.raw, b))
}

// Write writes all of b.
func (c *Conn) Write(b []byte) (written int, err error) {
	for {
		n, err := c.WriteSome(b[written:])
		if written += n; err != nil || written == len(b) {
			return written, err
		}
	}
}

// WriteSome writes at least part of b, blocking until it can.
func (c *Conn) WriteSome(b []byte) (int, error) {
	if c.raw == nil {
		return c.Conn.Write(b)
	}
	return c.yield(rawWrite(c.raw, b, true))
}

// WriteNow writes as much of b as it can without blocking, which may be nothing. On error it
// returns 0; the next write will report the error. It ignores the write deadline.
func (c *Conn) WriteNow(b []byte) int {
	if c.raw == nil {
		return 0
	}
	n, _ := c.yield(rawWrite(c.raw, b, false))
	return n
}

// Silent reports whether, as far as can be determined, there is no unread data and the peer has not
// closed the connection.
func (c *Conn) Silent() bool { return c.raw == nil || rawSilent(c.raw) }

// Gone reports whether the peer is known to have closed the connection, even if unread data
// remains.
func (c *Conn) Gone() bool { return c.raw != nil && rawGone(c.raw) }
