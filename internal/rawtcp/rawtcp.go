// Package rawtcp reads and writes TCP connections on Linux with system calls that bypass Go's
// scheduler.
//
// On a non-blocking socket these calls return before another thread could take over the processor,
// and notifying the scheduler keeps its monitor thread awake. On a server that wakes briefly a few
// thousand times a second, that adds 50% to the cost of everything it does.
package rawtcp

import (
	"net"
	"syscall"
)

// Conn can be used like the connection it wraps, with one reader and one writer at a time.
type Conn struct {
	net.Conn
	raw syscall.RawConn // nil: use the Conn
}

// Read reads the available bytes, blocking if there are none.
func (c *Conn) Read(b []byte) (int, error) {
	if c.raw == nil {
		return c.Conn.Read(b)
	}
	return rawRead(c.raw, b)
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
	return rawWrite(c.raw, b, true)
}

// WriteNow writes as much of b as it can without blocking, which may be nothing. On error it
// returns 0; the next write will report the error. It ignores the write deadline.
func (c *Conn) WriteNow(b []byte) int {
	if c.raw == nil {
		return 0
	}
	n, _ := rawWrite(c.raw, b, false)
	return n
}

// Silent reports whether, as far as can be determined, there is no unread data and the peer has not
// closed the connection.
func (c *Conn) Silent() bool { return c.raw == nil || rawSilent(c.raw) }

// Gone reports whether the peer is known to have closed the connection, even if unread data
// remains.
func (c *Conn) Gone() bool { return c.raw != nil && rawGone(c.raw) }
