package wsconn

import (
	"context"
	"errors"
	"log/slog"
	"net/http"
	"runtime"
	"sync"
	"sync/atomic"
	"time"

	"github.com/weftsync/weft/authz"
	"github.com/weftsync/weft/internal/driver"
	"github.com/weftsync/weft/internal/driver/pacing"
	"github.com/weftsync/weft/internal/engine"
	"github.com/weftsync/weft/internal/engine/rules"
	"github.com/weftsync/weft/internal/wire"
	"github.com/weftsync/weft/room"
)

// admitter holds the state needed to admit clients to rooms. All of a server's connections share
// one.
type admitter struct {
	rooms      Rooms
	authorizer authz.Authorizer
	grace      time.Duration
	maxPending int // bytes
	log        *slog.Logger
	refusals   *refusalLedger
	rules      *rules.Rules // those of the rooms; may be nil
	env        *driver.Env
}

func newAdmitter(c *Config) *admitter {
	return &admitter{c.Rooms, c.Authorizer, c.TokenGrace, c.MaxMessageBytes, c.Logger, newRefusalLedger(c), driverOf(c.Rooms).Rules, c.env}
}

// client is the socket-independent half of a connection: it is authorized, joins its room, and
// leaves it. Its methods may be called concurrently, but messages take effect in call order.
type client struct {
	// fixed after construction
	*admitter
	greeting *greeting       // the socket
	pacer    *pacing.Pacer   // between the session and the greeting
	tasks    *sync.WaitGroup // its goroutines, including the expiry timer's
	id       string          // session id
	target   target          // fixed before the session exists

	mu      sync.Mutex
	session room.Session
	closed  bool
	ending  ending        // see settle.go
	module  bool          // fixed like target; placed here to use struct padding
	inParts bool          // fixed like module: it takes long messages in parts
	old     atomic.Uint32 // countedAsOld and refreshSent; it needs no lock, and is placed here to use struct padding
	expiry  *time.Timer
	bearer  bearer
}

// errAuthorization wraps an authorizer's error.
type errAuthorization struct{ err error }

func (e *errAuthorization) Error() string { return "authorize: " + e.err.Error() }
func (e *errAuthorization) Unwrap() error { return e.err }

func (c *client) init(e *admitter, socket room.Socket, tasks *sync.WaitGroup) {
	c.admitter, c.greeting, c.tasks, c.id = e, newGreeting(socket), tasks, driver.NewSessionID()
	c.pacer = &pacing.Pacer{Socket: c.greeting, Load: e.env.Load, Tasks: tasks}
}

// authorize asks the authorizer for a grant. r is nil if the client is already connected.
func (c *client) authorize(ctx context.Context, t admission, r *http.Request) (grant room.Grant, err error) {
	if t.request.hasEnded() {
		return room.Grant{}, &errAuthorization{errRequestEnded}
	}
	info := authz.Info{RoomID: t.room, ClientID: t.client, SessionID: c.id, Token: t.token, Refresh: t.refresh, Request: r, Address: t.address}
	ctx, info.Handshake = t.request.forAuthorizer(ctx)
	defer func() {
		if p := recover(); p != nil {
			what := "the authorizer"
			if _, isBug := p.(runtime.Error); isBug && t.refresh {
				what += " (at a refresh Request is nil, so read cookies and headers from Handshake)"
			}
			err = &errAuthorization{driver.LogPanic(c.log.With("room", truncate(t.room, maxLogged)), what, p)}
		}
	}()
	grant, err = c.authorizer.Authorize(ctx, info)
	if err == nil && t.request.hasEnded() { // it may have decided by another request's values
		err = errRequestEnded
	}
	if err == nil && !grant.Permission.Valid() {
		err = errors.New("the authorizer granted no valid permission")
	}
	if err != nil {
		return room.Grant{}, &errAuthorization{err}
	}
	return grant, nil
}

// enter adds an authorized client to its room.
func (c *client) enter(ctx context.Context, t admission, grant room.Grant) error {
	c.mu.Lock() // for CloseBearers
	c.target, c.module, c.inParts = t.target, t.module, t.inParts
	c.mu.Unlock()
	if c.outdated() {
		return ErrConnectionClosed
	}
	session, err := c.rooms.Connect(ctx, t.room, room.ConnectOptions{
		ID:             c.id,
		Socket:         c.pacer,
		Client:         t.client,
		Grant:          grant,
		OnTokenRefresh: (&renewal{client: c, request: t.request, grantEnds: ends(grant)}).authorize,
	})
	if err != nil {
		return err
	}
	c.mu.Lock()
	if c.closed {
		c.mu.Unlock()
		session.Leave()
		return ErrConnectionClosed
	}
	c.session = session
	c.bearer = bearer{grant.Subject, grant.TokenID}
	c.expireLocked(grant.Expires)
	c.mu.Unlock()
	if c.tracing() {
		c.trace("a client has connected", session, "permission", grant.Permission)
	}
	return nil
}

// receive passes a message to the session, if there is one.
func (c *client) receive(text []byte) {
	c.mu.Lock()
	session, drops := c.session, c.ending == endsAtOnce
	c.mu.Unlock()
	if session == nil || drops || c.outdated() {
		return
	}
	if c.tracing() {
		c.trace("a client has sent a message", session, "bytes", len(text))
	}
	if c.module && string(text) == modulePing {
		c.greeting.Send(frameOf(modulePong))
		return
	}
	c.greeting.noteReconnect(text)
	c.pacer.Receive(session, text)
	if c.module {
		c.pacer.SendPace(session)
	}
}

// leave removes the session from its room, or prevents it from being created. It reports whether
// this was the first call.
func (c *client) leave(why engine.Cause) (first bool) {
	c.mu.Lock()
	first = !c.closed
	c.closed = true
	session := c.session
	c.stopExpiryLocked()
	c.mu.Unlock()
	c.pacer.Stop()
	if session != nil {
		if first && c.tracing() {
			c.trace("a client has disconnected", session)
		}
		if s, ok := session.(driver.LeavesFor); ok {
			s.LeaveFor(why)
		} else {
			session.Leave()
		}
	}
	return first
}

// inRoom returns the session, or nil if there is none yet.
func (c *client) inRoom() room.Session {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.session
}

func (c *client) readOnly() bool {
	session := c.inRoom()
	if session == nil {
		return false
	}
	info, err := session.Info()
	return err == nil && info.Permission == room.ReadOnly
}

// maxGrantLifetime is the lifetime beyond which a grant is treated as never expiring.
const maxGrantLifetime = 100 * 365 * 24 * time.Hour

// expireLocked schedules the socket to close one grace period after the grant expires, replacing
// any earlier schedule.
func (c *client) expireLocked(at time.Time) {
	c.stopExpiryLocked()
	if at.IsZero() || c.closed {
		return
	}
	left := time.Until(at)
	if left > maxGrantLifetime {
		return // too far off for a timer
	}
	c.tasks.Add(1)
	c.expiry = time.AfterFunc(left+c.grace, func() {
		defer c.tasks.Done()
		c.closeSettled(wire.CloseTokenExpired)
	})
}

func (c *client) stopExpiryLocked() {
	if c.expiry != nil && c.expiry.Stop() {
		c.tasks.Done()
	}
	c.expiry = nil
}
