package wsconn

import (
	"bufio"
	"context"
	"encoding/base64"
	"errors"
	"fmt"
	"math"
	"math/rand/v2"
	"net"
	"net/http"
	"net/netip"
	"strings"
	"sync/atomic"
	"time"

	"github.com/weftsync/weft/internal/driver"
	"github.com/weftsync/weft/internal/engine"
	"github.com/weftsync/weft/internal/transport/rawtcp"
	"github.com/weftsync/weft/room"
	"github.com/weftsync/weft/room/protocol"
)

// ServeHTTP authorizes the client and joins its room while the request is open, and then upgrades.
// A refused client gets an HTTP status, because the published client doubles its backoff after each
// failed connection attempt but always retries after half a second when an open connection is
// closed. [Config.HandshakeTimeout] bounds the time this takes.
//
// Until the session is ready, nothing is read beyond what net/http has buffered; frames sent with
// the request are kept, in order.
//
// An application's own authorizer may read the request's values at a refresh, and routers reuse those
// once a handler has returned. So with such an authorizer ServeHTTP returns only when the socket has
// ended, or [Server.Shutdown] returns. The end of the request's context does not close the socket.
// With [authz.Insecure] or package jwtauth's, ServeHTTP returns once the request is answered.
func (s *Server) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	if !IsUpgrade(r) {
		w.Header().Set("Upgrade", "websocket")
		w.Header().Set("Connection", "close") // no keep-alive for a misdirected client
		http.Error(w, "this is a WebSocket server: connect with a canvas-store client", http.StatusUpgradeRequired)
		return
	}
	receivedAt := time.Now()
	r = s.admitter.withoutForeignCookies(s, r)
	t, err := parseAdmission(r.URL.RawQuery, r)
	t.from, t.address = origin(r), s.addressOf(r)
	if err == nil {
		t.request, err = s.admitter.keepRequest(r.Context(), r)
	}
	defer t.request.end()
	no := s.precheck(w, r)
	if no == nil {
		no = refusalFor(err)
	}
	var from *account
	if no == nil {
		from, no = s.begin(t.address)
	}
	if no != nil {
		s.refuse(w, no, t)
		return
	}
	if c := s.connect(w, r, t, from, receivedAt); c != nil && t.request != nil {
		s.awaitEnd(c)
	}
}

// IsUpgrade reports whether a request asks for a WebSocket.
func IsUpgrade(r *http.Request) bool { return hasToken(r.Header, "Upgrade", "websocket") }

// precheck runs the checks that can refuse a request before it is counted.
func (s *Server) precheck(w http.ResponseWriter, r *http.Request) *refusal {
	if s.draining.Load() {
		return refusedDraining()
	}
	if !s.allows(r) {
		return &refusal{reason: refused, text: originRefused}
	}
	return checkHandshake(w, r)
}

// begin counts a request as a task and a connection, or refuses it.
func (s *Server) begin(address netip.Addr) (*account, *refusal) {
	s.mu.Lock()
	defer s.mu.Unlock()
	from, no := s.takeLocked(address)
	if no == nil {
		s.tasks.Add(1)
	}
	return from, no
}

// takeLocked counts a new connection, or refuses it. The caller holds s.mu.
func (s *Server) takeLocked(address netip.Addr) (*account, *refusal) {
	if s.draining.Load() {
		return nil, refusedDraining()
	}
	for _, limit := range capacityLimits {
		if limit.reachedLocked(s) {
			return nil, &refusal{reason: overloaded, text: limit.text}
		}
	}
	if s.arrivals != nil && !s.arrivals.Allow() {
		return nil, &refusal{reason: overloaded, text: tooManyArrivals}
	}
	from, err := s.openLocked(addressAccount, address.String())
	if err != nil {
		return nil, refusalFor(err)
	}
	s.arriving++
	return from, nil
}

// arrived stops counting a request as arriving.
func (s *Server) arrived() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.arriving--
}

