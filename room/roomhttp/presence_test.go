package roomhttp

import (
	"strings"
	"testing"
)

func TestPresence(t *testing.T) {
	t.Parallel()
	x := start(t)
	const path, body = "/v1/rooms/r/presence/ro%2Fbot", `{"ephemeralPatches":[{"r/Cursor":{"_exists":true,"x":1}}]}`
	const none, bad = `{"title":"Not Found","status":404,"detail":"*"}`, `{"title":"Bad Request","status":400,"detail":"*"}`
	x.do("PUT", path, body).is(404, none)
	x.create("r")
	x.do("DELETE", path, "").is(404, none)
	ada := x.join("r", "ada")
	ada.receives(`"clientCount","count":1`)
	x.do("PUT", path, body).is(204, "")
	ada.receives(`"clientId":"ro/bot","ephemeralPatches":[{"r/Cursor":{"_exists":true,"x":1}}]`)
	x.do("PUT", path, `{"ephemeralPatches":[{"r/Cursor":{"x":2}}]}`).is(204, "")
	ada.receives(`"ephemeralPatches":[{"r/Cursor":{"x":2}}]`)
	x.do("PUT", path, `{"ephemeralPatches":[]}`).is(204, "")
	x.get("/v1/rooms/r").is(200, `{"id":"r","timestamp":0,"keys":0,"bytes":0,"sessions":1,"lastChange":"*","owner":"n1"}`)
	if page := x.get("/v1/rooms/r/sessions?limit=1"); page.status != 200 {
		t.Error(page)
	}

	// The counted session replaces the uncounted one.
	x.do("PUT", path+"?count=true&ttl=1h", body).is(204, "")
	ada.receives(`"clientCount","count":2`)
	x.do("DELETE", path, "").is(204, "")
	ada.receives(`"clientId":"ro/bot","ephemeralPatches":[{"r/Cursor":{"_exists":false}}]`)
	ada.receives(`"clientCount","count":1`)
	x.do("DELETE", path, "").is(404, none)

	// Presence expires by itself.
	x.do("PUT", path+"?ttl=1s", body).is(204, "")
	ada.receives(`"x":1`)
	ada.receives(`{"r/Cursor":{"_exists":false}}`)

	for _, body := range []string{"", "{}", "[]", `{"ephemeralPatches":{}}`, `{"ephemeralPatches":[null]}`, `{"ephemeralPatches":[{"a":7}]}`, `{"documentPatches":[]}`} {
		x.do("PUT", path, body).is(400, bad)
	}
	for _, query := range []string{"ttl=1", "ttl=1ms", "ttl=-1s", "count=1", "counts=true"} {
		x.do("PUT", path+"?"+query, body).is(400, bad)
	}
	x.do("PUT", path, body).is(204, "") // it still works
}

func TestPresenceIsRead(t *testing.T) {
	t.Parallel()
	x := start(t)
	const path = "/v1/rooms/r/presence"
	x.get(path).is(404, `{"title":"Not Found","status":404,"detail":"*"}`)
	x.create("r")
	x.get(path).is(200, `{"state":{}}`)
	x.do("PUT", path+"/ada", `{"ephemeralPatches":[{"a/held":{"_exists":true,"by":"ada"},"b/held":{"_exists":true}},{"b/held":{"_exists":false}}]}`).is(204, "")
	// A room sends a large presence in another way than a small presence.
	for _, size := range []int{1, 200_000} {
		bob := `"c/user":{"_exists":true,"name":"` + strings.Repeat("b", size) + `"}`
		x.do("PUT", path+"/bob", `{"ephemeralPatches":[{`+bob+`}]}`).is(204, "")
		x.get(path).is(200, `{"state":{"a/held":{"_exists":true,"by":"ada"},`+bob+`}}`)
	}
}
