package wsconn_test

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"log"
	"net/http"
	"net/http/httptest"
	"os"
	"os/signal"
	"strings"
	"sync"
	"syscall"
	"time"

	"github.com/coder/websocket"

	"github.com/weftsync/weft/authz"
	"github.com/weftsync/weft/room"
	"github.com/weftsync/weft/room/protocol"
	"github.com/weftsync/weft/store"
	"github.com/weftsync/weft/wsconn"
)

// A whole server, with net/http.
func Example() {
	files, err := store.NewFile("data")
	if err != nil {
		log.Fatal(err)
	}
	defer files.Close()
	rooms := room.NewManager(room.Config{Storage: files})
	server, err := wsconn.NewServer(wsconn.Config{Rooms: rooms, Authorizer: authz.Insecure{}})
	if err != nil {
		log.Fatal(err)
	}
	interrupted, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	go func() {
		log.Print(http.ListenAndServe("localhost:8080", server))
		stop()
	}()
	<-interrupted.Done()

	// An edit is acknowledged before it is saved. CloseAll saves every room.
	ctx, cancel := context.WithTimeout(context.Background(), 30*time.Second)
	defer cancel()
	if err := errors.Join(rooms.CloseAll(ctx, protocol.CloseRestart), server.Shutdown(ctx, protocol.CloseRestart)); err != nil {
		log.Fatal(err)
	}
}

// A server with an orderly shutdown: first the sockets, which saves every room, then the server.
// Before that, a client connects and draws.
func ExampleNewServer() {
	rooms := room.NewManager(room.Config{Storage: &store.Memory{}})
	server, err := wsconn.NewServer(wsconn.Config{Rooms: rooms, Authorizer: authz.Insecure{}})
	if err != nil {
		log.Fatal(err)
	}
	web := httptest.NewServer(server)
	defer web.Close()

	client := join(web.URL, "sketch", "ada", "any token")
	client.send(`{"type":"patch","messageId":"1","documentPatches":[{"a/Block":{"_exists":true,"x":3}}]}`)
	fmt.Println(client.receive())
	fmt.Println(client.receive())

	ctx, cancel := context.WithTimeout(context.Background(), 30*time.Second)
	defer cancel()
	if err := rooms.CloseAll(ctx, protocol.CloseRestart); err != nil {
		log.Fatal(err)
	}
	fmt.Println(client.receive())
	if err := server.Shutdown(ctx, protocol.CloseRestart); err != nil {
		log.Fatal(err)
	}
	// Output:
	// {"type":"clientCount","count":1}
	// {"type":"ack","messageId":"1","timestamp":1}
	// closed: 1012 server is restarting
}

// coderSocket adapts github.com/coder/websocket to a [wsconn.Socket].
type coderSocket struct{ *websocket.Conn }

func (s coderSocket) Send(text []byte) error {
	ctx, cancel := context.WithTimeout(context.Background(), 10*time.Second)
	defer cancel()
	return s.Write(ctx, websocket.MessageText, text)
}

func (s coderSocket) Close(code int, reason string) error {
	return s.Conn.Close(websocket.StatusCode(code), reason)
}

// serveCoder serves one request with that library.
func serveCoder(rooms wsconn.Rooms, auth authz.Authorizer, w http.ResponseWriter, r *http.Request) {
	// The browser module sends its token as a subprotocol, and a browser requires the server to select one.
	ws, err := websocket.Accept(w, r, &websocket.AcceptOptions{Subprotocols: []string{wsconn.Subprotocol}})
	if err != nil {
		return // Accept has written the response
	}
	defer ws.CloseNow()
	ws.SetReadLimit(32 << 20)

	c := wsconn.Accept(r.Context(), wsconn.AcceptOptions{
		Socket: coderSocket{ws}, URL: r.URL.String(), Request: r, Rooms: rooms, Authorizer: auth,
	})
	defer c.OnClose()
	reading, stop := context.WithCancel(context.Background())
	var pings sync.WaitGroup
	pings.Go(func() { keepAlive(reading, ws) })
	defer pings.Wait()
	defer stop()
	for {
		_, text, err := ws.Read(reading)
		if err != nil {
			return
		}
		c.OnMessage(text)
	}
}

