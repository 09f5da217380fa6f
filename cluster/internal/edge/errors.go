package edge

import (
	"errors"
	"fmt"

	"github.com/weftsync/weft/internal/wire"
	"github.com/weftsync/weft/room"
)

// Errors of [Edge.Connect] and [Edge.UrgentQuery].
var (
	// ErrLeft means that the node has left its cluster.
	ErrLeft = fmt.Errorf("the node has left the cluster: %w", room.ErrClosed)
	// ErrOverloaded means that the buffer of items waiting for Redis is full.
	ErrOverloaded error = overloaded{}
	// ErrNoAnswer means that another node's reply was lost. The request may have been carried out,
	// and may be retried.
	ErrNoAnswer = errors.New("another node's answer was lost; try again")
)

// ErrLost ends an incarnation whose confirmed batches were lost.
var ErrLost = errors.New("redis and an owner have lost confirmed batches")

type overloaded struct{}

func (overloaded) Error() string {
	return "the backlog for Redis is full: Redis is slow or unreachable"
}

// CloseSocket returns the close that a socket handler sends to the client.
func (overloaded) CloseSocket() wire.Close {
	return wire.Close{Code: wire.CodeTryLater, Reason: "server is overloaded"}
}
