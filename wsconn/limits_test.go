package wsconn_test

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/gobwas/ws"

	"github.com/weftsync/weft/authz"
	"github.com/weftsync/weft/room"
	"github.com/weftsync/weft/wsconn"
)

// visit connects and returns the response. 101 means an upgrade, after which the client keeps
// reading until the test ends.
func visit(t *testing.T, server *wsconn.Server, query string, change func(*http.Request)) (status int, h http.Header) {
	near, far := net.Pipe()
	t.Cleanup(func() { near.Close() })
	upgraded, answered := make(chan struct{}), make(chan struct{})
	go func() {
		if _, err := near.Read(make([]byte, 1)); err == nil {
			close(upgraded)
		}
		_, _ = io.Copy(io.Discard, near)
	}()
	r, w := upgradeRequest(query), httptest.NewRecorder()
	change(r)
	go func() {
		defer close(answered)
		server.ServeHTTP(&hijacker{ResponseRecorder: w, conn: far}, r)
	}()
	select {
	case <-upgraded:
		return http.StatusSwitchingProtocols, nil
	case <-answered:
	}
	if w.Body.Len() == 0 {
		return http.StatusSwitchingProtocols, nil
	}
	return w.Code, w.Header()
}

func TestLimitsAskClientsToRetry(t *testing.T) {
	for name, c := range map[string]struct {
		config wsconn.Config
		come   int // how many are admitted
		change func(*http.Request)
	}{
		"sessions":            {config: wsconn.Config{MaxSessionsPerClient: 3}, come: 3},
		"joins":               {config: wsconn.Config{MaxJoinsPerSecond: 1}, come: 10},
		"address":             {config: wsconn.Config{MaxConnectionsPerAddress: 4}, come: 4},
		"joins of an address": {config: wsconn.Config{MaxJoinsPerAddress: 1}, come: 10},
		"address behind proxies": {config: wsconn.Config{MaxConnectionsPerAddress: 2, TrustedProxies: []string{"192.0.2.0/24", "10.1.1.1"}}, come: 2,
			change: func(r *http.Request) { // the first hop is supplied by the client
				r.Header["X-Forwarded-For"] = []string{fmt.Sprintf("1.2.3.%d, 203.0.113.9", time.Now().UnixNano()%200), "10.1.1.1"}
			}},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				c.config.Rooms = newManager(t, room.Config{})
				server := newServer(t, c.config)
				if c.change == nil {
					c.change = func(*http.Request) {}
				}
				for i := range c.come {
					if code, _ := visit(t, server, defaultQuery, c.change); code != 101 {
						t.Fatalf("connection %d got status %d", i, code)
					}
				}
				code, answer := visit(t, server, defaultQuery, c.change)
				if code != 429 || answer.Get("Retry-After") == "" || answer.Get("Weft-Reason") != "limited" {
					t.Errorf("the connection over the limit got status %d %v", code, answer)
				}
				if name == "sessions" || name == "joins" {
					if code, _ := visit(t, server, "roomId=r&clientId=b&token=t", c.change); code != 101 {
						t.Errorf("another client got status %d", code)
					}
				} else if code, _ := visit(t, server, defaultQuery, func(r *http.Request) { r.RemoteAddr = "198.51.100.7:1" }); code != 101 {
					t.Errorf("another address got status %d", code)
				}
			})
		})
	}
}

// A client that leaves frees its place, and no state is kept for it.
func TestLimitsForgetDisconnectedClients(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		server := newServer(t, wsconn.Config{Rooms: newManager(t, room.Config{}), MaxSessionsPerClient: 1, MaxConnectionsPerAddress: 1})
		for range 5 {
			c := dialPipe(t, server, defaultQuery)
			c.Close()
			synctest.Wait()
			time.Sleep(time.Second)
		}
	})
}

func TestFloodingClientIsClosed(t *testing.T) {
	for name, c := range map[string]struct {
		config wsconn.Config
		frame  []byte
	}{
		"messages": {wsconn.Config{MaxFramesPerSecond: 10}, frame(ws.OpText, true, "{}")},
		"pongs":    {wsconn.Config{MaxFramesPerSecond: 10}, frame(ws.OpPong, true, "")},
		"bytes":    {wsconn.Config{MaxBytesPerSecond: 1000, MaxMessageBytes: 2000}, frame(ws.OpText, true, strings.Repeat("x", 100))},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				client, g := connectPair(t, c.config)
				closed := alive(client)
				for range 20 { // at the rate
					for range 10 {
						client.raw(c.frame)
					}
					time.Sleep(time.Second)
				}
				if len(closed) > 0 {
					t.Fatalf("closed with %q", <-closed)
				}
				for len(closed) == 0 {
					client.raw(c.frame)
					synctest.Wait()
				}
				if gotClose := <-closed; gotClose != closeBody(1013, "rate limit exceeded; try again later") {
					t.Errorf("closed with %q", gotClose)
				}
				<-g.left
			})
		})
	}
}

