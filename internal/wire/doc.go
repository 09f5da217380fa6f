// Package wire implements version 2 of the canvas-store wire protocol: the messages that a
// client and a server exchange over one WebSocket.
//
// Every message is one JSON text frame. [Parser.Parse] reads a client message in one pass. It
// validates the whole text, reports the location of any value of the wrong type, and leaves values
// that the server need not understand as raw bytes. The functions that build server messages
// ([Ack], [Broadcast], [Synced] and so on) return a [Frame], which includes the WebSocket framing,
// so a broadcast is encoded and framed once for all recipients.
//
// [Close] lists the reasons for which a server closes a socket.
//
// The package does no I/O and holds no state.
package wire

// Version is the protocol version that this package speaks.
const Version = 2

// Limits bounds what one client message may ask for.
// The zero value means the defaults.
type Limits struct {
	// MaxMessageBytes is the longest text of one message, in bytes.
	// Default 32 MiB: a client may seed a whole document in one message.
	// The socket enforces it before a message is parsed.
	MaxMessageBytes int
	// MaxBufferLength is the largest `len` of a buffer delta, in elements.
	// Default 1 000 000.
	MaxBufferLength int
}

// Defaults of [Limits].
const (
	DefaultMaxMessageBytes = 32 << 20
	DefaultMaxBufferLength = 1_000_000
)

// WithDefaults returns l with its zero fields replaced.
func (l Limits) WithDefaults() Limits {
	if l.MaxMessageBytes <= 0 {
		l.MaxMessageBytes = DefaultMaxMessageBytes
	}
	if l.MaxBufferLength <= 0 {
		l.MaxBufferLength = DefaultMaxBufferLength
	}
	return l
}
