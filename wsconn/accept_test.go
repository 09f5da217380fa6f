package wsconn_test

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"sync"
	"testing"

	"github.com/weftsync/weft/authz"
	"github.com/weftsync/weft/room"
	"github.com/weftsync/weft/wsconn"
)

// plain is a socket from another library.
type plain struct {
	sent    chan string
	closed  chan string
	block   chan struct{} // if not nil, Send waits for it
	entered chan struct{} // signaled when Send blocks
	sendErr error
	sending sync.Mutex
	t       testing.TB
}

func newPlain(t testing.TB) *plain {
	return &plain{sent: make(chan string, 4096), closed: make(chan string, 4), t: t}
}

func (p *plain) Send(text []byte) error {
	if !p.sending.TryLock() {
		p.t.Error("Send was called concurrently")
		return nil
	}
	defer p.sending.Unlock()
	if p.block != nil {
		p.entered <- struct{}{}
		<-p.block
	}
	if p.sendErr == nil {
		p.sent <- string(text)
	}
	return p.sendErr
}

func (p *plain) Close(code int, reason string) error {
	p.closed <- fmt.Sprint(code, " ", reason)
	return nil
}

func accept(t testing.TB, p *plain, o wsconn.AcceptOptions) *wsconn.Connection {
	t.Helper()
	o.Socket = p
	if o.URL == "" {
		o.URL = "/?" + defaultQuery
	}
	if o.Authorizer == nil {
		o.Authorizer = authz.Insecure{}
	}
	c := wsconn.Accept(t.Context(), o)
	t.Cleanup(c.OnClose)
	return c
}

func TestAccept(t *testing.T) {
	p := newPlain(t)
	manager := newManager(t, room.Config{})
	c := accept(t, p, wsconn.AcceptOptions{Rooms: manager})
	session, err := c.Ready(t.Context())
	if err != nil || session != c.Session() {
		t.Fatal(err)
	}
	c.OnMessage([]byte(`{"type":"reconnect","lastTimestamp":0,"protocolVersion":2}`))
	for _, want := range []string{`{"type":"clientCount","count":1}`, `{"type":"synced","timestamp":0}`} {
		if got := next(t, p.sent); got != want {
			t.Errorf("got %s, want %s", got, want)
		}
	}
	c.OnMessage([]byte(`7`))
	c.OnMessage([]byte(`null`))
	if got := next(t, p.closed); got != "1008 message must be an object, not null" {
		t.Error(got)
	}
	c.OnClose()
	c.OnClose()
	if n := manager.Stats().Sessions; n != 0 {
		t.Errorf("%d sessions", n)
	}
	if len(p.closed) > 0 {
		t.Error("closed again: ", <-p.closed)
	}
}

func TestAcceptRefusals(t *testing.T) {
	denied := authz.AuthorizerFunc(func(context.Context, authz.Info) (room.Grant, error) {
		return room.Grant{}, authz.Deny("ask ada")
	})
	for name, c := range map[string]struct {
		url, code, closed string
	}{
		"not a URL": {"http://[::1?token=secret", "invalid-url", "1008 Could not parse connect URL"},
		"no room":   {"/?clientId=a&token=secret", "missing-room-id", "1008 Missing roomId query parameter"},
		"no client": {"/?roomId=a&token=secret", "missing-client-id", "1008 Missing clientId query parameter"},
		"no token":  {"wss://example.com/?roomId=a&clientId=b", "missing-token", "1008 Missing token query parameter"},
		"denied":    {"wss://example.com/?" + defaultQuery, "", "1008 ask ada"},
	} {
		t.Run(name, func(t *testing.T) {
			p := newPlain(t)
			conn := accept(t, p, wsconn.AcceptOptions{Rooms: newFakeRooms(), URL: c.url, Authorizer: denied})
			conn.OnMessage([]byte("early"))
			session, err := conn.Ready(t.Context())
			if session != nil || err == nil || strings.Contains(err.Error(), "secret") {
				t.Fatalf("session %v, %v", session, err)
			}
			var connect *wsconn.ConnectError
			var refusal *authz.Denied
			switch {
			case c.code == "" && (!errors.As(err, &refusal) || refusal.Reason != "ask ada"):
				t.Errorf("error %v", err)
			case c.code != "" && (!errors.As(err, &connect) || connect.Code != c.code):
				t.Errorf("error %v", err)
			}
			if _, _, _, err := wsconn.ParseURL(c.url); (err == nil) != (c.code == "") {
				t.Errorf("ParseURL: %v", err)
			}
			if got := next(t, p.closed); got != c.closed {
				t.Errorf("closed with %s", got)
			}
			conn.OnMessage([]byte("late"))
		})
	}
}

