package hosttest

import (
	"encoding/json"
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/weftsync/weft/internal/testutil/poll"
	"github.com/weftsync/weft/internal/wire"
	"github.com/weftsync/weft/room"
)

// These tests call every host, and compare whole results. So they also fail for a member that is added later, if only
// some hosts fill it in.

// same checks that two values are equal in all their members.
func (x *fixture) same(got, want any) {
	x.Helper()
	if !reflect.DeepEqual(got, want) {
		x.Errorf("got  %+v\nwant %+v", got, want)
	}
}

// filled checks that no member of a struct is zero, except Damaged, Deleted, Role and Subject. The member node, which names a node,
// must be set only if there are several hosts.
func (x *fixture) filled(v any, node string) {
	x.Helper()
	for member, value := range reflect.ValueOf(v).Fields() {
		if value.IsZero() && !slices.Contains([]string{"Damaged", "Deleted", "Role", "Subject"}, member.Name) && (member.Name != node || len(x.hosts) > 1) {
			x.Errorf("%s is empty in %+v", member.Name, v)
		}
	}
}

// describes checks that every host lists the session as want, and that the session agrees.
func (x *fixture) describes(s room.Session, want room.SessionInfo) {
	x.Helper()
	for _, host := range x.hosts {
		list, err := host.Sessions(x.ctx, x.room)
		x.must(err)
		x.same(list, []room.SessionInfo{want})
	}
	var got room.SessionInfo
	_ = poll.Wait(x.ctx, func() bool { // the session's own node may learn of a change last
		got, _ = s.Info()
		return reflect.DeepEqual(got, want)
	})
	x.same(got, want)
}

func testSessionMembers(x *fixture) {
	grant := room.Grant{Permission: room.ReadWrite, Metadata: json.RawMessage(`{"n":1}`)}
	c := &client{changed: make(chan struct{})}
	s, err := x.host().Connect(x.ctx, x.room, room.ConnectOptions{Socket: c, Client: "one", Grant: grant})
	x.must(err)
	info, err := s.Info()
	x.must(err)
	x.filled(info, "Node")
	want := room.SessionInfo{Room: x.room, ID: s.ID(), Client: "one", Permission: grant.Permission, Metadata: grant.Metadata, Node: info.Node}
	x.describes(s, want)

	for _, want.Role = range []string{"student", "", "teacher"} { // the last must outlast the changes below
		x.must(x.host().SetRole(x.ctx, x.room, s.ID(), want.Role))
		x.describes(s, want)
	}
	x.fails(x.host().SetRole(x.ctx, x.room, "nobody", "teacher"), room.ErrNoSession)
	want.Metadata = json.RawMessage(`{"n":2}`)
	x.must(x.host().SetMetadata(x.ctx, x.room, s.ID(), want.Metadata))
	x.describes(s, want)
	want.Permission = room.ReadOnly
	x.must(x.host().SetPermission(x.ctx, x.room, s.ID(), want.Permission))
	x.describes(s, want)
	want.Metadata = nil
	x.must(x.host().SetMetadata(x.ctx, x.room, s.ID(), nil))
	x.describes(s, want)

	x.must(x.host().Disconnect(x.ctx, x.room, s.ID(), wire.CloseNormal))
	c.awaitClose(x, wire.CloseNormal)
	_, left := s.Info()
	errs := []error{left}
	for _, id := range []string{x.room, x.room + " missing"} {
		errs = append(errs, x.host().SetPermission(x.ctx, id, s.ID(), room.ReadOnly), x.host().SetMetadata(x.ctx, id, s.ID(), nil),
			x.host().Disconnect(x.ctx, id, s.ID(), wire.CloseNormal))
		list, err := x.host().Sessions(x.ctx, id)
		x.must(err)
		x.same(len(list), 0)
	}
	for n, err := range errs {
		if x.fails(err, room.ErrNoSession); err != nil && !strings.Contains(err.Error(), s.ID()) {
			x.Errorf("error %d does not name the session: %v", n, err)
		}
	}
}