// Using several client ids, rooms or addresses does not raise the limits.
func TestLimitsAreSharedPerOwner(t *testing.T) {
	for name, query := range map[string]string{
		"clients": "roomId=r&clientId=c%d&token=t%[1]d",
		"rooms":   "roomId=r%d&clientId=c&token=t%[1]d",
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				server := newServer(t, wsconn.Config{Rooms: newManager(t, room.Config{}), MaxFramesPerAddress: 10})
				ended := make(chan string, 5)
				for i := range 5 {
					c := dialPipe(t, server, fmt.Sprintf(query, i))
					closed := alive(c)
					go func() { ended <- <-closed }()
					for range 25 { // 125 in all
						_, _ = c.Write(frame(ws.OpText, true, "{}")) // it may be closed
					}
					synctest.Wait()
				}
				if len(ended) != 1 || <-ended != closeBody(1013, "rate limit exceeded; try again later") {
					t.Errorf("%d are closed", len(ended))
				}
			})
		})
	}
	t.Run("addresses", func(t *testing.T) {
		server := newServer(t, wsconn.Config{Rooms: newManager(t, room.Config{}), MaxConnectionsPerAddress: 3, Authorizer: authz.AuthorizerFunc(
			func(_ context.Context, info authz.Info) (room.Grant, error) {
				return room.Grant{Permission: room.ReadWrite, Subject: info.Token}, nil
			})})
		come := func(i int, token string) int {
			code, _ := visit(t, server, fmt.Sprintf("roomId=r&clientId=c%d&token=%s", i, token), func(r *http.Request) { r.RemoteAddr = fmt.Sprintf("198.51.100.%d:1", i) })
			return code
		}
		for i := range 3 {
			if code := come(i, "ada"); code != 101 {
				t.Fatalf("connection %d got status %d", i, code)
			}
		}
		if code := come(4, "ada"); code != 429 {
			t.Errorf("the request over the limit got status %d", code)
		}
		if code := come(5, "bob"); code != 101 {
			t.Errorf("somebody else got status %d", code)
		}
	})
}

// Reconnecting does not reset the limits.
func TestLimitsSurviveReconnect(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		server := newServer(t, wsconn.Config{Rooms: newManager(t, room.Config{}), MaxFramesPerSecond: 10})
		for _, n := range []int{90, 60} {
			c := dialPipe(t, server, defaultQuery)
			closed := alive(c)
			for range n {
				_, _ = c.Write(frame(ws.OpText, true, "{}")) // it may be closed
			}
			synctest.Wait()
			if limited := len(closed) > 0; limited != (n == 60) {
				t.Errorf("after %d more it is closed: %v", n, limited)
			}
			c.Close()
			time.Sleep(3 * time.Second)
		}
	})
}

func TestIDLengthIsBounded(t *testing.T) {
	server := newServer(t, wsconn.Config{Rooms: newFakeRooms(), Authorizer: authz.AuthorizerFunc(func(_ context.Context, info authz.Info) (room.Grant, error) {
		if len(info.RoomID) > 512 || len(info.ClientID) > 512 {
			t.Error("the authorizer was asked")
		}
		return room.Grant{}, authz.DenyAs(authz.BadToken, "so far so good")
	})})
	long := strings.Repeat("x", 513)
	for query, want := range map[string]int{
		"roomId=" + long + "&clientId=c&token=t":                       400,
		"roomId=r&clientId=" + long + "&token=t":                       400,
		"roomId=" + long[1:] + "&clientId=" + long[1:] + "&token=t":    401,
		"roomId=r&clientId=" + strings.Repeat("%01", 200) + "&token=t": 400, // six times as long when sent to other clients
	} {
		if got := tryUpgrade(server, upgradeRequest(query)).status; got != want {
			t.Errorf("%.30s got status %d, want %d", query, got, want)
		}
	}
}

func TestOrigins(t *testing.T) {
	for text, fits := range map[string]bool{
		"https://a.example": true, "http://localhost:3000": true, "https://*.example.com": true, "https://*.example.com:8443": true,
		"https://a.example/": false, "https://a.example:443": false, "http://a.example:80": false, "https://A.example": false,
		"https://a.*.example": false, "*.example.com": false, "*": false, "https://*": false, "https://é.example": false, "https://a.example:": false,
		"app://.": true, "https://.": false, "null": false, "file://": false,
		"capacitor://localhost": true, "http://127.0.0.1:3000": true, "http://[::1]:3000": true,
		"wss://a.example": false, "ws://a.example": false, "https://a.example:99999": false, "https://a.example:0443": false,
		"https://[0:0:0:0:0:0:0:1]": false, "http://127.1": false, "http://127.0.0.01": false,
	} {
		err := wsconn.Config{Rooms: newFakeRooms(), Authorizer: authz.Insecure{}, AllowedOrigins: []string{text}}.Validate()
		var wrong *room.ConfigError
		if fits != (err == nil) || err != nil && !errors.As(err, &wrong) {
			t.Errorf("%s: %v", text, err)
		}
		if (text == "null" || text == "file://") && !strings.Contains(err.Error(), "a scheme of its own") {
			t.Errorf("%s: %v", text, err)
		}
	}
	server := newServer(t, wsconn.Config{Rooms: newFakeRooms(), AllowedOrigins: []string{"https://*.example.com"},
		Authorizer: authz.AuthorizerFunc(func(context.Context, authz.Info) (room.Grant, error) {
			return room.Grant{}, authz.DenyAs(authz.BadToken, "so far so good")
		})})
	for origin, want := range map[string]int{
		"https://a.example.com": 401, "https://a.b.example.com": 401,
		"https://example.com": 403, "http://a.example.com": 403, "https://badexample.com": 403, "https://a.example.com:8443": 403, "https://a.example.com.evil": 403,
	} {
		r := upgradeRequest(defaultQuery)
		r.Header.Set("Origin", origin)
		if got := tryUpgrade(server, r).status; got != want {
			t.Errorf("%s got status %d, want %d", origin, got, want)
		}
	}
}
