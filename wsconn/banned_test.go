package wsconn_test

import (
	"errors"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/weftsync/weft/room"
	"github.com/weftsync/weft/wsconn"
)

// A client barred from a room is refused before the upgrade, since only that makes the published
// client back off.
func TestBarredClients(t *testing.T) {
	reg := prometheus.NewRegistry()
	manager := newManager(t, room.Config{})
	url := listen(t, newServer(t, wsconn.Config{Rooms: manager, Registerer: reg}))
	const bad, good = "roomId=r&clientId=bad&token=t", "roomId=r&clientId=good&token=t"
	refused := func(query, closed string, want error) {
		t.Helper()
		p := newPlain(t)
		if _, err := accept(t, p, wsconn.AcceptOptions{Rooms: manager, URL: "/?" + query}).Ready(t.Context()); !errors.Is(err, want) {
			t.Errorf("%v, want %v", err, want)
		}
		if got := next(t, p.closed); got != closed {
			t.Errorf("closed with %s, want %s", got, closed)
		}
	}

	spammer := dial(t, url+"/?"+bad)
	spammer.expect(`{"type":"clientCount","count":1}`)
	if err := manager.Ban(t.Context(), "r", "bad", time.Hour, "no spam here"); err != nil {
		t.Fatal(err)
	}
	spammer.expectClose(1008, "no spam here")
	get(t, url+"/?"+bad, upgradeRequest("").Header).expect(t, 403, "banned", "no spam here")
	refused(bad, "1008 no spam here", room.ErrBanned)

	other := dial(t, url+"/?"+good)
	other.expect(`{"type":"clientCount","count":1}`)
	if err := manager.Delete(t.Context(), "r", time.Hour); err != nil {
		t.Fatal(err)
	}
	other.expectClose(1008, "the room was deleted")
	get(t, url+"/?"+good, upgradeRequest("").Header).expect(t, 410, "room_deleted", "the room was deleted")
	refused(good, "1008 the room was deleted", room.ErrDeleted)
	expectRefusals(t, reg, map[string]float64{"banned": 1, "room_deleted": 1})
}
