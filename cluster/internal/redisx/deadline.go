package redisx

import (
	"context"
	"crypto/tls"
	"errors"
	"net"
	"syscall"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/weftsync/weft/internal/transport/rawtcp"
)

// steadyConn is a Redis connection that gives large transfers the time they need. The library sets
// one deadline for a whole request or reply. Over a slow network a large transfer would never
// finish, be retried forever, and hold up everything else. Here every byte transferred extends the
// deadline, enough to sustain steadyRate bytes per second. A connection that stalls for the role's
// timeout still fails.
//
// A transfer that is making progress can therefore outlast its context's deadline.
type steadyConn struct {
	rawtcp.Conn
	tcp                   rawtcp.Conn // Conn itself, or the connection under its TLS
	readStall, writeStall time.Duration

	readBy, writeBy time.Time // zero: no deadline

	untrack func() // removes it from OpenConns; nil if not registered
}

func (c *steadyConn) Close() error {
	if c.untrack != nil {
		c.untrack()
	}
	return c.Conn.Close()
}

const (
	// steadyRate is the lowest rate that counts as progress, in bytes per second.
	steadyRate = 256 << 10
	// steadyPiece is how much is written between deadline updates.
	steadyPiece = 64 << 10
	// sendBuffer limits the data still queued in the kernel when a write returns and the reply's
	// timeout starts.
	sendBuffer = 256 << 10
)

// steadyDialer wraps each connection in a steadyConn.
func steadyDialer(o *redis.UniversalOptions) func(context.Context, string, string) (net.Conn, error) {
	dial, read, write := netDialer(o.DialTimeout, o.TLSConfig), o.ReadTimeout, o.WriteTimeout
	return func(ctx context.Context, network, addr string) (net.Conn, error) {
		conn, err := dial(ctx, network, addr)
		if err != nil {
			return nil, err
		}
		tcp := conn
		if c, ok := conn.(*tls.Conn); ok {
			tcp = c.NetConn()
		}
		if c, ok := tcp.(interface{ SetWriteBuffer(bytes int) error }); ok {
			_ = c.SetWriteBuffer(sendBuffer) // without it, slow links get a little less time
		}
		return &steadyConn{Conn: rawtcp.NewUnyielding(conn), tcp: rawtcp.New(tcp), readStall: read, writeStall: write}, nil
	}
}

// SyscallConn lets the library check whether an idle connection is still open. Otherwise, after a
// Redis restart, every closed connection in the pool would fail one command.
func (c *steadyConn) SyscallConn() (syscall.RawConn, error) { return idleConn{&c.tcp}, nil }

// idleConn is a connection that the library is about to use. It replaces the library's own check
// before each command, which makes a needless system call and does not work through TLS.
type idleConn struct {
	tcp *rawtcp.Conn // nil if it cannot be checked
}

var errNotIdle = errors.New("the connection was closed")

// Read fails if the connection is readable, which an idle connection should not be.
func (i idleConn) Read(func(uintptr) bool) error {
	if i.tcp == nil || i.tcp.Silent() {
		return nil
	}
	return errNotIdle
}

func (idleConn) Write(func(uintptr) bool) error { return errors.ErrUnsupported }
func (idleConn) Control(func(uintptr)) error    { return errors.ErrUnsupported }

func (c *steadyConn) SetDeadline(t time.Time) error {
	c.readBy, c.writeBy = t, t
	return c.Conn.SetDeadline(t)
}

func (c *steadyConn) SetReadDeadline(t time.Time) error {
	c.readBy = t
	return c.Conn.SetReadDeadline(t)
}

func (c *steadyConn) SetWriteDeadline(t time.Time) error {
	c.writeBy = t
	return c.Conn.SetWriteDeadline(t)
}

func (c *steadyConn) Read(b []byte) (int, error) {
	n, err := c.Conn.Read(b)
	if by := extendDeadline(c.readBy, n, c.readStall); by.After(c.readBy) {
		c.readBy = by
		_ = c.Conn.SetReadDeadline(by) // fails only if closed, which the next Read reports
	}
	return n, err
}

func (c *steadyConn) Write(b []byte) (written int, err error) {
	for {
		n, err := c.Conn.Write(b[:min(len(b), steadyPiece)])
		written += n
		if b = b[n:]; err != nil || len(b) == 0 {
			return written, err
		}
		if by := extendDeadline(c.writeBy, n, c.writeStall); by.After(c.writeBy) {
			c.writeBy = by
			_ = c.Conn.SetWriteDeadline(by)
		}
	}
}

// extendDeadline returns the deadline after n bytes have moved.
func extendDeadline(by time.Time, n int, stall time.Duration) time.Time {
	if by.IsZero() || n <= 0 {
		return by
	}
	by = by.Add(time.Duration(n) * time.Second / steadyRate)
	if latest := time.Now().Add(stall); by.After(latest) {
		return latest
	}
	return by
}
