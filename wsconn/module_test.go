package wsconn_test

import (
	"context"
	"testing"

	"github.com/gobwas/ws"

	"github.com/weftsync/weft/authz"
	"github.com/weftsync/weft/room"
	"github.com/weftsync/weft/wsconn"
)

func TestOnlyTheModuleGetsAPong(t *testing.T) {
	url, _ := start(t, wsconn.Config{})
	for query, pongs := range map[string][]string{"roomId=a&weft=1": {`{"type":"pong"}`}, "roomId=b": nil} {
		c := dial(t, url+"?clientId=c&token=t&"+query)
		c.expect(`{"type":"clientCount","count":1}`)
		c.send(`{"type":"ping"}`)
		c.send(`{"type":"reconnect","protocolVersion":2,"lastTimestamp":0}`)
		c.expect(append(pongs, `{"type":"synced","timestamp":0}`)...)
	}
}

func TestTheModuleGetsItsRefusalAsAClose(t *testing.T) {
	url, _ := start(t, wsconn.Config{Authorizer: authz.AuthorizerFunc(func(context.Context, authz.Info) (room.Grant, error) {
		return room.Grant{}, authz.DenyAs(authz.BadToken, "no such guest")
	})})
	c := dial(t, url+"?roomId=r&clientId=c&token=t&weft=1")
	c.send(`{"type":"reconnect","protocolVersion":2,"lastTimestamp":0,"weft":1}`)
	c.expectFrame(ws.OpClose, "\x0f\xa0bad_token: no such guest") // code 4000, and no frame before it
}
