package wsconn_test

import (
	"context"
	"net/http"
	"runtime"
	"strings"
	"testing"

	"github.com/weftsync/weft/authz"
	"github.com/weftsync/weft/internal/driver"
	"github.com/weftsync/weft/internal/memory/budget"
	"github.com/weftsync/weft/internal/testutil/poll"
	"github.com/weftsync/weft/internal/wire"
	"github.com/weftsync/weft/room"
	"github.com/weftsync/weft/wsconn"
)

// Sockets from other libraries are subject to their server's limits.
func TestAcceptedSocketsHaveTheServersLimits(t *testing.T) {
	const query = "/?token=t&roomId=r&clientId="
	for name, c := range map[string]struct {
		config wsconn.Config
		closed string
	}{
		"connections":  {wsconn.Config{MaxConnections: 1}, "1013 server has reached its connection limit"},
		"an address":   {wsconn.Config{MaxConnectionsPerAddress: 1, TrustedProxies: []string{"10.0.0.1"}}, "1013 this address has too many connections"},
		"the sessions": {wsconn.Config{MaxSessionsPerClient: 1}, "1013 this client has too many sessions in the room"},
	} {
		t.Run(name, func(t *testing.T) {
			c.config.Rooms = newManager(t, room.Config{})
			server := newServer(t, c.config)
			come := func() (*plain, *wsconn.Connection) {
				p := newPlain(t)
				r := &http.Request{RemoteAddr: "10.0.0.1:1", Header: http.Header{"X-Forwarded-For": {"192.0.2.1"}}}
				return p, accept(t, p, wsconn.AcceptOptions{Server: server, Rooms: c.config.Rooms, URL: query + "a", Request: r})
			}
			_, first := come()
			if _, err := first.Ready(t.Context()); err != nil {
				t.Fatal(err)
			}
			second, conn := come()
			if _, err := conn.Ready(t.Context()); err == nil {
				t.Error("accepted a connection over the limit")
			}
			if got := next(t, second.closed); got != c.closed {
				t.Errorf("closed with %s", got)
			}
			conn.OnClose()
			first.OnClose()
			if n := server.Connections(); n != 0 {
				t.Errorf("%d connections are left", n)
			}
			_, third := come()
			if _, err := third.Ready(t.Context()); err != nil {
				t.Errorf("when the first has gone: %v", err)
			}
		})
	}
}

func TestAcceptedSocketsHaveTheServersRates(t *testing.T) {
	edit := `{"type":"patch","messageId":"m","documentPatches":[{"a":{"_exists":true}}]}`
	for name, config := range map[string]wsconn.Config{
		"frames": {MaxFramesPerSecond: 1},
		"bytes":  {MaxBytesPerSecond: 8, MaxMessageBytes: 3 * len(edit)},
	} {
		t.Run(name, func(t *testing.T) {
			config.Rooms = newManager(t, room.Config{})
			p := newPlain(t)
			c := accept(t, p, wsconn.AcceptOptions{Server: newServer(t, config), Rooms: config.Rooms})
			for range 12 {
				c.OnMessage([]byte(edit)) // the first waits for the session
			}
			if got := next(t, p.closed); got != "1013 rate limit exceeded; try again later" {
				t.Errorf("closed with %s", got)
			}
		})
	}
}

// Large messages wait for memory, and queued frames count against the budget.
func TestAcceptedSocketsUseTheBudget(t *testing.T) {
	b := newBudget(64 << 20)
	manager := newManager(t, driver.Within(driver.NewEnv("", b), room.Config{}))
	server := newServer(t, wsconn.WithBudget(b, wsconn.Config{Rooms: manager}))
	p := newPlain(t)
	p.block, p.entered = make(chan struct{}), make(chan struct{}, 64)
	slow := accept(t, p, wsconn.AcceptOptions{Server: server, Rooms: manager})
	writer := accept(t, newPlain(t), wsconn.AcceptOptions{Server: server, Rooms: manager, URL: "/?roomId=r&clientId=b&token=t"})
	if _, err := slow.Ready(t.Context()); err != nil {
		t.Fatal(err)
	}
	if _, err := writer.Ready(t.Context()); err != nil {
		t.Fatal(err)
	}
	text := []byte(`{"type":"patch","messageId":"m","documentPatches":[{"a":{"_exists":true,"t":"` + strings.Repeat("x", 1<<20) + `"}}]}`)
	all, _ := b.Acquire(t.Context(), budget.Ask{Class: budget.GoesAhead, For: budget.Handling, Bytes: 32 << 20})
	done := make(chan struct{})
	go func() {
		defer close(done)
		writer.OnMessage(text)
	}()
	poll.Until(t, "the message's wait to be overdue", func() bool { return b.Wanted(budget.Handling) > 0 })
	all.Release()
	<-done
	if n := b.Used(budget.Sending); n < 1<<20 {
		t.Errorf("%d bytes are counted while a socket is slow", n)
	}
	close(p.block)
	poll.Until(t, "all to be sent", func() bool { return b.Used(budget.Sending) == 0 })
	if n := b.Used(budget.Handling); n != 0 {
		t.Errorf("%d bytes leaked", n)
	}
}

