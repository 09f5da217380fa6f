package wsconn_test

import (
	"errors"
	"testing"

	"github.com/weftsync/weft/room"
	"github.com/weftsync/weft/wsconn"
)

func TestEndClosesTheRoomsOfAWrappedHost(t *testing.T) {
	rooms := room.NewManager(room.Config{})
	server := newServer(t, wsconn.Config{Rooms: struct{ room.Host }{rooms}})
	if err := server.End(wsconn.EndConfig{}); err != nil {
		t.Fatal(err)
	}
	if _, err := rooms.Room(t.Context(), "r"); !errors.Is(err, room.ErrClosed) {
		t.Errorf("opening a room afterwards: %v", err)
	}
}