// connect creates the session and then upgrades. It returns the open connection, or nil.
func (s *Server) connect(w http.ResponseWriter, r *http.Request, t admission, from *account, receivedAt time.Time) *conn {
	defer s.tasks.Done()
	// net/http reads ahead so that it can cancel the context when the client disconnects. The
	// request's read deadline must not interrupt that.
	_ = http.NewResponseController(w).SetReadDeadline(time.Time{})
	ctx, cancel := context.WithTimeout(r.Context(), s.config.HandshakeTimeout)
	defer cancel()
	defer context.AfterFunc(s.ctx, cancel)()

	c := s.newConn(s.config.Compression && negotiate(r.Header) != "")
	c.address = from
	var granted atomic.Pointer[room.Grant]
	err := s.join(ctx, c, t, r, &granted)
	if r.Context().Err() != nil {
		c.abandon()
		s.arrived()
		w.WriteHeader(http.StatusServiceUnavailable) // the client is already gone
		return nil
	}
	no := refusalFor(err)
	if s.draining.Load() {
		no = refusedDraining()
	}
	if no == nil && err != nil && !errors.Is(err, ErrConnectionClosed) { // a closed connection already has its reason
		why := closeFor(err)
		s.admitter.refusals.logOnly(recordOfClose(why.Reason, err, t))
		c.Close(why)
	}
	if no == nil {
		joined := err == nil
		if err = s.upgrade(w, r, c, t); err == nil && joined {
			s.admitter.refusals.admitted()
			s.metrics.joins.Observe(time.Since(receivedAt).Seconds())
		}
	}
	if no == nil && err == nil {
		return c
	}
	c.abandon()
	if grant := granted.Load(); grant != nil {
		t.subject = engine.AuthorOf(*grant)
	}
	if no != nil && t.module && refusalTable[no.reason].retry == 0 {
		s.refuseModule(w, r, no, t) // it counts as a connection meanwhile
		no = nil
	}
	if s.arrived(); no != nil {
		s.refuse(w, no, t)
	}
	return nil
}

// newConn returns a connection that is not open yet. It queues frames from its room; its reader and
// writer start when it opens.
func (s *Server) newConn(deflates bool) *conn {
	c := &conn{server: s, deflates: deflates}
	c.writing = true // the request handler is the writer for now
	c.client.init(s.admitter, c, &c.tasks)
	if deflates {
		c.client.id += driver.DeflatingMark
	}
	now := s.now()
	c.lastRead.Store(now)
	// Add jitter so that sockets that connected together are not pinged together.
	c.lastPing.Store(now - rand.Int64N(int64(s.config.PingInterval)/4+1))
	if age := s.config.MaxConnectionAge; age > 0 {
		c.retire = max(1, inTicks(now+int64(float64(age)*(0.9+0.2*rand.Float64()))))
	}
	return c
}

// inTicks converts a time since server start to retireTicks. It saturates after 13 years.
func inTicks(t int64) uint32 { return uint32(min(t/int64(retireTick), math.MaxUint32)) }

var closedChannel = func() chan struct{} { c := make(chan struct{}); close(c); return c }()

// join authorizes a client and adds it to its room. It returns when the context ends, even if the
// authorizer or the room has not. Their goroutine then counts as a connection until it exits, so
// the connection limit also bounds such goroutines. It stores the authorizer's grant in granted.
func (s *Server) join(ctx context.Context, c *conn, t admission, r *http.Request, granted *atomic.Pointer[room.Grant]) error {
	result := make(chan error, 1)
	s.joinCalls.Go(func() {
		err := errors.New("the authorizer or the room exited its goroutine")
		defer func() { result <- err }()
		err = s.authorizeAndEnter(ctx, c, t, r, granted)
	})
	select {
	case err := <-result:
		return err
	case <-ctx.Done():
	}
	s.mu.Lock()
	s.arriving++
	s.mu.Unlock()
	s.joinCalls.Go(func() {
		<-result //nolint:errcheck // nobody waits for it any more
		s.arrived()
	})
	if granted.Load() == nil {
		return &errAuthorization{ctx.Err()}
	}
	return ctx.Err()
}

// authorizeAndEnter calls the authorizer and then the room, recovering from their panics.
func (s *Server) authorizeAndEnter(ctx context.Context, c *conn, t admission, r *http.Request, granted *atomic.Pointer[room.Grant]) (err error) {
	defer func() {
		if p := recover(); p != nil {
			err = driver.LogPanic(s.config.Logger.With("room", truncate(t.room, maxLogged)), "the room", p)
		}
	}()
	grant, err := c.client.authorize(ctx, t, r)
	if err != nil {
		return err
	}
	granted.Store(&grant)
	if err := s.enroll(&c.accountSet, t.target, grant.Subject); err != nil {
		return err
	}
	return c.client.enter(ctx, t, grant)
}

// upgrade hijacks the connection from net/http, keeping only the bytes already read, and answers
// the request.
func (s *Server) upgrade(w http.ResponseWriter, r *http.Request, c *conn, t admission) error {
	nc, rw, err := http.NewResponseController(w).Hijack()
	if err != nil {
		no := refusedByMiddleware(fmt.Errorf("its %T has failed to hijack: %w", w, err))
		no.status = http.StatusInternalServerError
		s.refuse(w, no, t)
		return err
	}
	_ = nc.SetDeadline(time.Time{})
	upgrader := upgraderFor(r, s.config.WriteTimeout)
	if c.deflates {
		upgrader.Header[extensionsHeader] = []string{negotiate(r.Header)}
	}
	if !s.admit(c, nc) {
		_ = nc.Close()
		return ErrConnectionClosed
	}
	if _, _, _, err := upgrader.Upgrade(plainHandshake(r), hijacked{w, nc, rw}); err != nil {
		_ = nc.Close() // to the reader, this looks like a client disconnect
	}
	early, _ := rw.Reader.Peek(rw.Reader.Buffered())
	c.in = newReader(early)
	s.tasks.Go(c.read)
	c.open()
	return nil
}