func testRoomMembers(x *fixture) {
	_, s := x.connect("one", room.ReadWrite)
	defer s.Leave()
	timestamp := x.write(`[{"a":{"_exists":true},"b":{"_exists":false}}]`)
	x.must(x.host().Ban(x.ctx, x.room, "bad", time.Hour, "spam"))
	want, err := x.host().Info(x.ctx, x.room)
	x.must(err)
	x.filled(want, "Owner")
	x.same(want, room.Info{ID: x.room, Timestamp: timestamp, Keys: 1, Sessions: 1, Bytes: want.Bytes, LastChange: want.LastChange, Owner: want.Owner})
	for _, host := range x.hosts {
		info, err := host.Info(x.ctx, x.room)
		x.must(err)
		list, more, err := host.List(x.ctx, room.ListOptions{Prefix: x.room})
		x.must(err)
		for _, got := range append(list, info) {
			x.filled(got, "Owner")
			got.Owner = want.Owner // rooms may move at any time
			x.same(got, want)
		}
		bans, err := host.Bans(x.ctx, x.room)
		x.must(err)
		if len(list) != 1 || more || len(bans) != 1 {
			x.Fatalf("rooms %+v, more %v, bans %+v", list, more, bans)
		}
		x.filled(bans[0], "")
		whole, err := host.Export(x.ctx, x.room)
		x.must(err)
		x.same([]any{whole.Timestamp(), whole.Len(), whole.Bans()}, []any{want.Timestamp, 2, bans})
	}
}

// RunIdle checks that a room is described as before once it is not open. rest takes the room out of the hosts' memory, or
// out of Redis, and returns when that is done.
func RunIdle(t *testing.T, hosts []room.Host, rest func(room string)) {
	x := &fixture{T: t, ctx: t.Context(), hosts: hosts, app: new(App), room: "idle"}
	_, s := x.connect("one", room.ReadWrite)
	x.write(`[{"a":{"_exists":true,"text":"words"},"b":{"_exists":false}}]`)
	want, err := x.host().Info(x.ctx, x.room)
	x.must(err)
	x.filled(want, "Owner")
	s.Leave()
	want.Sessions = 0
	for _, host := range hosts {
		rest(x.room)
		list, _, err := host.List(x.ctx, room.ListOptions{Prefix: x.room})
		x.must(err)
		x.same(len(list), 1)
		info, err := host.Info(x.ctx, x.room) // this may load the room
		x.must(err)
		for _, got := range append(list, info) {
			x.same(got.LastChange != nil, true)
			got.Owner, got.LastChange = want.Owner, want.LastChange // a data folder knows only when it has saved the room
			x.same(got, want)
		}
	}
}

// Evicting returns what takes a manager's room out of memory, for [RunIdle].
func Evicting(t *testing.T, m *room.Manager) func(id string) {
	return func(id string) {
		poll.Until(t, "the room to leave memory", func() bool { return m.CloseRoom(t.Context(), id) == nil && len(m.RoomIDs()) == 0 })
	}
}

func testZeroArguments(x *fixture) {
	x.create("")
	c, s := x.connect("one", room.ReadWrite)
	want, err := s.Info()
	x.must(err)
	want.Permission = room.ReadOnly
	x.must(x.host().SetPermission(x.ctx, x.room, s.ID(), ""))
	x.describes(s, want)
	x.must(x.host().Disconnect(x.ctx, x.room, s.ID(), wire.Close{}))
	c.awaitClose(x, wire.Close{Code: wire.CodeNormal})

	all := room.ListOptions{Prefix: x.room, Limit: -1}
	list, _, err := x.host().List(x.ctx, all)
	x.must(err)
	x.same(len(list), 1)
	ids, _, err := x.host().ExportIDs(x.ctx, all)
	x.must(err)
	x.same(ids, []string{x.room})
}

func testListDeleted(x *fixture) {
	list := func(deleted bool) []room.Info {
		rooms, _, err := x.host().List(x.ctx, room.ListOptions{Prefix: x.room, Deleted: deleted})
		x.must(err)
		return rooms
	}
	_, err := x.host().Document(x.ctx, x.room)
	x.fails(err, room.ErrNoRoom)
	x.same(len(list(true)), 0)
	x.create("")
	x.write(`[{"a/B":{"_exists":true}}]`)
	x.must(x.host().Delete(x.ctx, x.room, 0))
	x.same(len(list(false)), 0)
	if got := list(true); len(got) != 1 || got[0].ID != x.room || !got[0].Deleted || got[0].Bytes != 0 {
		x.Errorf("with deleted rooms, the list is %+v", got)
	}
}