// acceptWithBudget connects a socket to a room on a server with a 64 MiB budget.
func acceptWithBudget(t *testing.T) (*budget.Budget, *plain, *wsconn.Connection) {
	t.Helper()
	b := newBudget(64 << 20)
	manager := newManager(t, driver.Within(driver.NewEnv("", b), room.Config{}))
	p := newPlain(t)
	c := accept(t, p, wsconn.AcceptOptions{Server: newServer(t, wsconn.WithBudget(b, wsconn.Config{Rooms: manager})), Rooms: manager})
	if _, err := c.Ready(t.Context()); err != nil {
		t.Fatal(err)
	}
	return b, p, c
}

// A waiting message is refused if earlier messages have used up the memory.
func TestWaitingMessageIsRefusedWhenMemoryRunsOut(t *testing.T) {
	b, p, c := acceptWithBudget(t)
	all, _ := b.Acquire(t.Context(), budget.Ask{Class: budget.GoesAhead, For: budget.Handling, Bytes: 32 << 20})
	go c.OnMessage([]byte(`{"type":"patch","messageId":"m","documentPatches":[{"a":{"_exists":true,"t":"` + strings.Repeat("x", 1<<20) + `"}}]}`))
	poll.Until(t, "the message to wait", func() bool { return b.Wanted(budget.Handling) > 0 })
	held := make([]byte, 64<<20)
	runtime.GC()
	b.Look()
	all.Release()
	if got := next(t, p.closed); got != "1013 server is low on memory; reconnect later" {
		t.Errorf("closed with %s", got)
	}
	runtime.KeepAlive(held)
}

// No messages are accepted from a client that has no grant yet.
func TestAcceptedSocketsWaitForGrant(t *testing.T) {
	server := newServer(t, wsconn.Config{Rooms: newFakeRooms()})
	ask, say := make(chan struct{}), make(chan struct{})
	p := newPlain(t)
	c := accept(t, p, wsconn.AcceptOptions{Server: server, Rooms: newFakeRooms(), Authorizer: authz.AuthorizerFunc(func(context.Context, authz.Info) (room.Grant, error) {
		close(ask)
		<-say
		return room.Grant{}, authz.Deny("no")
	})})
	<-ask
	taken := make(chan struct{})
	go func() {
		defer close(taken)
		c.OnMessage([]byte("early"))
	}()
	select {
	case <-taken:
		t.Error("accepted a message from a client without a grant")
	default:
	}
	close(say)
	<-taken
	if got := next(t, p.closed); got != "1008 no" {
		t.Error(got)
	}
}

// A message with many tiny values is refused if parsing it would take a large share of memory. One
// of the same length with few values is accepted.
func TestMessageTooExpensiveToParse(t *testing.T) {
	b, p, c := acceptWithBudget(t)
	const length = 1 << 20
	edit := func(value string) []byte {
		return []byte(`{"type":"patch","messageId":"m","documentPatches":[{"a":{"_exists":true,"v":` + value + `}}]}`)
	}
	c.OnMessage(edit(`"` + strings.Repeat("x", length) + `"`))
	poll.Until(t, "the text to be taken", func() bool { return b.Used(budget.Documents) > length })
	c.OnMessage(edit(`[` + strings.Repeat("1,", length/2) + `1]`))
	if got := next(t, p.closed); !strings.HasPrefix(got, "1009 ") {
		t.Errorf("closed with %s", got)
	}
}

func TestRevocationClosesAcceptedSockets(t *testing.T) {
	rooms := newManager(t, room.Config{})
	server, p := newServer(t, wsconn.Config{Rooms: rooms}), newPlain(t)
	c := accept(t, p, wsconn.AcceptOptions{Server: server, Rooms: rooms, URL: "/?token=t&roomId=r&clientId=a"})
	if _, err := c.Ready(t.Context()); err != nil {
		t.Fatal(err)
	}
	server.CloseBearers(func(client string, _ room.Grant) bool { return client == "b" }, wire.PolicyViolation("not a"))
	server.CloseBearers(func(client string, _ room.Grant) bool { return client == "a" }, wire.PolicyViolation("revoked"))
	if got := next(t, p.closed); got != "1008 revoked" {
		t.Errorf("closed with %s", got)
	}
}
