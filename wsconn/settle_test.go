package wsconn_test

import (
	"bytes"
	"context"
	"fmt"
	"runtime"
	"strings"
	"sync"
	"testing"

	"github.com/gobwas/ws"

	"github.com/weftsync/weft/internal/driver"
	"github.com/weftsync/weft/room"
	"github.com/weftsync/weft/room/protocol"
	"github.com/weftsync/weft/store"
	"github.com/weftsync/weft/wsconn"
)

// watchedRooms calls received after each message that a session has taken, and settling before a session settles.
type watchedRooms struct {
	rooms              wsconn.Rooms
	received, settling func()
}

type watchedSession struct {
	room.Session
	watchedRooms
}

func (w watchedRooms) Connect(ctx context.Context, id string, o room.ConnectOptions) (room.Session, error) {
	s, err := w.rooms.Connect(ctx, id, o)
	return watchedSession{s, w}, err
}

func (s watchedSession) Receive(text []byte) {
	s.Session.Receive(text)
	s.received()
}

func (s watchedSession) Settle() {
	s.settling()
	s.Session.(driver.Settles).Settle()
}

var smallEdit = frame(ws.OpText, true, `{"type":"patch","messageId":"m","documentPatches":[{"a":{"_exists":true}}]}`)

var closers = map[string]func(context.Context, *wsconn.Server){
	"Drain":    func(ctx context.Context, s *wsconn.Server) { _ = s.Drain(ctx, 1000, protocol.CloseRestart) },
	"Shutdown": func(ctx context.Context, s *wsconn.Server) { _ = s.Shutdown(ctx, protocol.CloseRestart) },
	"CloseBearers": func(_ context.Context, s *wsconn.Server) {
		s.CloseBearers(func(string, room.Grant) bool { return true }, protocol.CloseRestart)
	},
}

// acksUntilClose counts the acks up to the close frame.
func (c *client) acksUntilClose() (acks int) {
	for text, err := c.read(); err == nil; text, err = c.read() {
		acks += strings.Count(text, `"type":"ack"`)
	}
	return acks
}

func managerWithLog(t *testing.T) *room.Manager {
	t.Helper()
	storage, err := store.NewFile(t.TempDir())
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = storage.Close() })
	return newManager(t, room.Config{Storage: storage, WAL: room.WALInStorage})
}

// Without its ack, the published client would send an edit again, over later work.
func TestEditsBeforeABadMessageAreAcknowledged(t *testing.T) {
	url := listen(t, newServer(t, wsconn.Config{Rooms: managerWithLog(t)}))
	for n := range 20 {
		c := dial(t, fmt.Sprintf("%s/?roomId=r%d&clientId=a&token=t", url, n))
		c.raw(append(bytes.Repeat(smallEdit, 5), frame(ws.OpBinary, true, "")...))
		if acks := c.acksUntilClose(); acks != 5 {
			t.Fatalf("%d of 5 edits have an ack", acks)
		}
	}
}

func TestEditsBeforeAServersCloseAreAcknowledged(t *testing.T) {
	rooms := managerWithLog(t)
	for name, closeAll := range closers {
		for n := range 10 {
			var applied, closing sync.WaitGroup
			applied.Add(5)
			server := newServer(t, wsconn.Config{Rooms: watchedRooms{rooms, applied.Done, func() {}}})
			c := dial(t, fmt.Sprintf("%s/?roomId=%s%d&clientId=a&token=t", listen(t, server), name, n))
			closing.Go(func() {
				applied.Wait()
				closeAll(t.Context(), server)
			})
			c.raw(bytes.Repeat(smallEdit, 5))
			if acks := c.acksUntilClose(); acks != 5 {
				t.Errorf("%s: %d of 5 edits have an ack", name, acks)
			}
			_ = c.Close()
			closing.Wait()
		}
	}
}

func TestBusyRoomDoesNotHoldUpAClose(t *testing.T) {
	for name, closeAll := range closers {
		t.Run(name, func(t *testing.T) {
			free := make(chan struct{})
			server := newServer(t, wsconn.Config{Rooms: watchedRooms{newManager(t, room.Config{}), func() {}, func() { <-free }}})
			c := dial(t, listen(t, server)+"/?"+defaultQuery)
			var closing sync.WaitGroup
			closing.Go(func() { closeAll(t.Context(), server) })
			c.expectClose(int(protocol.CloseRestart.Code), protocol.CloseRestart.Reason)
			close(free)
			_ = c.Close()
			closing.Wait()
		})
	}
}

func TestCallbackMayLeaveItsThreadLocked(t *testing.T) {
	server := newServer(t, wsconn.Config{Rooms: watchedRooms{newManager(t, room.Config{}), runtime.LockOSThread, func() {}}})
	c := dial(t, listen(t, server)+"/?"+defaultQuery)
	c.raw(append(bytes.Repeat(smallEdit, 2), frame(ws.OpBinary, true, "")...))
	if acks := c.acksUntilClose(); acks != 2 {
		t.Errorf("%d of 2 edits have an ack", acks)
	}
}
