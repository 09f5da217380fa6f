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