// keepAlive pings a socket until ctx ends, and closes it if the page does not answer.
func keepAlive(ctx context.Context, ws *websocket.Conn) {
	for ticks := time.Tick(25 * time.Second); ctx.Err() == nil; {
		select {
		case <-ctx.Done():
		case <-ticks:
			answer, cancel := context.WithTimeout(ctx, 10*time.Second)
			if ws.Ping(answer) != nil {
				ws.CloseNow()
			}
			cancel()
		}
	}
}

// Any WebSocket library will do: give Accept a way to send and to close, ping, and pass on incoming
// messages. Messages that arrive during authorization are buffered.
func ExampleAccept() {
	rooms := room.NewManager(room.Config{})
	slow := authz.AuthorizerFunc(func(context.Context, authz.Info) (room.Grant, error) {
		time.Sleep(50 * time.Millisecond) // the client does not wait for it
		return room.Grant{Permission: room.ReadWrite}, nil
	})
	web := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		serveCoder(rooms, slow, w, r)
	}))
	defer web.Close()

	client := join(web.URL, "sketch", "ada", "any token")
	client.send(`{"type":"reconnect","lastTimestamp":0,"protocolVersion":2}`)
	client.send(`{"type":"patch","messageId":"1","documentPatches":[{"a/Block":{"_exists":true,"x":3}}]}`)
	for range 3 {
		fmt.Println(client.receive())
	}
	client.leave()
	// Output:
	// {"type":"clientCount","count":1}
	// {"type":"synced","timestamp":0}
	// {"type":"ack","messageId":"1","timestamp":1}
}

// printSocket is a socket that just prints its calls.
type printSocket struct{ closed chan struct{} }

func (printSocket) Send(text []byte) error { fmt.Println("send", string(text)); return nil }

func (s printSocket) Close(code int, reason string) error {
	fmt.Println("close", code, reason)
	close(s.closed)
	return nil
}

// Ready reports whether the session was created. Its error has a code if the URL was at fault, or
// wraps the authorizer's error.
func ExampleConnection_Ready() {
	ctx := context.Background()
	rooms := room.NewManager(room.Config{})
	auth := authz.AuthorizerFunc(func(_ context.Context, info authz.Info) (room.Grant, error) {
		if info.Token != "ada's" {
			return room.Grant{}, authz.Deny("ask ada for access")
		}
		return room.Grant{Permission: room.ReadWrite}, nil
	})
	for _, url := range []string{
		"wss://example.com/rooms?clientId=c1&token=ada's",
		"wss://example.com/rooms?roomId=sketch&clientId=c1&token=bob's",
		"wss://example.com/rooms?roomId=sketch&clientId=c1&token=ada's",
	} {
		socket := printSocket{make(chan struct{})}
		c := wsconn.Accept(ctx, wsconn.AcceptOptions{Socket: socket, URL: url, Rooms: rooms, Authorizer: auth})
		session, err := c.Ready(ctx)

		var badURL *wsconn.ConnectError
		var denied *authz.Denied
		switch {
		case errors.As(err, &badURL):
			fmt.Println("bad URL:", badURL.Code)
			<-socket.closed
		case errors.As(err, &denied):
			fmt.Println("denied:", denied.Reason)
			<-socket.closed
		case err == nil:
			info, _ := session.Info()
			fmt.Println("ready:", info.Client, info.Permission)
		}
		c.OnClose()
	}
	// Unordered output:
	// bad URL: missing-room-id
	// close 1008 Missing roomId query parameter
	// denied: ask ada for access
	// close 1008 ask ada for access
	// send {"type":"clientCount","count":1}
	// ready: c1 readwrite
}

