// Package protocol has what a socket gets from a room: its messages, and the reason for closing it.
package protocol

import "github.com/weftsync/weft/internal/wire"

// Frame is one server message. It is immutable, and its recipients share it. Its method Text returns
// the JSON text, which the caller must not change.
type Frame = wire.Frame

// Close is why a server closes a socket. Clients reconnect after every close. Its fields are:
//
//	Code   uint16 // a WebSocket close code
//	Reason string // at most 123 bytes
type Close = wire.Close

// The usual reasons for an application to close a socket.
var (
	CloseNormal  = wire.CloseNormal  // 1000: the application has closed the session
	CloseRestart = wire.CloseRestart // 1012: the server is shutting down, so reconnect at once
)

// Limits bounds what one client message may ask for. Zero selects the default. Its fields are:
//
//	MaxMessageBytes int // the longest text of one message; default 32 MiB
//	MaxBufferLength int // the largest len of a buffer delta, in elements; default 1 000 000
type Limits = wire.Limits
