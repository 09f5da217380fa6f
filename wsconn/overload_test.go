package wsconn_test

import (
	"fmt"
	"net"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/weftsync/weft/internal/driver"
	"github.com/weftsync/weft/internal/observe/overload"
	"github.com/weftsync/weft/internal/wire"
	"github.com/weftsync/weft/internal/wire/canvas"
	"github.com/weftsync/weft/wsconn"
)

func cursorAt(x int) string { return fmt.Sprintf(`[{"a/user":{"x":%d}}]`, x) }

func TestSlowSocketGetsEditsAndTheLatestCursor(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		rooms := newFakeRooms()
		client := dialPipe(t, newServer(t, wsconn.Config{Rooms: rooms, MaxQueueBytes: 4 << 10}), defaultQuery)
		defer client.Conn.Close()
		g := next(t, rooms.sessions)
		const unread = `{"type":"synced","timestamp":0}`
		g.send(unread)
		time.Sleep(time.Second)
		var last wire.Frame
		for x := range 10_000 {
			last = wire.Broadcast([]byte(`"a"`), nil, []byte(cursorAt(x)), 0)
			g.Socket.Send(last)
		}
		edit := wire.Broadcast([]byte(`"b"`), []byte(`[{}]`), nil, 1)
		g.Socket.Send(edit)
		client.expect(unread, string(edit.Text()), string(last.Text()))
	})
}

// loadedRooms shares a gauge with its server, as a cluster's node does.
type loadedRooms struct {
	*fakeRooms
	env *driver.Env
}

func (r loadedRooms) Driver() driver.Host { return driver.Host{Env: r.env} }

func TestOverloadedServerPacesItsSocketsAndRefusesNewOnes(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		rooms := loadedRooms{newFakeRooms(), driver.NewEnv("", nil)}
		load := rooms.env.Load
		server := newServer(t, wsconn.Config{Rooms: rooms})
		client := dialPipe(t, server, defaultQuery+"&weft=1")
		defer client.Conn.Close()
		g := next(t, rooms.sessions)
		synctest.Wait()
		for range 100 {
			load.Sample(overload.Wait{ForCPU: time.Second}, time.Second)
		}

		near, _ := net.Pipe()
		answer := httptest.NewRecorder()
		server.ServeHTTP(&hijacker{ResponseRecorder: answer, conn: near}, upgradeRequest(defaultQuery))
		if answer.Code != http.StatusServiceUnavailable || answer.Header().Get("Weft-Reason") != "overloaded" {
			t.Errorf("a new socket got %d %q", answer.Code, answer.Body)
		}
		if !strings.Contains(answer.Body.String(), canvas.OverloadedText) {
			t.Errorf("DialWithRetry would not recognize %q", answer.Body)
		}

		move := func(x int) string {
			return fmt.Sprintf(`{"type":"patch","messageId":"%d","ephemeralPatches":%s}`, x, cursorAt(x))
		}
		for x := range 3 {
			client.send(move(x))
		}
		g.expect(t, move(0), move(2))
		g.Socket.Send(wire.Ack([]byte(`"2"`), 0).AsSoft())
		client.expect(`{"type":"pace","presence":350,"edits":200}`,
			`{"type":"ack","messageId":"1","timestamp":0}`, `{"type":"ack","messageId":"2","timestamp":0}`)

		time.Sleep(2 * time.Second) // without messages, the overload ends
		dialPipe(t, server, defaultQuery).Conn.Close()
	})
}
