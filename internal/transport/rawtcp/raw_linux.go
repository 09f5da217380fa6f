//go:build linux && !386 && !s390x

package rawtcp

import (
	"io"
	"net"
	"os"
	"sync"
	"syscall"
	"unsafe"

	"golang.org/x/sys/unix"
)

// New wraps any connection in a Conn. Only plain TCP, without TLS, gets faster.
func New(nc net.Conn) Conn {
	c := Conn{Conn: nc}
	if tcp, ok := nc.(*net.TCPConn); ok {
		if raw, err := tcp.SyscallConn(); err == nil {
			c.raw = raw
		}
	}
	return c
}

func rawRead(raw syscall.RawConn, b []byte) (int, error) {
	op := newRawOp(syscall.SYS_RECVFROM, b, 0, true)
	err := raw.Read(op.try)
	n, err := op.end(err)
	if n == 0 && err == nil && len(b) > 0 {
		err = io.EOF
	}
	return n, err
}

func rawWrite(raw syscall.RawConn, b []byte, wait bool) (int, error) {
	op := newRawOp(syscall.SYS_SENDTO, b, syscall.MSG_NOSIGNAL, wait)
	if !wait { // the poller is not needed, and preparing it costs a cache miss
		return op.end(raw.Control(op.once))
	}
	return op.end(raw.Write(op.try))
}

func rawSilent(raw syscall.RawConn) bool {
	op := newRawOp(syscall.SYS_RECVFROM, nil, syscall.MSG_PEEK, false)
	op.b = op.peeked[:]
	err := raw.Read(op.try)
	empty := op.empty
	_, errno := op.end(err)
	return empty && errno == nil
}

func rawGone(raw syscall.RawConn) (gone bool) {
	err := raw.Control(func(fd uintptr) {
		fds := []unix.PollFd{{Fd: int32(fd), Events: unix.POLLRDHUP}}
		n, err := unix.Poll(fds, 0)
		gone = n > 0 && err == nil
	})
	return gone || err != nil
}

// rawOp is a read or a write. It is pooled to avoid allocating the syscall.RawConn callback on
// every call.
type rawOp struct {
	try   func(fd uintptr) (done bool)
	once  func(fd uintptr)
	trap  uintptr
	b     []byte
	flags uintptr
	wait  bool
	empty bool // the call would have blocked
	n     int
	errno syscall.Errno

	peeked [1]byte
}

var rawOps = sync.Pool{New: func() any {
	op := new(rawOp)
	op.try, op.once = op.call, func(fd uintptr) { op.call(fd) }
	return op
}}

func newRawOp(trap uintptr, b []byte, flags uintptr, wait bool) *rawOp {
	op := rawOps.Get().(*rawOp)
	op.trap, op.b, op.flags, op.wait, op.empty, op.n, op.errno = trap, b, flags, wait, false, 0, 0
	return op
}

// call makes the system call once. It returns false if it must be retried when the socket is ready.
func (op *rawOp) call(fd uintptr) (done bool) {
	if op.trap == syscall.SYS_SENDTO {
		raceWrite()
	}
	for {
		n, _, errno := syscall.RawSyscall6(op.trap, fd, uintptr(unsafe.Pointer(unsafe.SliceData(op.b))), uintptr(len(op.b)), op.flags, 0, 0)
		switch errno {
		case 0:
			if op.n = int(n); op.trap == syscall.SYS_RECVFROM {
				raceRead(fd)
			}
			return true
		case syscall.EINTR:
			continue
		case syscall.EAGAIN:
			op.empty = true
			return !op.wait
		default:
			op.errno = errno
			return true
		}
	}
}

// end returns the result and puts op back in the pool.
func (op *rawOp) end(err error) (int, error) {
	n, errno := op.n, op.errno
	op.b = nil
	rawOps.Put(op)
	switch {
	case err != nil:
		return 0, err
	case errno != 0:
		return 0, os.NewSyscallError("socket", errno)
	}
	return n, nil
}

// tcpNotsentLowat is TCP_NOTSENT_LOWAT, which package syscall lacks.
const tcpNotsentLowat = 25

// LimitUnsent limits the unsent data in the kernel to about n bytes instead of megabytes. Data for a
// peer that does not read then queues in this process, where it is counted. Peers that do read are
// not slowed.
func LimitUnsent(nc net.Conn, n int) {
	for {
		if tcp, ok := nc.(*net.TCPConn); ok {
			if raw, err := tcp.SyscallConn(); err == nil {
				_ = raw.Control(func(fd uintptr) { _ = syscall.SetsockoptInt(int(fd), syscall.IPPROTO_TCP, tcpNotsentLowat, n) }) // an old kernel just buffers more
			}
			return
		}
		above, ok := nc.(interface{ NetConn() net.Conn })
		if !ok {
			return
		}
		nc = above.NetConn()
	}
}
