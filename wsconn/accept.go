package wsconn

import (
	"context"
	"log/slog"
	"net/http"
	"net/url"
	"sync"
	"time"

	"github.com/weftsync/weft/authz"
	"github.com/weftsync/weft/internal/driver"
	"github.com/weftsync/weft/internal/engine"
	"github.com/weftsync/weft/internal/memory/budget"
	"github.com/weftsync/weft/internal/wire"
	"github.com/weftsync/weft/room/protocol"
)

// Socket is a WebSocket from any library.
type Socket interface {
	// Send sends one text message. It may block, but should have a deadline. It is never called
	// concurrently. An error means the socket is no longer usable.
	Send(text []byte) error
	// Close sends a close frame and closes the socket. It is called once, after all earlier
	// messages have been sent. For a slow consumer it is called while a Send is still blocked, and
	// must unblock it. The reason fits in a close frame. Close may wait for the peer, but not for
	// OnClose.
	Close(code int, reason string) error
}

// AcceptOptions describes an incoming connection. Socket, URL, Rooms and Authorizer must be set;
// the other fields have the same meaning as in [Config].
type AcceptOptions struct {
	Socket Socket
	// URL is the request's URL, or its path and query.
	URL string
	// Request is passed to the authorizer, and has the browser module's token. If it is nil, only a token in URL counts.
	// The cookies of a page of another origin are left out, unless Server has AllowedOrigins.
	Request    *http.Request
	Rooms      Rooms
	Authorizer authz.Authorizer
	// Server, if set, counts the socket as one of its own: its allowed origins and its connection,
	// client and address limits apply, large messages are charged to its budget, and no client is admitted while it
	// shuts down. The server does not close another library's socket for being slow or at shutdown;
	// that is up to the rooms. It need not serve any requests itself.
	Server *Server

	HandshakeTimeout time.Duration
	TokenGrace       time.Duration
	MaxMessageBytes  int
	MaxQueueBytes    int
	Logger           *slog.Logger
}

// Accept connects a socket from any library to its room. It returns immediately; use
// [Connection.Ready] to wait for the session. The caller reads the socket, calls OnMessage for each
// message, and calls OnClose when the socket has closed.
//
// The library must select [Subprotocol] in its upgrade if the client offers it, as in the example.
//
// The authorizer gets the values of ctx at each refresh, until OnClose returns. Routers such as chi and gin give
// those values to another request once a handler has returned. So if ctx is from a request, read the socket and call
// OnClose in that request's handler.
//
// Accept writes to the socket from its own goroutine, which exits after OnClose. A socket that
// cannot keep up with its room is closed once MaxQueueBytes are queued.
//
// Pings are the caller's job, as in the example, even with a Server. Without them, a page that has
// vanished behind a proxy stays in its room, and idle proxies close the sockets of quiet pages.
func Accept(ctx context.Context, o AcceptOptions) *Connection {
	config := Config{
		Rooms: o.Rooms, Authorizer: o.Authorizer,
		HandshakeTimeout: o.HandshakeTimeout, TokenGrace: o.TokenGrace,
		MaxMessageBytes: o.MaxMessageBytes, MaxQueueBytes: o.MaxQueueBytes, Logger: o.Logger,
	}.withDefaults()
	if o.Server != nil {
		config.env = o.Server.config.env
	} else if config.env = driverOf(o.Rooms).Env; config.env == nil {
		config.env = driver.NewEnv("", nil)
	}
	q := &queuedSocket{socket: o.Socket, bound: config.MaxQueueBytes}
	ctx, cancel := context.WithTimeout(ctx, config.HandshakeTimeout)
	c := &Connection{ready: make(chan struct{}), cancel: cancel}
	admitter := newAdmitter(&config)
	c.client.init(admitter, q, &c.tasks)
	q.client = c
	accepted.add(&c.client)
	if o.Server != nil {
		c.external, q.budget = &externalConn{server: o.Server, conn: c, left: make(chan struct{})}, config.env.Memory
	}
	o.Request = admitter.withoutForeignCookies(o.Server, o.Request)
	u, err := url.Parse(o.URL)
	if err != nil {
		c.err = &ConnectError{"invalid-url", "Could not parse connect URL"}
	} else {
		c.request, c.err = admitter.keepRequest(ctx, o.Request)
	}
	if c.err != nil {
		q.Close(closeFor(c.err))
		close(c.ready)
		cancel()
		return c
	}
	c.tasks.Go(func() { c.run(ctx, u.RawQuery, o.Request) })
	return c
}

// queuedSocket adapts a Socket, which may block, to a room.Socket.
type queuedSocket struct {
	socket Socket
	bound  int
	client *Connection
	budget *budget.Budget

	mu      sync.Mutex
	outbox  // holds texts, not frames
	closing *protocol.Close
	ended   bool // socket.Close has been started
}

func (q *queuedSocket) Send(f protocol.Frame) {
	q.mu.Lock()
	defer q.mu.Unlock()
	if q.closing != nil {
		return
	}
	if !q.admit(f.Text(), q.bound) {
		q.drop()
		q.closeLocked(wire.CloseSlowConsumer)
		q.endLocked() // the current Send may be stuck
		return
	}
	if isLarge(f.Text()) {
		q.budget.Hold(f.Text())
	}
	q.wakeLocked()
}

func (q *queuedSocket) Close(why protocol.Close) {
	q.mu.Lock()
	defer q.mu.Unlock()
	q.closeLocked(why)
}

// closeLocked starts the close. The session leaves immediately, regardless of what happens to the
// socket.
func (q *queuedSocket) closeLocked(why protocol.Close) {
	if q.closing == nil {
		why.Reason = sanitizeReason(why.Reason)
		q.closing = &why
		q.client.tasks.Go(func() { q.client.leave(engine.CauseOf(why)) })
		q.wakeLocked()
	}
}

// endLocked closes the underlying socket.
func (q *queuedSocket) endLocked() {
	if q.ended {
		return
	}
	q.ended = true
	why := *q.closing
	q.client.tasks.Go(func() { _ = q.socket.Close(int(why.Code), why.Reason) })
}

func (q *queuedSocket) wakeLocked() {
	if !q.writing {
		q.writing = true
		q.client.tasks.Go(q.write)
	}
}

// write sends the queued messages and then the pending close, if any.
func (q *queuedSocket) write() {
	for err := error(nil); ; {
		q.mu.Lock()
		if err != nil {
			q.drop()
			q.closeLocked(protocol.Close{Code: wire.CodeGoingAway, Reason: "the socket failed"})
		}
		if q.empty() {
			defer q.mu.Unlock()
			q.writing = false
			if q.closing != nil {
				q.endLocked()
			}
			return
		}
		text := q.pop()
		q.mu.Unlock()
		err = q.socket.Send(text)
		if isLarge(text) {
			q.budget.Drop(text)
		}
	}
}

// drop discards all queued messages.
func (q *queuedSocket) drop() {
	for _, text := range q.queue[q.head:] {
		if isLarge(text) {
			q.budget.Drop(text)
		}
	}
	q.outbox.drop()
}
