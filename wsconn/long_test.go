package wsconn_test

import (
	"bytes"
	"compress/flate"
	"encoding/json"
	"io"
	"net"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/gobwas/ws"

	"github.com/weftsync/weft/wsconn"
)

// connectModule returns a client that takes long messages in parts, and its session.
func connectModule(t *testing.T, config wsconn.Config) (*client, *fakeSession) {
	t.Helper()
	rooms := newFakeRooms()
	config.Rooms = rooms
	near, far := net.Pipe()
	r := upgradeRequest(defaultQuery + "&weft=1&parts=1")
	r.Header.Set("Sec-Websocket-Extensions", browserOffer)
	c, _ := upgradePipe(t, newServer(t, config), near, far, r)
	return c, next(t, rooms.sessions)
}

func (c *client) expectInParts(text string, deflated bool) {
	c.t.Helper()
	var long struct {
		Type     string
		Bytes    int
		Deflated bool
	}
	announcement, err := c.read()
	if json.Unmarshal([]byte(announcement), &long) != nil || long.Type != "long" || long.Deflated != deflated {
		c.t.Fatalf("the announcement is %s: %v", brief(announcement), err)
	}
	var got []byte
	for len(got) < long.Bytes {
		f, err := ws.ReadFrame(c)
		if err != nil || f.Header.OpCode != ws.OpBinary || f.Header.Rsv != 0 || len(f.Payload) > 4096 {
			c.t.Fatalf("a part has the header %+v: %v", f.Header, err)
		}
		got = append(got, f.Payload...)
	}
	if deflated {
		got, err = io.ReadAll(flate.NewReader(bytes.NewReader(append(got, 0, 0, 0xff, 0xff, 3, 0))))
	}
	if err != nil || string(got) != text {
		c.t.Fatalf("got %s, want %s: %v", brief(string(got)), brief(text), err)
	}
}

func TestLongMessagesReachTheModuleInPartsAndInOrder(t *testing.T) {
	large := shapes(1 << 20)[:1<<20]
	for _, compression := range []bool{false, true} {
		c, g := connectModule(t, wsconn.Config{Compression: compression})
		for _, text := range []string{"first", large[:4096], large[:4097], "between", large, "last"} {
			g.send(text)
		}
		c.expect("first", large[:4096])
		c.expectInParts(large[:4097], false)
		c.expect("between")
		c.expectInParts(large, compression)
		c.expect("last")
	}
}

func TestABlockedWriteLastsWhileTheModulePings(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, g := connectModule(t, wsconn.Config{})
		large := shapes(100_000)
		g.send(large)
		for range 30 {
			time.Sleep(4 * time.Second)
			c.send(`{"type":"ping"}`)
		}
		c.expectInParts(large, false)
		time.Sleep(2 * time.Minute)
		c.expectEnd()
	})
}

func TestASlowDownloadOutlastsThePongTimeout(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, g := connectPair(t, wsconn.Config{})
		g.send(string(make([]byte, 4<<20)))
		for range 60 {
			time.Sleep(time.Second)
			if _, err := io.CopyN(io.Discard, c, 64<<10); err != nil {
				t.Fatal(err)
			}
		}
		select {
		case <-g.left:
			t.Fatal("the session has ended during the download")
		default:
		}
	})
}

func TestModuleIsNotifiedWhileItsLongMessageArrives(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, g := connectModule(t, wsconn.Config{})
		text := string(make([]byte, 100_000))
		wire := frame(ws.OpText, true, text)
		for piece := range slices.Chunk(wire[:90_000], 10_000) {
			c.raw(piece)
			c.expect(`{"type":"pong","receiving":true}`)
		}
		c.raw(wire[90_000:])
		g.expect(t, text)
	})
}
