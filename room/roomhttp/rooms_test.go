package roomhttp

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"net/url"
	"slices"
	"strings"
	"testing"

	"github.com/weftsync/weft/internal/wire"
	"github.com/weftsync/weft/internal/wire/apiv1"
	"github.com/weftsync/weft/room"
)

// refused checks that the response is a problem whose detail contains words.
func (a *answer) refused(status int, words string) *answer {
	a.x.Helper()
	a.is(status, fmt.Sprintf(`{"title":%q,"status":%d,"detail":"*"}`, http.StatusText(status), status))
	if kind := a.header.Get("Content-Type"); kind != "application/problem+json" {
		a.x.Errorf("Content-Type %s", kind)
	}
	if !strings.Contains(a.body, words) {
		a.x.Errorf("%s, without %q", a.body, words)
	}
	return a
}

const example = `{"timestamp":7,"state":{"a/B":{"_exists":true,"x":1},"c/D":{"_exists":false}},"timestamps":{"a/B":{"_exists":3,"x":7},"c/D":{"_exists":5}}}`

func TestCreateAndDeleteRooms(t *testing.T) {
	x := start(t)
	const at = "/v1/rooms/a%2Fb%20%C3%A9%25"
	x.get(at).refused(http.StatusNotFound, "create it with PUT")
	x.do("DELETE", at, "").refused(http.StatusNotFound, "no such room")
	x.do("PUT", at, "").is(http.StatusCreated, `{"id":"a/b é%","timestamp":0,"keys":0,"bytes":0,"sessions":0,"lastChange":"*","owner":"n1"}`)
	x.do("PUT", at, "").refused(http.StatusConflict, "already exists")
	x.do("PUT", at, "", "If-None-Match", "*").refused(http.StatusPreconditionFailed, "already exists")
	x.do("DELETE", at, "").is(http.StatusNoContent, "")
	x.get(at).refused(http.StatusNotFound, "")
	x.do("PUT", at, example, "If-None-Match", "*").is(http.StatusCreated, `{"id":"a/b é%","timestamp":"*","keys":1,"bytes":"*","sessions":0,"lastChange":"*","owner":"n1"}`)
	x.get(at).is(http.StatusOK, `{"id":"a/b é%","timestamp":"*","keys":1,"bytes":"*","sessions":0,"lastChange":"*","owner":"n1"}`)
}

