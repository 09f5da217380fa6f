package hosttest

import (
	"encoding/json"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/weftsync/weft/internal/driver"
	"github.com/weftsync/weft/internal/engine/meta"
	"github.com/weftsync/weft/internal/wire"
	"github.com/weftsync/weft/room"
)

func testBan(x *fixture) {
	bad, _ := x.connect("bad", room.ReadWrite)
	_, good := x.connect("good", room.ReadWrite)
	defer good.Leave()
	x.must(x.host().Ban(x.ctx, x.room, "bad", time.Hour, "spam"))
	bad.awaitClose(x, wire.Close{Code: wire.CodePolicy, Reason: "spam"})
	_, err := x.host().Connect(x.ctx, x.room, room.ConnectOptions{Socket: bad, Client: "bad", Grant: room.Grant{Permission: room.ReadWrite}})
	x.wantRefused(err, room.ErrBanned, wire.Close{Code: wire.CodePolicy, Reason: "spam"})
	bans, err := x.host().Bans(x.ctx, x.room)
	x.must(err)
	if len(bans) != 1 || bans[0].Client != "bad" || bans[0].Reason != "spam" || time.Until(meta.FromClock(bans[0].Until)) < 59*time.Minute {
		x.Errorf("%+v", bans)
	}
	x.must(x.host().Ban(x.ctx, x.room, "bad", 0, ""))
	_, again := x.connect("bad", room.ReadWrite)
	again.Leave()
}

// wantRefused checks why a client was refused, and the close that the error specifies for an already
// open socket.
func (x *fixture) wantRefused(err, want error, closed wire.Close) {
	x.Helper()
	x.fails(err, want)
	var closer interface{ CloseSocket() wire.Close }
	if !errors.As(err, &closer) || closer.CloseSocket() != closed {
		x.Errorf("%v does not close with %v", err, closed)
	}
}

func testSessions(x *fixture) {
	c, one := x.connect("one", room.ReadWrite)
	_, two := x.connect("two", room.ReadOnly)
	defer two.Leave()
	list, err := x.host().Sessions(x.ctx, x.room)
	x.must(err)
	if len(list) != 2 {
		x.Fatalf("%+v", list)
	}
	if len(x.hosts) > 1 && (list[0].Node == "" || list[0].Node == list[1].Node) {
		x.Errorf("they are on different nodes: %+v", list)
	}
	for _, s := range list {
		if began := driver.SessionBegan(s.ID); time.Since(began) > time.Minute {
			x.Errorf("%s began %v", s.ID, began)
		}
	}
	x.must(x.host().SetPermission(x.ctx, x.room, one.ID(), room.ReadOnly))
	x.must(x.host().SetMetadata(x.ctx, x.room, one.ID(), json.RawMessage(`{"name":"One"}`)))
	info, err := one.Info()
	x.must(err)
	if info.Permission != room.ReadOnly || string(info.Metadata) != `{"name":"One"}` {
		x.Errorf("%+v", info)
	}
	why := wire.Close{Code: wire.CodePolicy, Reason: "enough"}
	x.must(x.host().Disconnect(x.ctx, x.room, one.ID(), why))
	c.awaitClose(x, why)
	x.fails(x.host().Disconnect(x.ctx, x.room, one.ID(), why), room.ErrNoSession)
	x.fails(x.host().SetPermission(x.ctx, x.room, "nobody", room.ReadOnly), room.ErrNoSession)
}

func testHidden(x *fixture) {
	c, one := x.connect("one", room.ReadWrite)
	defer one.Leave()
	c.awaitFrame(x, `"clientCount","count":1`)
	hidden := &client{changed: make(chan struct{})}
	s, err := x.host().Connect(x.ctx, x.room, room.ConnectOptions{
		ID: driver.NewHiddenSessionID(), Socket: hidden, Client: "robot", Grant: room.Grant{Permission: room.ReadWrite},
	})
	x.must(err)
	s.Receive([]byte(`{"type":"patch","messageId":"m","ephemeralPatches":[{"r/Cursor":{"_exists":true,"x":1}}]}`))
	c.awaitFrame(x, `"clientId":"robot","ephemeralPatches":[{"r/Cursor":{"_exists":true,"x":1}}]`)
	info, err := x.host().Info(x.ctx, x.room)
	x.must(err)
	if info.Sessions != 1 {
		x.Errorf("%+v", info)
	}
	s.Leave()
	c.awaitFrame(x, `"r/Cursor":{"_exists":false}`)
	_, two := x.connect("two", room.ReadWrite)
	defer two.Leave()
	c.awaitFrame(x, `"clientCount","count":2`)
	c.await(x, "frames", func(frames []string, _ *wire.Close) bool {
		for _, f := range frames {
			if f == `{"type":"clientCount","count":3}` || f == `{"type":"clientCount","count":0}` {
				x.Errorf("%s", f)
			}
		}
		return true
	})
}

