package wsconn_test

import (
	"context"
	"slices"
	"strconv"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/gobwas/ws"

	"github.com/weftsync/weft/authz"
	"github.com/weftsync/weft/internal/engine"
	"github.com/weftsync/weft/room"
	"github.com/weftsync/weft/room/protocol"
	"github.com/weftsync/weft/wsconn"
)

// leaveNotices is a notice log that records why sessions left.
type leaveNotices struct {
	mu     sync.Mutex
	causes []engine.Cause
}

func (*leaveNotices) Begin(string) (room.NoticeMark, []room.SessionInfo) {
	return room.NoticeMark{}, nil
}
func (*leaveNotices) Forget(string)  {}
func (*leaveNotices) Left() []string { return nil }
func (f *leaveNotices) Append(_ string, _ room.NoticeMark, notices []room.Notice) {
	f.mu.Lock()
	defer f.mu.Unlock()
	for _, n := range notices {
		if n.Kind == room.SessionLeft {
			f.causes = append(f.causes, n.Cause)
		}
	}
}

func TestSessionsSayWhyTheyLeave(t *testing.T) {
	for name, test := range map[string]struct {
		end  func(c *client, server *wsconn.Server, rooms *room.Manager)
		want engine.Cause
	}{
		"client":   {func(c *client, _ *wsconn.Server, _ *room.Manager) { c.Close() }, engine.CauseClosed},
		"no pong":  {func(*client, *wsconn.Server, *room.Manager) { time.Sleep(time.Minute) }, engine.CauseTimeout},
		"binary":   {func(c *client, _ *wsconn.Server, _ *room.Manager) { c.raw(frame(ws.OpBinary, true, "x")) }, engine.CauseRefused},
		"shape":    {func(c *client, _ *wsconn.Server, _ *room.Manager) { c.send(`{"type":"patch","documentPatches":7}`) }, engine.CauseRefused},
		"too long": {func(c *client, _ *wsconn.Server, _ *room.Manager) { c.send(string(make([]byte, 2000))) }, engine.CauseLimit},
		"end": {func(_ *client, server *wsconn.Server, _ *room.Manager) {
			ctx, cancel := context.WithTimeout(context.Background(), time.Second)
			defer cancel()
			_ = server.Shutdown(ctx, protocol.CloseRestart) // the client does not answer
		}, engine.CauseDrained},
		"kick": {func(_ *client, _ *wsconn.Server, rooms *room.Manager) {
			r, _ := rooms.Existing("r")
			_ = r.Disconnect(r.Sessions()[0].ID, protocol.CloseNormal)
		}, engine.CauseKicked},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				log := &leaveNotices{}
				rooms := newManager(t, room.Config{Notices: log})
				server := newServer(t, wsconn.Config{Rooms: rooms, MaxMessageBytes: 1000})
				c := dialPipe(t, server, defaultQuery)
				c.expect(`{"type":"clientCount","count":1}`)
				test.end(c, server, rooms)
				synctest.Wait()
				log.mu.Lock()
				defer log.mu.Unlock()
				if !slices.Equal(log.causes, []engine.Cause{test.want}) {
					t.Errorf("leave cause = %q, want %s", log.causes, test.want)
				}
			})
		})
	}
}

func TestRefusalsAreReportedOnceASecond(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var mu sync.Mutex
		var reported []wsconn.Refusals
		take := func() []wsconn.Refusals {
			synctest.Wait()
			mu.Lock()
			defer mu.Unlock()
			list := reported
			reported = nil
			return list
		}
		deny := authz.AuthorizerFunc(func(context.Context, authz.Info) (room.Grant, error) { return room.Grant{}, authz.Deny("no") })
		server := newServer(t, wsconn.Config{Rooms: newFakeRooms(), Authorizer: deny, OnRefused: func(r wsconn.Refusals) {
			mu.Lock()
			defer mu.Unlock()
			reported = append(reported, r)
		}})
		for _, query := range []string{"roomId=r&clientId=a&token=t", "roomId=r&clientId=b&token=t", "roomId=r&clientId=c", "clientId=a&token=t"} {
			tryUpgrade(server, upgradeRequest(query))
		}
		if got := take(); !slices.Equal(got, []wsconn.Refusals{{Room: "r", Count: 1, Reason: "refused", Client: "a"}}) {
			t.Errorf("at once %+v", got)
		}
		time.Sleep(2 * time.Second)
		if got := take(); !slices.Equal(got, []wsconn.Refusals{{Room: "r", Count: 2, Reason: "bad_token", Client: "c"}}) {
			t.Errorf("after a second %+v", got)
		}
		for n := range 1000 {
			tryUpgrade(server, upgradeRequest("clientId=a&token=t&roomId=made-up-"+strconv.Itoa(n)))
		}
		if got := take(); len(got) > 100 || len(got) < 90 {
			t.Errorf("%d made-up rooms were reported", len(got))
		}
		time.Sleep(5 * time.Second)
		if tryUpgrade(server, upgradeRequest(defaultQuery)); len(take()) != 1 {
			t.Error("refusals are no longer reported")
		}
	})
}

func TestRefusalNamesTheSubject(t *testing.T) {
	for _, grant := range []room.Grant{{Subject: "bob"}, {Metadata: []byte(`{"sub":"bob"}`)}} {
		synctest.Test(t, func(t *testing.T) {
			rooms, reported := newFakeRooms(), make(chan wsconn.Refusals, 1)
			rooms.connect = func(context.Context) error { return room.ErrBanned }
			grant.Permission = room.ReadWrite
			allow := authz.AuthorizerFunc(func(context.Context, authz.Info) (room.Grant, error) { return grant, nil })
			tryUpgrade(newServer(t, wsconn.Config{Rooms: rooms, Authorizer: allow, OnRefused: func(r wsconn.Refusals) { reported <- r }}), upgradeRequest(defaultQuery))
			if got := <-reported; got.Subject != "bob" || got.Reason != "banned" {
				t.Errorf("reported %+v", got)
			}
		})
	}
}
