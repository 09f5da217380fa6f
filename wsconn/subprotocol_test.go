package wsconn_test

import (
	"context"
	"encoding/base64"
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/coder/websocket"

	"github.com/weftsync/weft/authz"
	"github.com/weftsync/weft/room"
	"github.com/weftsync/weft/wsconn"
)

func TestTokenAsSubprotocol(t *testing.T) {
	asked := make(chan authz.Info, 1)
	auth := authz.AuthorizerFunc(func(_ context.Context, info authz.Info) (room.Grant, error) {
		asked <- info
		if info.Token == "refused" {
			return room.Grant{}, authz.Deny("ask for access")
		}
		return room.Grant{Permission: room.ReadWrite}, nil
	})
	rooms := newManager(t, room.Config{})
	anyText := strings.Repeat("ü, \"?>\n", 2048)
	cases := map[string]struct{ query, offer, token, selected, first string }{
		"plain":    {"", "weft, weft.token.a.B-c_d", "a.B-c_d", "weft", "clientCount"},
		"any text": {"", "weft.base64url." + base64.RawURLEncoding.EncodeToString([]byte(anyText)) + ",weft", anyText, "weft", "clientCount"},
		"both":     {"&token=old", "weft, weft.token.new", "new", "weft", "clientCount"},
		"URL":      {"&token=old", "", "old", "", "clientCount"},
		"refused":  {"", "weft, weft.token.refused", "refused", "weft", "ask for access"},
	}
	for server, handler := range map[string]http.Handler{
		"Server": newServer(t, wsconn.Config{Rooms: rooms, Authorizer: auth}),
		"Accept": http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) { serveCoder(rooms, auth, w, r) }),
	} {
		for name, c := range cases {
			t.Run(server+"/"+name, func(t *testing.T) {
				web := httptest.NewServer(handler)
				defer web.Close()
				socket, response, err := websocket.Dial(t.Context(), web.URL+"/?roomId=r&clientId=c&weft=1"+c.query,
					&websocket.DialOptions{Subprotocols: strings.Fields(strings.ReplaceAll(c.offer, ",", " "))})
				if err != nil {
					t.Fatal(err)
				}
				defer socket.CloseNow()
				if got := strings.Join(response.Header.Values("Sec-WebSocket-Protocol"), ","); got != c.selected {
					t.Errorf("the response selects %q, want %q", got, c.selected)
				}
				if _, text, err := socket.Read(t.Context()); !strings.Contains(fmt.Sprint(string(text), err), c.first) {
					t.Errorf("got %s, %v, want %q", text, err, c.first)
				}
				info := <-asked
				if info.Token != c.token {
					t.Errorf("the authorizer got the token %q, want %q", info.Token, c.token)
				}
				if got := info.Handshake.Header.Values("Sec-WebSocket-Protocol"); got != nil {
					t.Errorf("Handshake has the subprotocols %q", got)
				}
			})
		}
	}
}

func TestMalformedTokenSubprotocolIsRefused(t *testing.T) {
	server := newServer(t, wsconn.Config{Rooms: newManager(t, room.Config{}), Authorizer: authz.Insecure{}})
	for _, offer := range []string{"weft", "weft, weft.token.", "weft, weft.base64url.", "weft, weft.base64url.secret!"} {
		code, _ := visit(t, server, "roomId=r&clientId=c", func(r *http.Request) { r.Header.Set("Sec-WebSocket-Protocol", offer) })
		if code != http.StatusUnauthorized {
			t.Errorf("%q: status %d, want 401", offer, code)
		}
	}
}
