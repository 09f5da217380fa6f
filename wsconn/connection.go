package wsconn

import (
	"context"
	"errors"
	"net/http"
	"slices"
	"sync"
	"unicode/utf8"

	"github.com/weftsync/weft/internal/engine"
	"github.com/weftsync/weft/internal/flow"
	"github.com/weftsync/weft/internal/wire"
	"github.com/weftsync/weft/room"
	"github.com/weftsync/weft/room/protocol"
)

// ErrConnectionClosed is returned when the socket closed before the session was ready.
var ErrConnectionClosed = errors.New("socket closed before the session was ready")

// Bounds on what a client may send before its session is ready.
const maxPendingMessages = 1000

// Connection manages one client on a socket from any library. It authorizes the client, joins the
// room, buffers messages that arrive in the meantime, and forwards later ones. Its methods may be
// called concurrently, but messages take effect in call order.
type Connection struct {
	client   client
	external *externalConn // nil if there is no server
	request  *pageRequest  // may be nil

	ready  chan struct{}      // closed when the session is ready or err is set
	cancel context.CancelFunc // aborts the join

	// guarded by the client's mu
	err          error
	pending      [][]byte // messages received before the session was ready
	pendingBytes int

	tasks sync.WaitGroup // goroutines of Accept and of the client
}

// run creates the session for [Accept]. On failure it closes the socket with the reason.
func (c *Connection) run(ctx context.Context, query string, r *http.Request) {
	defer close(c.ready)
	defer c.cancel()
	requested, err := parseAdmission(query, r)
	requested.from, requested.request = origin(r), c.request
	if err == nil {
		err = c.join(ctx, requested, r)
	}
	if err == nil {
		return
	}
	c.client.mu.Lock()
	if c.client.closed {
		err = ErrConnectionClosed // overrides any error the close caused in the authorizer or room
	}
	c.err = err
	c.pending = nil
	c.client.mu.Unlock()
	if !errors.Is(err, ErrConnectionClosed) {
		reason := closeFor(err)
		c.client.log.Info("a connection was refused", "room", truncate(requested.room, maxLogged), "client", truncate(requested.client, maxLogged), "from", requested.from, "code", reason.Code, "reason", reason.Reason, "error", causeOf(err, requested.token))
		c.client.greeting.Close(reason)
	}
}

// join authorizes the client, joins its room and delivers the pending messages.
func (c *Connection) join(ctx context.Context, requested admission, r *http.Request) error {
	c.client.mu.Lock()
	closed := c.client.closed
	c.client.mu.Unlock()
	if closed {
		return ErrConnectionClosed
	}
	if err := c.external.arrive(r, &requested.target); err != nil {
		return err
	}
	grant, err := c.client.authorize(ctx, requested, r)
	if err != nil {
		return err
	}
	if err := c.external.enroll(requested.target, grant.Subject); err != nil {
		return err
	}
	if err := c.client.enter(ctx, requested, grant); err != nil {
		return err
	}
	c.client.mu.Lock()
	pending := c.pending // cannot grow now that there is a session
	c.pending = nil
	c.client.mu.Unlock()
	if c.client.outdated() { // the rules were replaced during the join
		return nil
	}
	// Deliver without the lock, because the room may call back into the application. New messages
	// wait until the session is ready.
	for _, text := range pending {
		c.client.session.Receive(text)
	}
	return nil
}

// closeFor returns the close to send to a client whose join failed with err.
func closeFor(err error) protocol.Close {
	var query *ConnectError
	var refused *errAuthorization
	var closer interface{ CloseSocket() protocol.Close }
	var much *errLimited
	switch {
	case errors.As(err, &query):
		return wire.PolicyViolation(query.Error())
	case errors.As(err, &much):
		return protocol.Close{Code: wire.CodeTryLater, Reason: much.text}
	case errors.As(err, &refused):
		no := unauthorizedFor(refused.err)
		why := wire.PolicyViolation(no.text)
		if refusalTable[no.reason].retry > 0 {
			why.Code = wire.CodeTryLater
		}
		return why
	case errors.Is(err, context.DeadlineExceeded):
		return protocol.Close{Code: wire.CodeTryLater, Reason: notInTime}
	case errors.As(err, &closer):
		return closer.CloseSocket()
	case errors.Is(err, room.ErrFull):
		return wire.CloseRoomFull
	case errors.Is(err, room.ErrClosed):
		return protocol.CloseRestart
	case errors.Is(err, room.ErrDeleted):
		return wire.CloseRoomDeleted
	case errors.Is(err, room.ErrBanned):
		return wire.PolicyViolation(room.ErrBanned.Error())
	case errors.Is(err, room.ErrBadSnapshot):
		return protocol.Close{Code: wire.CodeInternal, Reason: "room cannot be loaded: its stored snapshot is unreadable"}
	default:
		return protocol.Close{Code: wire.CodeInternal, Reason: "room cannot be loaded"}
	}
}

// Ready waits for the session. It returns the context's error if the context ends first. Any other
// error is a [*ConnectError], [ErrConnectionClosed], or an error from the authorizer or the room,
// and means the socket has been closed.
func (c *Connection) Ready(ctx context.Context) (room.Session, error) {
	if !flow.Until(ctx, c.ready) {
		return nil, ctx.Err()
	}
	return c.Session(), c.err
}

// Session returns the session, or nil if it is not ready.
func (c *Connection) Session() room.Session { return c.client.inRoom() }

// OnMessage handles a message. It does not retain text. Messages are buffered until the session is
// ready; if there are more than 1000, or together they exceed the maximum message size, the socket
// is closed. So it is for text that is not UTF-8.
//
// If [AcceptOptions.Server] is set, OnMessage instead blocks until the session is ready and there
// is memory for the message.
func (c *Connection) OnMessage(text []byte) {
	if !utf8.Valid(text) { // not every library checks this, and browsers cannot receive such text
		c.client.settle()
		c.client.greeting.Close(wire.CloseInvalidText)
		c.leave(engine.CauseClosed)
		return
	}
	turn, ok := c.external.reserveHandling(text)
	defer turn.Release()
	if !ok {
		return
	}
	if !c.bufferMessage(text) {
		<-c.ready // pending messages are handled first
		c.client.receive(text)
	}
}

// bufferMessage buffers a message until there is a session. It returns false if there already is one.
func (c *Connection) bufferMessage(text []byte) bool {
	c.client.mu.Lock()
	defer c.client.mu.Unlock()
	switch {
	case c.client.session != nil:
		return false
	case c.client.closed || c.err != nil:
	case len(c.pending) >= maxPendingMessages || c.pendingBytes+len(text) > c.client.maxPending:
		c.client.closed, c.pending = true, nil
		c.cancel()
		c.client.greeting.Close(wire.PolicyViolation("too many messages before the session was ready"))
	default:
		c.pending = append(c.pending, slices.Clone(text))
		c.pendingBytes += len(text)
	}
	return true
}

// OnClose signals that the socket has closed; the session leaves its room. It waits for the
// connection's goroutines, which may include a call to the authorizer. It may be called more than
// once.
func (c *Connection) OnClose() {
	c.leave(engine.CauseClosed)
	c.tasks.Wait()
	c.request.end()
}

// OnError signals that the socket has failed, which ends the connection.
func (c *Connection) OnError(error) { c.OnClose() }

func (c *Connection) leave(why engine.Cause) {
	first := c.client.leave(why)
	c.cancel() // only now, or the aborted join would count as a refusal
	if first {
		c.external.depart()
	}
	accepted.remove(&c.client)
}
