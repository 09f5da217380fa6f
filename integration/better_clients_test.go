package integration

import (
	"testing"
	"time"

	"github.com/weftsync/weft/internal/wire/canvas"
)

// The published server acks and drops a read-only client's edits, so the client shows them forever.
// Weft sends the actual state to that client only.
func TestBetterReadOnlyClientGetsCorrection(t *testing.T) {
	t.Parallel()
	s := startNodes(t, newData(t))
	const room = "reader"
	writer := join(t, s, room, "writer")
	writer.mustPatch(t, "m", `[{"a/Block":{"_exists":true,"x":1,"y":2},"b/Block":{"_exists":true}},{"b/Block":{"_exists":false}}]`)
	reader := mustDial(t, s.url(room, "reader", token(room, false, time.Hour)))
	reader.mustSee(t, "clientCount")
	writer.awaitCount(t, 2)

	const edits = `[{"a/Block":{"x":666},"b/Block":{"_exists":true}},{"a/Block":{"_exists":false},"c/Block":{"_exists":true}}]`
	const serverState = `[{"a/Block":{"_exists":true,"x":1,"y":2},"b/Block":{"_exists":false},"c/Block":{"_exists":false}}]`
	check := func(what string, f frame) {
		t.Helper()
		if got := compact(f.value["documentPatches"]); got != serverState || f.value["clientId"] != "" || f.value["timestamp"] != float64(1) {
			t.Errorf("%s: the client received %s", what, f.text)
		}
	}
	if ts := reader.mustPatch(t, "mine", edits); ts != 1 {
		t.Errorf("acknowledged at %v", ts)
	}
	// The client ignores what arrives before the ack.
	check("after the ack", reader.mustSee(t, "patch"))
	reader.send(`{"type":"reconnect","protocolVersion":2,"lastTimestamp":0,"documentPatches":` + edits + `}`)
	reader.mustSee(t, "patch") // the diff
	check("on coming back", reader.mustSee(t, "patch"))
	reader.mustSee(t, "synced")
	if frames := writer.mustSettle(t); len(frames) > 0 {
		t.Errorf("the other got %v", texts(frames))
	}
}

// On the published server anybody can move or delete the cursors of others.
func TestBetterPresenceBelongsToItsCreator(t *testing.T) {
	t.Parallel()
	s := startNodes(t, newData(t))
	const room = "makers"
	watcher := join(t, s, room, "watcher")
	ann, eve := join(t, s, room, "ann"), join(t, s, room, "eve")
	watcher.awaitCount(t, 3)
	say := func(c *wsClient, patch string) string {
		t.Helper()
		c.send(`{"type":"patch","messageId":"m","ephemeralPatches":[` + patch + `]}`)
		return compact(watcher.mustSee(t, "patch").value["ephemeralPatches"])
	}
	for _, c := range []struct {
		who              *wsClient
		says, correction string
	}{
		{ann, `{"a/Cursor":{"_exists":true,"x":1}}`, `[{"a/Cursor":{"_exists":true,"x":1}}]`},
		{eve, `{"a/Cursor":{"x":2},"e/Cursor":{"_exists":true}}`, `[{"e/Cursor":{"_exists":true}}]`},
		{eve, `{"a/Cursor":{"_exists":false}}`, `[{}]`},
		{eve, `{"SINGLETON/slide":{"_exists":true,"n":1}}`, `[{"SINGLETON/slide":{"_exists":true,"n":1}}]`},
		{ann, `{"SINGLETON/slide":{"_exists":true,"n":2}}`, `[{"SINGLETON/slide":{"_exists":true,"n":2}}]`},
	} {
		if got := say(c.who, c.says); got != c.correction {
			t.Errorf("for %s the others received %s", c.says, got)
		}
	}
	late := join(t, s, room, "late")
	late.send(canvas.Hello)
	if got := compact(late.mustSee(t, "patch").value["ephemeralPatches"]); got != `[{"SINGLETON/slide":{"_exists":true,"n":1},"a/Cursor":{"_exists":true,"x":1},"e/Cursor":{"_exists":true}}]` {
		t.Errorf("a later client sees %s", got)
	}
	say(ann, `{"a/Cursor":{"_exists":false}}`)
	if got := say(eve, `{"a/Cursor":{"_exists":true,"x":3}}`); got != `[{"a/Cursor":{"_exists":true,"x":3}}]` {
		t.Errorf("for a released key the others received %s", got)
	}
}

// On the published server, closing any of a client's tabs removes all of its presence.
func TestBetterPresenceGoesWithItsTab(t *testing.T) {
	t.Parallel()
	s := startNodes(t, newData(t))
	const room = "tabs"
	watcher := join(t, s, room, "watcher")
	one, two := join(t, s, room, "ann"), join(t, s, room, "ann")
	watcher.awaitCount(t, 3)
	for c, patch := range map[*wsClient]string{one: `{"one/Cursor":{"_exists":true},"both/Name":{"_exists":true}}`, two: `{"two/Cursor":{"_exists":true},"both/Name":{"_exists":true}}`} {
		c.send(`{"type":"patch","messageId":"m","ephemeralPatches":[` + patch + `]}`)
		watcher.mustSee(t, "patch")
	}
	for _, c := range []struct {
		leaves     *wsClient
		correction string
	}{
		{one, `[{"one/Cursor":{"_exists":false}}]`},
		{two, `[{"both/Name":{"_exists":false},"one/Cursor":{"_exists":false},"two/Cursor":{"_exists":false}}]`},
	} {
		c.leaves.leave()
		if got := compact(watcher.mustSee(t, "patch").value["ephemeralPatches"]); got != c.correction {
			t.Errorf("the others received %s, want %s", got, c.correction)
		}
	}
}