func TestAcceptClosesOnTextThatIsNotUTF8(t *testing.T) {
	p := newPlain(t)
	c := accept(t, p, wsconn.AcceptOptions{Rooms: newFakeRooms(), URL: "/?" + defaultQuery, Authorizer: authz.Insecure{}})
	if _, err := c.Ready(t.Context()); err != nil {
		t.Fatal(err)
	}
	c.OnMessage([]byte("\"Caf\xe9\""))
	if got := next(t, p.closed); got != "1007 text is not UTF-8" {
		t.Errorf("closed with %s", got)
	}
}

// An authorizer outage is not a refusal: the client may retry.
func TestAcceptWhileTheAuthorizerIsDown(t *testing.T) {
	p := newPlain(t)
	accept(t, p, wsconn.AcceptOptions{Rooms: newFakeRooms(), Authorizer: authz.AuthorizerFunc(func(context.Context, authz.Info) (room.Grant, error) {
		return room.Grant{}, errors.New("connection refused")
	})})
	if got := next(t, p.closed); got != "1013 authorization failed" {
		t.Errorf("closed with %s", got)
	}
}

func TestAcceptClosedBeforeReady(t *testing.T) {
	auth := newGate()
	p := newPlain(t)
	c := accept(t, p, wsconn.AcceptOptions{Rooms: newFakeRooms(), Authorizer: auth})
	next(t, auth.asked)
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	if _, err := c.Ready(ctx); !errors.Is(err, context.Canceled) {
		t.Errorf("Ready: %v", err)
	}
	c.OnMessage([]byte("hello"))
	c.OnError(errors.New("reset"))
	if _, err := c.Ready(t.Context()); !errors.Is(err, wsconn.ErrConnectionClosed) {
		t.Errorf("Ready: %v", err)
	}
	c.OnMessage([]byte("hello"))
	if c.Session() != nil {
		t.Error("there is a session")
	}
}

// A socket that fails is closed, and its session leaves.
func TestAcceptSendFails(t *testing.T) {
	p, rooms := newPlain(t), newFakeRooms()
	p.sendErr = errors.New("broken pipe")
	accept(t, p, wsconn.AcceptOptions{Rooms: rooms})
	g := next(t, rooms.sessions)
	g.send("one")
	if got := next(t, p.closed); !strings.HasPrefix(got, "1001 ") {
		t.Error(got)
	}
	next(t, g.left)
}

// A socket is closed when its queue overflows, even while a Send is stuck, and its session leaves
// immediately.
func TestAcceptSlowConsumer(t *testing.T) {
	p, rooms := newPlain(t), newFakeRooms()
	p.block, p.entered = make(chan struct{}), make(chan struct{}, 100)
	accept(t, p, wsconn.AcceptOptions{Rooms: rooms, MaxQueueBytes: 80_000})
	g := next(t, rooms.sessions)
	defer close(p.block)
	g.send("stuck")
	next(t, p.entered)
	for range 100 {
		g.send(strings.Repeat("x", 1000))
	}
	next(t, g.left)
	if got := next(t, p.closed); got != "1013 slow consumer" {
		t.Error(got)
	}
}

