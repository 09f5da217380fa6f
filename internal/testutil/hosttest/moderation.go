package hosttest

import (
	"encoding/json"
	"fmt"
	"strings"
	"time"

	"github.com/weftsync/weft/internal/driver"
	"github.com/weftsync/weft/internal/testutil/poll"
	"github.com/weftsync/weft/internal/wire"
	"github.com/weftsync/weft/room"
)

// tab is a session whose new tokens name its subject.
type tab struct {
	*client
	room.Session
}

func (x *fixture) tryTab(g room.Grant) (tab, error) {
	c := &client{changed: make(chan struct{})}
	s, err := x.host().Connect(x.ctx, x.room, room.ConnectOptions{
		Socket: c, Client: driver.NewSessionID(), Grant: g,
		OnTokenRefresh: func(r room.TokenRefresh) (room.Grant, error) {
			return room.Grant{Subject: r.Token, Permission: g.Permission, Role: "refreshed"}, nil
		},
	})
	if err == nil {
		x.Cleanup(s.Leave)
	}
	return tab{c, s}, err
}

func (x *fixture) tab(g room.Grant) tab {
	x.Helper()
	t, err := x.tryTab(g)
	x.must(err)
	return t
}

func (t tab) refresh(subject string) {
	t.Receive(fmt.Appendf(nil, `{"type":"auth-refresh","token":%q}`, subject))
}

// writes reports whether the room takes an edit from the tab.
func (t tab) writes(x *fixture) bool {
	x.Helper()
	x.edits++
	key := fmt.Sprintf("edit-%03d", x.edits) // a random key can spell a word that App.FilterPatch acts on
	t.Receive(fmt.Appendf(nil, `{"type":"patch","messageId":%q,"documentPatches":[{%q:{"_exists":true}}]}`, key, key))
	t.awaitFrame(x, key)
	return strings.Contains(x.state(), key)
}

func testSubjectBan(x *fixture) {
	bob, spam := room.Grant{Subject: "bob", Permission: room.ReadWrite}, wire.PolicyViolation("spam")
	tabs := []tab{x.tab(bob), x.tab(room.Grant{Permission: room.ReadOnly, Metadata: json.RawMessage(`{"sub":"bob"}`)})}
	ada := x.tab(room.Grant{Subject: "ada", Permission: room.ReadWrite})
	ban := room.Measure{Subject: "bob", Ban: true, Reason: "spam"}
	x.must(x.host().Moderate(x.ctx, x.room, ban, time.Hour))
	for _, t := range tabs {
		t.awaitClose(x, spam)
	}
	for range x.hosts {
		_, err := x.tryTab(bob)
		x.wantRefused(err, room.ErrBanned, spam)
	}
	x.same(ada.writes(x), true)
	ada.refresh("bob")
	ada.awaitClose(x, spam)

	list, err := x.host().Measures(x.ctx, x.room)
	if err != nil || len(list) != 1 {
		x.Fatalf("%+v, %v", list, err)
	}
	ban.Until = list[0].Until
	x.same(list[0], ban)
	clients, err := x.host().Bans(x.ctx, x.room)
	x.must(err)
	x.same(len(clients), 0)
	x.must(x.host().Moderate(x.ctx, x.room, ban, 0))
	x.same(x.tab(bob).writes(x), true)
}

func testSubjectGrant(x *fixture) {
	bob := room.Grant{Subject: "bob", Permission: room.ReadWrite, Role: "student"}
	mute := room.Measure{Subject: "bob", Permission: room.ReadOnly}
	first := x.tab(bob)
	want, err := first.Info()
	x.must(err)
	x.must(x.host().Moderate(x.ctx, x.room, mute, time.Hour))
	want.Subject, want.Permission = "bob", room.ReadOnly
	x.describes(first, want)

	first.refresh("bob")
	poll.Until(x, "the new token", func() bool {
		info, _ := first.Info()
		return info.Role == "refreshed"
	})
	x.must(x.host().SetMetadata(x.ctx, x.room, first.ID(), nil)) // must not make the grant the session's own
	second := x.tab(bob)
	x.same([]bool{first.writes(x), second.writes(x)}, []bool{false, false})
	x.must(x.host().Moderate(x.ctx, x.room, mute, 0))
	x.same([]bool{first.writes(x), second.writes(x)}, []bool{true, true})

	// The filter makes a session's own node leave out a reader's edits, so that node must learn of each change.
	x.must(x.host().Moderate(x.ctx, x.room, mute, 20*time.Millisecond))
	poll.Until(x, "the end of the grant", func() bool {
		list, err := x.host().Measures(x.ctx, x.room)
		return err == nil && len(list) == 0
	})
	x.same(first.writes(x), true)
	x.must(x.host().Moderate(x.ctx, x.room, room.Measure{Subject: "guest", Permission: room.ReadWrite}, time.Hour))
	x.same(x.tab(room.Grant{Subject: "guest", Permission: room.ReadOnly}).writes(x), true)

	for _, bad := range []room.Measure{
		{Ban: true}, {Subject: "bob"}, {Subject: "bob", Permission: "write"}, {Client: "bob", Permission: room.ReadOnly},
		{Subject: "bob", Ban: true, Permission: room.ReadOnly}, {Subject: "\xff", Ban: true}, {Subject: "bob", Role: new("\x00")},
	} {
		x.fails(x.host().Moderate(x.ctx, x.room, bad, time.Hour), room.ErrBadMeasure)
	}
}
