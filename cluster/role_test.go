package cluster

import (
	"testing"

	"github.com/weftsync/weft/cluster/internal/clustertest"
	"github.com/weftsync/weft/internal/testutil/poll"
	"github.com/weftsync/weft/room"
)

// A role comes with the join and with each token.
func TestRolesReachTheOwner(t *testing.T) {
	t.Parallel()
	addr, ctx := clustertest.StartRealRedis(t), t.Context()
	nodes := []*Node{startNode(t, addr, nil), startNode(t, addr, nil)}
	join := func(n *Node, roomID string) *recordingClient {
		t.Helper()
		w := &recordingClient{t: t}
		var err error
		w.session, err = n.Connect(ctx, roomID, room.ConnectOptions{
			Client: "c", Socket: w, Grant: room.Grant{Permission: room.ReadWrite, Roles: []string{"teacher"}},
			OnTokenRefresh: func(r room.TokenRefresh) (room.Grant, error) {
				return room.Grant{Permission: room.ReadWrite, Role: r.Token}, nil
			},
		})
		if err != nil {
			t.Fatal(err)
		}
		return w
	}
	has := func(w *recordingClient, role string) {
		t.Helper()
		poll.Until(t, "the role "+role, func() bool {
			own, _ := w.session.Info()
			list, _ := nodes[0].Sessions(ctx, own.Room)
			return len(list) == 1 && list[0].Role == role && own.Role == role
		})
	}

	early := join(nodes[0], "early")
	has(early, "teacher")
	early.send(`{"type":"auth-refresh","token":"student"}`)
	has(early, "student")

	late := join(nodes[1], "late")
	if err := nodes[0].SetPermission(ctx, "late", late.session.ID(), room.ReadWrite); err != nil {
		t.Fatal(err)
	}
	early.send(`{"type":"auth-refresh","token":"guest"}`)

	has(early, "guest")
	has(late, "teacher")
	if err := nodes[0].SetRole(ctx, "late", late.session.ID(), ""); err != nil {
		t.Fatal(err)
	}
	late.send(`{"type":"patch","messageId":"1","documentPatches":[{"a/b":{"_exists":true}}]}`)
	late.awaitFrame(`"messageId":"1"`)
	has(late, "")
}
