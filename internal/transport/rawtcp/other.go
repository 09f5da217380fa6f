//go:build !linux || 386 || s390x

package rawtcp

import (
	"net"
	"syscall"
)

// New wraps any connection in a Conn.
func New(nc net.Conn) Conn { return Conn{Conn: nc} }

// Raw I/O is not supported on this platform.

func rawRead(syscall.RawConn, []byte) (int, error) { return 0, syscall.ENOTSUP }

func rawWrite(syscall.RawConn, []byte, bool) (int, error) { return 0, syscall.ENOTSUP }

func rawSilent(syscall.RawConn) bool { return true }

func rawGone(syscall.RawConn) bool { return false }

// LimitUnsent does nothing on this platform.
func LimitUnsent(net.Conn, int) {}