// Any id works, wherever the handler is mounted.
func TestAnyID(t *testing.T) {
	x := start(t)
	outer := http.NewServeMux()
	outer.Handle("/weft/", http.StripPrefix("/weft", x.server.Config.Handler))
	mounted := httptest.NewServer(outer)
	defer mounted.Close()
	for _, id := range []string{"a/b", "a//b", "/", "//", "a/", "..", ".", "a/../b", "./x", "a%2Fb", "a b+c", "?x=1#y", "é\n\x00", "{room}", "copy", `"\`} {
		body, _ := json.Marshal(id)
		at := "/v1/rooms/" + strings.ReplaceAll(url.PathEscape(id), ".", "%2E")
		x.do("PUT", at, "").is(http.StatusCreated, `{"id":`+string(body)+`,"timestamp":0,"keys":0,"bytes":0,"sessions":0,"lastChange":"*","owner":"n1"}`)
		if _, err := x.host.Info(t.Context(), id); err != nil {
			t.Errorf("%q: %v", id, err)
		}
		inside := *x
		inside.server = mounted
		inside.do("DELETE", "/weft"+at, "").is(http.StatusNoContent, "")
	}
}

func TestBadRooms(t *testing.T) {
	x := start(t, func(c *Config) { c.Limits.MaxDocumentBytes, c.Limits.MaxMessageBytes = 10_000, 10_000 })
	x.do("PUT", "/v1/rooms/r", `{"timestamp":0,"state":7}`).refused(http.StatusBadRequest, "state is not an object")
	x.do("PUT", "/v1/rooms/r", "\"\xff\"").refused(http.StatusBadRequest, "UTF-8")
	x.do("PUT", "/v1/rooms/r", strings.Repeat(" ", 10_001)).refused(http.StatusRequestEntityTooLarge, "10000 bytes")
	x.do("PUT", "/v1/rooms/r", "", "If-None-Match", `"7"`).refused(http.StatusBadRequest, "If-None-Match")
	x.do("PUT", "/v1/rooms/"+strings.Repeat("r", 513), "").refused(http.StatusBadRequest, "512 bytes")
	x.do("PUT", "/v1/rooms/%FF", "").refused(http.StatusBadRequest, "UTF-8")
	x.get("/v1/rooms/r").refused(http.StatusNotFound, "")
	x.do("PUT", "/v1/rooms", "").refused(http.StatusMethodNotAllowed, "GET")
	x.get("/v1/rooms/a/b").refused(http.StatusNotFound, "%2F")
	x.get("/v1/rooms/r?keys=a").refused(http.StatusBadRequest, `\"keys\"`)
	x.get("/v1/rooms?prefix=100%").refused(http.StatusBadRequest, "%25")
}

func TestDeletedRoomsAreClosed(t *testing.T) {
	x := start(t)
	x.create("r")
	c := x.connect("r", "somebody")
	x.do("DELETE", "/v1/rooms/r", "").is(http.StatusNoContent, "")
	if why := <-c.closed; why != wire.CloseRoomDeleted {
		t.Errorf("closed with %v", why)
	}
	_, err := x.host.Connect(t.Context(), "r", room.ConnectOptions{Socket: c, Client: "somebody", Grant: room.Grant{Permission: room.ReadWrite}})
	if err == nil {
		t.Error("a client recreated the deleted room")
	}
}

func TestListRooms(t *testing.T) {
	x := start(t)
	x.get("/v1/rooms").is(http.StatusOK, `{"items":[],"next":null}`)
	for _, id := range []string{"b", "a/2", "a/1", "a/3", "B"} {
		x.create(id)
	}
	for query, want := range map[string]string{
		"":                        "B a/1 a/2 a/3 b",
		"?prefix=a%2F":            "a/1 a/2 a/3",
		"?prefix=a/&limit=2":      "a/1 a/2 then a/2",
		"?prefix=a/&after=a/2":    "a/3",
		"?limit=1000&after=a%2F3": "b",
		"?limit=5":                "B a/1 a/2 a/3 b",
		"?prefix=c":               "",
	} {
		if got := x.list("/v1/rooms" + query); got != want {
			t.Errorf("%s: %s, want %s", query, got, want)
		}
	}
	for _, limit := range []string{"0", "1001", "-1", "x", "1.5"} {
		x.get("/v1/rooms?limit="+limit).refused(http.StatusBadRequest, "from 1 to 1000")
	}
}

func TestCopyRoom(t *testing.T) {
	x := start(t)
	x.do("PUT", "/v1/rooms/r", example)
	x.do("POST", "/v1/rooms/r/copy", `{"to":"s/2"}`).is(http.StatusCreated, `{"id":"s/2","timestamp":7,"keys":1,"bytes":"*","sessions":0,"lastChange":"*","owner":"n1"}`)
	x.get("/v1/rooms/s%2F2/document").is(http.StatusOK, `{"timestamp":7,"state":{"a/B":{"_exists":true,"x":1}},"timestamps":{"a/B":{"_exists":3,"x":7}}}`)
	x.do("POST", "/v1/rooms/r/copy", `{"to":"s/2"}`).refused(http.StatusConflict, "already exists")
	x.do("POST", "/v1/rooms/r/copy", `{"to":"r"}`).refused(http.StatusConflict, "already exists")
	x.do("POST", "/v1/rooms/none/copy", `{"to":"t"}`).refused(http.StatusNotFound, "no such room")
	x.do("POST", "/v1/rooms/r/copy", `{"to":""}`).refused(http.StatusBadRequest, "to is empty")
	x.do("POST", "/v1/rooms/r/copy", `{"to":7}`).refused(http.StatusBadRequest, "/to has the wrong type")
	x.do("POST", "/v1/rooms/r/copy", `{"too":"t"}`).refused(http.StatusBadRequest, "/too is not a known field")
	x.do("POST", "/v1/rooms/r/copy", `{`).refused(http.StatusBadRequest, "not JSON")
	x.do("POST", "/v1/rooms/r/copy", ``).refused(http.StatusBadRequest, "not JSON")
}

// only is a caller with one scope, for rooms that start with "a".
type only string

func (o only) Authenticate(r *http.Request) (Caller, error) {
	switch r.Header.Get("Authorization") {
	case "":
		return nil, fmt.Errorf("who are you?")
	case "Bearer path":
		return nil, errors.New(r.URL.Path + " is " + r.URL.EscapedPath())
	case "Bearer far":
		return nil, problem(http.StatusForbidden, "not from there")
	}
	return o, nil
}
func (o only) ID() string { return "robot" }
func (o only) May(scope, room string) bool {
	return scope == string(o) && (room == "" || room[0] == 'a')
}

func TestAccess(t *testing.T) {
	log := new(strings.Builder)
	x := start(t, func(c *Config) { c.Access, c.Logger = only(RoomsRead), textLog(log) })
	for _, id := range []string{"a1", "a2", "b", "a3"} {
		x.create(id)
	}
	unknown := x.get("/v1/rooms/a1").refused(http.StatusUnauthorized, "who are you?")
	if unknown.header.Get("WWW-Authenticate") != "Bearer" {
		t.Error(unknown.header)
	}
	x.get("/v1/rooms/a1", "Authorization", "Bearer far").refused(http.StatusForbidden, "not from there")
	x.get("/v1/rooms/a%2Fb", "Authorization", "Bearer path").refused(http.StatusUnauthorized, "/v1/rooms/a/b is /v1/rooms/a%2Fb")
	key := []string{"Authorization", "Bearer secret"}
	if got := x.list("/v1/rooms?limit=2", key...); got != "a1 a2 then a2" {
		t.Error(got)
	}
	if got := x.list("/v1/rooms?limit=3", key...); got != "a1 a2 a3" {
		t.Error(got)
	}
	x.get("/v1/rooms/b", key...).refused(http.StatusForbidden, "other rooms")
	x.do("DELETE", "/v1/rooms/a1", "", key...).refused(http.StatusForbidden, "rooms:write")
	x.do("POST", "/v1/rooms/a1/copy", `{"to":"a4"}`, key...).refused(http.StatusForbidden, "rooms:write")
	x.do("DELETE", "/v1/rooms/a1/bans/ann", "", key...).refused(http.StatusForbidden, "sessions")
	x.get("/v1/openapi.json").is(http.StatusOK, `"*"`)
	x.server.Close()
	for _, line := range []string{`operation=deleteRoom room=a1 by=robot status=403`, `operation=liftBan room=a1 by=robot status=403 of=ann`} {
		if !strings.Contains(log.String(), line) || strings.Contains(log.String(), "secret") {
			t.Errorf("%s, without %s", log, line)
		}
	}
	if strings.Contains(log.String(), "getRoom") {
		t.Error("a read was logged")
	}
}

// narrow is a caller that may see the rooms with its prefixes, and exposes those prefixes.
type narrow []string

func (n narrow) Authenticate(*http.Request) (Caller, error) { return n, nil }
func (n narrow) ID() string                                 { return "narrow" }
func (n narrow) RoomPrefixes() []string                     { return n }
func (n narrow) May(_, id string) bool {
	return id == "" || slices.ContainsFunc(n, func(p string) bool { return strings.HasPrefix(id, p) })
}

// listed records the prefixes passed to List.
type listed struct {
	room.Host
	prefixes []string
}

func (l *listed) List(ctx context.Context, o room.ListOptions) ([]room.Info, bool, error) {
	l.prefixes = append(l.prefixes, o.Prefix)
	return l.Host.List(ctx, o)
}

func TestListScansOnlyPermittedRooms(t *testing.T) {
	rooms := start(t)
	for _, id := range []string{"a1", "b1", "b2", "c1", "d1", "d2"} {
		rooms.create(id)
	}
	for _, c := range []struct {
		of                 narrow
		path, want, looked string
	}{
		{narrow{"d", "b", "b2", "x"}, "/v1/rooms", "b1 b2 d1 d2", "b d x"},
		{narrow{"d", "b"}, "/v1/rooms?limit=3", "b1 b2 d1 then d1", "b d b d"},
		{narrow{"b", "d"}, "/v1/rooms?prefix=d2", "d2", "d2"},
		{narrow{"b2", "d"}, "/v1/rooms?prefix=b", "b2", "b2"},
		{narrow{"b", "d"}, "/v1/rooms?prefix=c", "", ""},
		{narrow{""}, "/v1/rooms?prefix=c", "c1", "c"},
	} {
		host := &listed{Host: rooms.host}
		x := serve(t, host, func(config *Config) { config.Access = c.of })
		if got := x.list(c.path); got != c.want || strings.Join(host.prefixes, " ") != c.looked {
			t.Errorf("%q sees at %s %q, looked for %q", c.of, c.path, got, host.prefixes)
		}
	}
}

// A web page may not use the API on the machine where the browser runs.
func TestCrossSiteRequests(t *testing.T) {
	x := start(t)
	x.create("r")
	x.do("POST", "/v1/rooms/r/copy", `{"to":"s"}`, "Origin", "https://example.com", "Sec-Fetch-Site", "cross-site").refused(http.StatusForbidden, "cross-site")
	x.do("POST", "/v1/rooms/r/copy", `{"to":"s"}`, "Origin", x.server.URL, "Sec-Fetch-Site", "same-origin").is(http.StatusCreated, `"*"`)
}

// list returns the ids on a page and the cursor for the next page.
func (x *fixture) list(path string, headers ...string) string {
	x.Helper()
	a := x.get(path, headers...)
	var page apiv1.List[apiv1.Room]
	a.decode(&page)
	var ids []string
	for _, r := range page.Items {
		ids = append(ids, r.ID)
	}
	if page.Next != nil {
		ids = append(ids, "then", *page.Next)
		if next := x.get("/v1/rooms?after="+url.QueryEscape(*page.Next), headers...); next.status != http.StatusOK || strings.Contains(next.body, `"items":[]`) {
			x.Errorf("next leads to %s", next.body)
		}
	}
	return strings.Join(ids, " ")
}
