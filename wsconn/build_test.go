package wsconn_test

import (
	"slices"
	"testing"

	"github.com/weftsync/weft/internal/engine/rules"
	"github.com/weftsync/weft/room"
	"github.com/weftsync/weft/wsconn"
)

const (
	mismatch    = `{"type":"version-mismatch","serverProtocolVersion":2}`
	tooOld      = "this build of the application is too old: refresh the page"
	alone       = `{"type":"clientCount","count":1}`
	returning   = `{"type":"reconnect","lastTimestamp":0,"protocolVersion":2}`
	syncedEmpty = `{"type":"synced","timestamp":0}`
)

func oldest(build int, report bool) *room.Rules {
	return rules.New(rules.Config{OldestBuild: build, Logged: rules.Logged{Report: report}})
}

func oldBuilds(r *room.Rules) int64 {
	return rules.Count(r, slices.Index(rules.Names[:], rules.OldestBuild))
}

func TestOldBuildsNeverJoin(t *testing.T) {
	r := oldest(12, false)
	manager := newManager(t, room.Config{Rules: r})
	url := listen(t, newServer(t, wsconn.Config{Rooms: manager}))
	old := []string{"", "&build=11", "&build=", "&build=-13", "&build=13x", "&build=1e9", "&build=99999999999999999999x"}
	for _, query := range old {
		c := dial(t, url+"/?"+defaultQuery+query)
		c.expect(mismatch)
		c.expectClose(1008, tooOld)

		p := newPlain(t)
		accept(t, p, wsconn.AcceptOptions{Rooms: manager, URL: "/?" + defaultQuery + query})
		if first, closed := next(t, p.sent), next(t, p.closed); first != mismatch || closed != "1008 "+tooOld {
			t.Errorf("%s: got %s and %s", query, first, closed)
		}
	}
	if n := oldBuilds(r); n != int64(2*len(old)) || manager.Stats().Sessions != 0 {
		t.Errorf("%d were counted, and there are %d sessions", n, manager.Stats().Sessions)
	}
	for _, build := range []string{"12", "99999999999999999999"} {
		dial(t, url+"/?build="+build+"&roomId="+build+"&clientId=a&token=t").expect(alone)
	}
}

func TestIdleSocketsAreNotifiedWhenTheOldestBuildRises(t *testing.T) {
	r := oldest(0, false)
	manager := newManager(t, room.Config{Rules: r})
	url := listen(t, newServer(t, wsconn.Config{Rooms: manager}))
	own, young := dial(t, url+"/?build=1&"+defaultQuery), dial(t, url+"/?build=2&roomId=young&clientId=a&token=t")
	own.expect(alone)
	young.expect(alone)
	p := newPlain(t)
	accept(t, p, wsconn.AcceptOptions{Rooms: manager, URL: "/?build=1&roomId=other&clientId=a&token=t"})
	next(t, p.sent)

	r.Replace(oldest(1, false))
	r.Replace(oldest(2, false))
	own.expect(mismatch)
	own.expectClose(1008, tooOld)
	if got := next(t, p.sent); got != mismatch || next(t, p.closed) != "1008 "+tooOld {
		t.Errorf("got %s", got)
	}
	young.send(returning)
	young.expect(syncedEmpty)
}

func TestOldBuildsAreOnlyCountedUntilTheRulesAreEnforced(t *testing.T) {
	r := oldest(2, true)
	c := dial(t, listen(t, newServer(t, wsconn.Config{Rooms: newManager(t, room.Config{Rules: r})}))+"/?"+defaultQuery)
	c.send(returning)
	c.expect(alone, syncedEmpty)

	r.Replace(oldest(2, false))
	c.send(`{"type":"patch","messageId":"m","documentPatches":[{"a/b":{"_exists":true}}]}`)
	c.expect(mismatch) // and no ack
	c.expectClose(1008, tooOld)
	if n := oldBuilds(r); n != 1 {
		t.Errorf("counted %d times", n)
	}
}