func TestAcceptTruncatesReasons(t *testing.T) {
	p, rooms := newPlain(t), newFakeRooms()
	accept(t, p, wsconn.AcceptOptions{Rooms: rooms})
	g := next(t, rooms.sessions)
	why := closeRestart
	why.Reason = strings.Repeat("x", 200)
	g.Socket.Close(why)
	if got := next(t, p.closed); got != "1012 "+strings.Repeat("x", 123) {
		t.Error(got)
	}
}

// A room callback may ask for the session, even while pending messages are being handled.
func TestCallbackUsesConnection(t *testing.T) {
	auth := newGate()
	var c *wsconn.Connection
	asked := make(chan room.Session, 1)
	manager := newManager(t, room.Config{OnDocumentPatch: func(room.DocumentPatch) { asked <- c.Session() }})
	c = accept(t, newPlain(t), wsconn.AcceptOptions{Rooms: manager, Authorizer: auth})
	next(t, auth.asked)
	c.OnMessage([]byte(`{"type":"patch","messageId":"m","documentPatches":[{}]}`))
	auth.say <- nil
	if session := next(t, asked); session == nil {
		t.Error("there is no session")
	}
}

// Messages that arrive early are handled in order once the session is ready.
func TestAcceptMessagesBeforeTheSession(t *testing.T) {
	auth, rooms := newGate(), newFakeRooms()
	c := accept(t, newPlain(t), wsconn.AcceptOptions{Rooms: rooms, Authorizer: auth})
	next(t, auth.asked)
	var want []string
	for i := range 1000 {
		want = append(want, fmt.Sprint("message ", i))
		c.OnMessage([]byte(want[i]))
	}
	auth.say <- nil
	if _, err := c.Ready(t.Context()); err != nil {
		t.Fatal(err)
	}
	for i := range 400 {
		want = append(want, fmt.Sprint("more ", i))
		c.OnMessage([]byte(want[1000+i]))
	}
	next(t, rooms.sessions).expect(t, want...)
}

func TestAcceptTooMuchBeforeTheSession(t *testing.T) {
	for name, c := range map[string]struct {
		messages int
		text     string
	}{
		"messages": {1001, "x"},
		"bytes":    {11, strings.Repeat("x", 10_000)},
	} {
		t.Run(name, func(t *testing.T) {
			auth, rooms, p := newGate(), newFakeRooms(), newPlain(t)
			conn := accept(t, p, wsconn.AcceptOptions{Rooms: rooms, Authorizer: auth, MaxMessageBytes: 100_000})
			next(t, auth.asked)
			for range c.messages - 1 {
				conn.OnMessage([]byte(c.text))
			}
			if len(p.closed) > 0 {
				t.Fatalf("closed too early: %s", <-p.closed)
			}
			conn.OnMessage([]byte(c.text))
			if got := next(t, p.closed); got != "1008 too many messages before the session was ready" {
				t.Error(got)
			}
			if len(rooms.sessions) > 0 {
				t.Error("there is a session")
			}
		})
	}
}

func TestAcceptWithholdsCookiesOfAnotherOrigin(t *testing.T) {
	const origin = "https://app.example.org"
	rooms := newFakeRooms()
	listing := newServer(t, wsconn.Config{Rooms: rooms, AllowedOrigins: []string{origin}})
	for server, want := range map[*wsconn.Server]string{nil: "", newServer(t, wsconn.Config{Rooms: rooms}): "", listing: "login=adalogin=ada"} {
		var got string
		auth := authz.AuthorizerFunc(func(_ context.Context, info authz.Info) (room.Grant, error) {
			got = info.Request.Header.Get("Cookie") + info.Handshake.Header.Get("Cookie")
			return room.Grant{}, authz.Deny("so far so good")
		})
		r := upgradeRequest(defaultQuery)
		r.Header.Set("Origin", origin)
		r.Header.Set("Cookie", "login=ada")
		_, _ = accept(t, newPlain(t), wsconn.AcceptOptions{Server: server, Rooms: rooms, Authorizer: auth, Request: r}).Ready(t.Context())
		if got != want {
			t.Errorf("the authorizer got the cookies %q, want %q", got, want)
		}
	}
}