// An authorizer is called when a client connects, with its HTTP request, and each time the client
// sends a new token. A grant may include metadata, which the session keeps until another grant
// replaces it.
func ExampleConfig_authorizer() {
	members := map[string]room.Permission{"ada-1": room.ReadWrite, "ada-2": room.ReadOnly}
	auth := authz.AuthorizerFunc(func(_ context.Context, info authz.Info) (room.Grant, error) {
		permission, ok := members[info.Token]
		if !ok {
			return room.Grant{}, authz.Deny("your session has ended, sign in again")
		}
		grant := room.Grant{Permission: permission, Expires: time.Now().Add(time.Hour)}
		if info.Request != nil { // nil on a refresh: the metadata stays
			grant.Metadata = json.RawMessage(`{"from":"` + info.Request.UserAgent() + `"}`)
		}
		return grant, nil
	})
	rooms := room.NewManager(room.Config{})
	server, err := wsconn.NewServer(wsconn.Config{Rooms: rooms, Authorizer: auth})
	if err != nil {
		log.Fatal(err)
	}
	web := httptest.NewServer(server)
	defer web.Close()
	sessions := func() (list []string) {
		r, _ := rooms.Existing("sketch")
		for _, s := range r.Sessions() {
			list = append(list, fmt.Sprintf("%s %s %s", s.Client, s.Permission, s.Metadata))
		}
		return list
	}

	client := join(web.URL, "sketch", "ada", "ada-1")
	client.receive()
	fmt.Println(sessions())
	client.send(`{"type":"auth-refresh","token":"ada-2"}`)
	for strings.Contains(fmt.Sprint(sessions()), "readwrite") { // there is no reply to wait for
		time.Sleep(time.Millisecond)
	}
	fmt.Println(sessions())
	client.send(`{"type":"auth-refresh","token":"ada-0"}`)
	fmt.Println(client.receive())
	if err := server.Shutdown(context.Background(), protocol.CloseNormal); err != nil {
		log.Fatal(err)
	}
	// Output:
	// [ada readwrite {"from":"example"}]
	// [ada readonly {"from":"example"}]
	// closed: 1008 your session has ended, sign in again
}

// ParseURL parses a connect URL for applications that handle the rest themselves.
func ExampleParseURL() {
	room, client, token, err := wsconn.ParseURL("/canvas?roomId=team%2Fsketch&clientId=c1&token=abc")
	fmt.Println(room, client, token, err)

	_, _, _, err = wsconn.ParseURL("/canvas?roomId=sketch&clientId=c1")
	var bad *wsconn.ConnectError
	if errors.As(err, &bad) {
		fmt.Println(bad.Code, "-", bad)
	}
	// Output:
	// team/sketch c1 abc <nil>
	// missing-token - Missing token query parameter
}

// browser stands in for a browser in the examples.
type browser struct{ ws *websocket.Conn }

func join(server, room, client, token string) browser {
	url := fmt.Sprintf("%s/?roomId=%s&clientId=%s&token=%s", server, room, client, token)
	url = strings.ReplaceAll(url, " ", "+")
	ws, _, err := websocket.Dial(context.Background(), url, &websocket.DialOptions{HTTPHeader: http.Header{"User-Agent": {"example"}}})
	if err != nil {
		log.Fatal(err)
	}
	return browser{ws}
}

func (b browser) send(text string) {
	if err := b.ws.Write(context.Background(), websocket.MessageText, []byte(text)); err != nil {
		log.Fatal(err)
	}
}

// receive returns the next message, or how the server closed.
func (b browser) receive() string {
	ctx, cancel := context.WithTimeout(context.Background(), 20*time.Second)
	defer cancel()
	_, text, err := b.ws.Read(ctx)
	var closed websocket.CloseError
	if errors.As(err, &closed) {
		return fmt.Sprintf("closed: %d %s", closed.Code, closed.Reason)
	}
	if err != nil {
		return err.Error()
	}
	return string(bytes.TrimSpace(text))
}

func (b browser) leave() { _ = b.ws.Close(websocket.StatusNormalClosure, "") }
