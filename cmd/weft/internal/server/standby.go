package server

import (
	"context"
	"sync/atomic"

	"github.com/weftsync/weft/internal/assembly"
	"github.com/weftsync/weft/internal/assembly/revoke"
	"github.com/weftsync/weft/internal/driver"
	"github.com/weftsync/weft/internal/flow"
	"github.com/weftsync/weft/internal/wire"
	"github.com/weftsync/weft/room"
	"github.com/weftsync/weft/room/protocol"
)

// standby stands in for the rooms of a node that is ready before it has the archive. An authorized request triggers the
// takeover, and waits until the rooms are open. The gates bound the requests that wait. A nil standby makes no offer.
type standby struct {
	host    driver.Host
	current atomic.Pointer[offer]
	rooms   atomic.Pointer[room.Manager]
	revoked *revoke.List // set before rooms
}

// offer is a period in which the node takes the archive if a request needs it.
type offer struct {
	accept func()
	over   chan struct{}
}

// Driver gives the socket server the node's environment and rules.
func (b *standby) Driver() driver.Host { return b.host }

// offer begins an offer. The context that it returns ends with the first requestRooms.
func (b *standby) offer(ctx context.Context) context.Context {
	ctx, accept := context.WithCancel(ctx)
	b.current.Store(&offer{accept, make(chan struct{})})
	return ctx
}

func (b *standby) offers() bool { return b != nil && b.current.Load() != nil }

// withdraw ends the offer, if there is any, and lets the waiting requests go on.
func (b *standby) withdraw() {
	if b.offers() {
		o := b.current.Swap(nil)
		o.accept()
		close(o.over)
	}
}

// open passes the waiting and all later clients to the rooms.
func (b *standby) open(rooms *room.Manager, revoked *revoke.List) {
	b.revoked = revoked
	b.rooms.Store(rooms)
	b.withdraw()
}

// requestRooms accepts the offer, if there is any, and waits until the offer is over or ctx ends.
func (b *standby) requestRooms(ctx context.Context) {
	if o := b.current.Load(); o != nil {
		o.accept()
		flow.Until(ctx, o.over)
	}
}

// Connect admits an authorized client.
func (b *standby) Connect(ctx context.Context, id string, o room.ConnectOptions) (room.Session, error) {
	b.requestRooms(ctx)
	switch rooms := b.rooms.Load(); {
	case rooms == nil:
		return nil, closeError{Code: wire.CodeTryLater, Reason: "another node has the rooms"}
	case b.revoked.Holds(o.Client, o.Grant): // the previous node took revocations until it handed over
		return nil, closeError(assembly.CloseRevoked)
	default:
		return rooms.Connect(ctx, id, o)
	}
}

// CloseAll closes the rooms, which must be open.
func (b *standby) CloseAll(ctx context.Context, c protocol.Close) error {
	return b.rooms.Load().CloseAll(ctx, c)
}

// closeError is an error that the client is told.
type closeError protocol.Close

func (t closeError) Error() string               { return t.Reason }
func (t closeError) CloseSocket() protocol.Close { return protocol.Close(t) }
