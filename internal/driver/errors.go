package driver

import (
	"errors"

	"github.com/weftsync/weft/internal/wire"
)

// ErrClosed means that the room or its host is closed.
var ErrClosed = errors.New("room is closed")

// ErrNoMemory means that a room does not fit in memory alongside the others.
var ErrNoMemory error = noMemory{}

type noMemory struct{}

func (noMemory) Error() string { return "there is not enough memory left for this room" }

// CloseSocket returns the close that a socket handler sends to the client.
func (noMemory) CloseSocket() wire.Close { return wire.CloseNoMemory }

// ErrRedisShort is wrapped by a cluster's error for a request for which Redis has no space at the moment.
var ErrRedisShort = errors.New("the memory that Redis has left is reserved for clients' edits")

// outage is the failure of one of Weft's own authorizers, which is known not to be a refusal.
type outage struct{ error }

func (o outage) Unwrap() error { return o.error }

// AuthorizerOutage marks an error for [IsAuthorizerOutage].
func AuthorizerOutage(err error) error { return outage{err} }

// IsAuthorizerOutage reports whether one of Weft's own authorizers has failed to reach its key set or its webhook,
// or may not ask it yet.
func IsAuthorizerOutage(err error) bool { return errors.As(err, new(outage)) }