// plainHandshake returns a normalized copy of a validated request, because the library reads only a header's first line.
func plainHandshake(r *http.Request) *http.Request {
	plain := &http.Request{
		Method: r.Method, ProtoMajor: r.ProtoMajor, ProtoMinor: r.ProtoMinor, Host: r.Host,
		Header: http.Header{"Upgrade": {"websocket"}, "Connection": {"Upgrade"}, "Sec-Websocket-Version": {"13"}},
	}
	plain.Header.Set("Sec-WebSocket-Key", r.Header.Get("Sec-WebSocket-Key"))
	return plain
}

// hijacked is a ResponseWriter whose connection is already hijacked.
type hijacked struct {
	http.ResponseWriter
	conn net.Conn
	rw   *bufio.ReadWriter
}

func (h hijacked) Hijack() (net.Conn, *bufio.ReadWriter, error) { return h.conn, h.rw, nil }

// admit registers a connection as open, unless the server is shutting down. From now on it can be
// closed like any other; the close frame is written after the HTTP response. If a drain has just
// started and missed the connection, admit closes it.
func (s *Server) admit(c *conn, nc net.Conn) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.closed != nil {
		return false
	}
	s.arriving--
	c.net = rawtcp.New(nc)
	rawtcp.LimitUnsent(nc, maxUnsent)
	s.conns[c] = struct{}{}
	s.metrics.connections.Inc()
	s.metrics.accepted.Inc()
	if s.draining.Load() {
		c.closeWith(protocol.CloseRestart, closedDrained)
	}
	return true
}

// hasToken reports whether a header, which may span several lines, lists a token, ignoring case.
func hasToken(h http.Header, name, token string) bool {
	for _, line := range h.Values(name) {
		for part := range strings.SplitSeq(line, ",") {
			if strings.EqualFold(strings.TrimSpace(part), token) {
				return true
			}
		}
	}
	return false
}

// checkHandshake refuses a request that is not a WebSocket handshake (RFC 6455, section 4.2.1) or
// whose connection cannot be upgraded.
func checkHandshake(w http.ResponseWriter, r *http.Request) *refusal {
	bad := func(text string) *refusal { return &refusal{reason: badRequest, text: text} }
	obstacle := hijackObstacle(w)
	key, err := base64.StdEncoding.DecodeString(r.Header.Get("Sec-WebSocket-Key"))
	switch {
	case r.ProtoMajor != 1 || r.ProtoMinor < 1:
		return bad("this connection cannot be upgraded: WebSocket needs HTTP/1.1 all the way to this server")
	case obstacle != nil:
		return refusedByMiddleware(fmt.Errorf("its %T has neither a Hijack nor an Unwrap method", obstacle))
	case r.Method != http.MethodGet:
		return bad("the method of a WebSocket handshake must be GET")
	case r.Host == "":
		return bad("the Host header is missing")
	case r.ContentLength != 0:
		return bad("a WebSocket handshake must not have a body")
	case !hasToken(r.Header, "Connection", "upgrade"):
		return bad("the Connection header must be Upgrade")
	case err != nil || len(key) != 16:
		return bad("the Sec-WebSocket-Key header must be 16 bytes in base64")
	case r.Header.Get("Sec-WebSocket-Version") != "13":
		w.Header().Set("Sec-WebSocket-Version", "13")
		return &refusal{reason: badRequest, status: http.StatusUpgradeRequired, text: "the Sec-WebSocket-Version header must be 13"}
	}
	return nil
}

// hijackObstacle returns the writer that keeps the connection from being hijacked, or nil.
func hijackObstacle(w http.ResponseWriter) http.ResponseWriter {
	for {
		switch t := w.(type) {
		case http.Hijacker:
			return nil
		case interface{ Unwrap() http.ResponseWriter }:
			w = t.Unwrap()
		default:
			return w
		}
	}
}

// refusedByMiddleware is for a request whose response writer an application has wrapped.
func refusedByMiddleware(why error) *refusal {
	const text = "this connection cannot be upgraded: a middleware in front of Weft prevents it"
	return &refusal{reason: badRequest, text: text, cause: fmt.Errorf("%s: %w; mount Weft outside that middleware", text, why)}
}
