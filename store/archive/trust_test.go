package archive_test

import (
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"github.com/weftsync/weft/internal/rules"
	"github.com/weftsync/weft/room"
	. "github.com/weftsync/weft/store/archive/internal/fixture"
)

func TestResyncsAreTrustedJustAfterTheArchiveWentBack(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		roles := rules.Access{DefaultRole: "teacher", Roles: map[string]*rules.Role{"teacher": {Create: true}, "pupil": {Change: rules.Own}}}
		s := NewSite(t)
		n := startOneNode(t, s, room.Config{Rules: rules.New(rules.Config{Logged: rules.Logged{Access: roles}})})
		n.addToRooms(2, "a/B", true)
		earlier := s.Memory.Clone()
		time.Sleep(time.Second)
		saw := map[string]int64{"0": n.add("0", "b/B"), "1": n.add("1", "b/B")}
		time.Sleep(time.Hour) // the rooms are saved and unloaded
		s.Memory.Restore(earlier)

		for _, c := range []struct {
			room string
			keys int
		}{{"0", 2}, {"1", 1}} {
			pupil, err := n.Connect(t.Context(), c.room, room.ConnectOptions{Socket: deafSocket{}, Client: "bob", Grant: room.Grant{Permission: room.ReadWrite, Role: "pupil"}})
			Succeeds(t, err)
			pupil.Receive(fmt.Appendf(nil, `{"type":"reconnect","protocolVersion":2,"lastTimestamp":%d}`, saw[c.room]))
			pupil.Receive([]byte(`{"type":"patch","messageId":"bob-resync-1","documentPatches":[{"b/B":{"_exists":true}}]}`))
			if info, err := n.Info(t.Context(), c.room); err != nil || info.Keys != c.keys {
				t.Errorf("room %s has %d components, want %d: %v", c.room, info.Keys, c.keys, err)
			}
			pupil.Leave()
			time.Sleep(11 * time.Minute)
		}
	})
}