// A host that counts moving cursors counts neither silent sessions nor messages.
func testMovingCursors(x *fixture) {
	viewer, silent := x.connect("viewer", room.ReadOnly)
	defer silent.Leave()
	counter, counts := silent.(interface{ MovingCursors() int })
	if !counts {
		x.Skip("the host's sessions do not count cursors")
	}
	_, one := x.connect("one", room.ReadWrite)
	defer one.Leave()
	for n := 0; n < 3 || counter.MovingCursors() == 0; n++ { // on a busy machine, the cursor may have come to rest
		one.Receive(fmt.Appendf(nil, `{"type":"patch","messageId":"%d","ephemeralPatches":[{"a/Cursor":{"_exists":true,"x":%[1]d}}]}`, n))
		viewer.awaitFrame(x, fmt.Sprintf(`"x":%d}`, n))
	}
	if got := counter.MovingCursors(); got > 1 {
		x.Errorf("one cursor counts as %d", got)
	}
}

// An observer sees a client's join before its edits, and its leave after them.
func testObserver(x *fixture) {
	join := func(id, name, metadata string, p room.Permission) (*client, room.Session) {
		c := &client{changed: make(chan struct{})}
		s, err := x.host().Connect(x.ctx, x.room, room.ConnectOptions{ID: id, Socket: c, Client: name, Grant: room.Grant{Permission: p, Metadata: json.RawMessage(metadata)}})
		x.must(err)
		return c, s
	}
	_, ada := join("", "ada", `{"sub":"1"}`, room.ReadWrite)
	defer ada.Leave()
	observer, s := join(driver.NewHiddenSessionID(), "onlooker", "null", room.ReadOnly)
	defer s.Leave()
	observer.awaitFrame(x, `{"type":"sessions","joined":[{"clientId":"ada","metadata":{"sub":"1"}}`)
	const passers = 5
	for n := range passers { // distinct clients: one client's events on two nodes may arrive in any order
		_, passer := join("", fmt.Sprint("passer", n), `{"sub":"2"}`, room.ReadWrite)
		passer.Receive([]byte(`{"type":"patch","messageId":"m","documentPatches":[{"a":{"_exists":true}}]}`))
		passer.Leave()
	}
	x.must(x.host().SetMetadata(x.ctx, x.room, ada.ID(), json.RawMessage(`{"sub":"3"}`)))
	observer.awaitFrame(x, `{"type":"sessions","joined":[{"clientId":"ada","metadata":{"sub":"3"}}]}`)
	observer.await(x, "all of those who only pass", func(frames []string, _ *wire.Close) bool {
		for n := range passers {
			next := 0
			steps := []string{`"joined":[{"clientId":"passer%d"`, `"clientId":"passer%d","documentPatches"`, `"left":"passer%d"`}
			for _, f := range frames {
				if next < len(steps) && strings.Contains(f, fmt.Sprintf(steps[next], n)) {
					next++
				}
			}
			if next < len(steps) {
				return false
			}
		}
		return true
	})
}

func testList(x *fixture) {
	const rooms = 25
	timestamps := map[string]int64{}
	for n := range rooms {
		x.room = fmt.Sprintf("list/%02d é", n)
		x.create("")
		timestamps[x.room] = x.write(`[{"a":{"_exists":true}}]`)
	}
	x.must(x.host().Delete(x.ctx, "list/07 é", time.Hour))
	after, pages := "", 0
	last := ""
	for more := true; more; pages++ {
		var list []room.Info
		var err error
		list, more, err = x.host().List(x.ctx, room.ListOptions{Prefix: "list/", After: after, Limit: 10})
		x.must(err)
		for _, info := range list {
			if info.ID <= last || info.Timestamp == 0 || info.Timestamp != timestamps[info.ID] || info.Keys != 1 || info.LastChange == nil {
				x.Errorf("%+v after %q", info, last)
			}
			last = info.ID
			delete(timestamps, info.ID)
		}
		if len(list) > 10 || len(list) == 0 {
			x.Fatalf("%d rooms", len(list))
		}
		after = last
	}
	if len(timestamps) != 1 || timestamps["list/07 é"] == 0 || pages != 3 {
		x.Errorf("missing are %v; there were %d pages", timestamps, pages)
	}
}

func testSay(x *fixture) {
	x.fails(x.host().Say(x.ctx, x.room, json.RawMessage(`1`)), room.ErrNoRoom)
	one, s := x.connect("one", room.ReadOnly)
	defer s.Leave()
	x.must(x.host().Say(x.ctx, x.room, json.RawMessage(`{"saved":"é"}`)))
	one.awaitFrame(x, `{"type":"event","event":{"saved":"é"}}`)
	x.fails(x.host().Say(x.ctx, x.room, json.RawMessage(`1}, {`)), room.ErrBadPatch)
}
