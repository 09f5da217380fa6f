package roomhttp

import (
	"context"
	"net/http"
	"strings"
	"testing"

	"github.com/weftsync/weft/room"
)

const longAgo, farAhead = "Mon, 01 Jan 2001 00:00:00 GMT", "Fri, 01 Jan 2100 00:00:00 GMT"

func TestPreconditionsOfChanges(t *testing.T) {
	for _, change := range [][3]string{
		{"DELETE", "/v1/rooms/r", ""},
		{"PATCH", doc, `{"documentPatches":[{"a/B":{"x":2}}]}`},
		{"PATCH", doc, `[{"op":"add","path":"/a~1B/x","value":2}]`},
		{"POST", "/v1/rooms/r/restore", `{"document":{"timestamp":0,"state":{}}}`},
		{"POST", "/v1/rooms/r/copy", `{"to":"s"}`},
	} {
		for _, c := range []struct {
			headers []string
			status  int // 0 for success
			words   string
		}{
			{[]string{"If-Match", `"7"`}, 0, ""},
			{[]string{"If-Match", `*`}, 0, ""},
			{[]string{"If-Match", `"a,b", W/"6","7"`}, 0, ""},
			{[]string{"If-Match", `"6"`, "If-Match", `"7"`}, 0, ""},
			{[]string{"If-Match", `"7"`, "If-Unmodified-Since", longAgo}, 0, ""},
			{[]string{"If-None-Match", `"6", "8"`}, 0, ""},
			{[]string{"If-Unmodified-Since", farAhead}, 0, ""},
			{[]string{"If-Match", `"6"`}, 412, "new ETag"},
			{[]string{"If-Match", `"6", "8"`, "Idempotency-Key", "k"}, 412, "new ETag"},
			{[]string{"If-Match", `W/"7"`}, 412, "proxy"},
			{[]string{"If-Match", `"7-gzip"`}, 412, "proxy"},
			{[]string{"If-Match", `7`}, 412, "quotes"},
			{[]string{"If-Match", ``}, 412, "quotes"},
			{[]string{"If-Match", `"7"`, "If-None-Match", `W/"7"`}, 412, "If-None-Match"},
			{[]string{"If-None-Match", `7`}, 400, "quotes"},
			{[]string{"If-Unmodified-Since", longAgo}, 412, "has changed"},
			{[]string{"If-Unmodified-Since", "yesterday"}, 400, "a date"},
			{[]string{"If-Modified-Since", farAhead}, 400, "only for GET"},
		} {
			t.Run(change[0]+change[1]+strings.Join(c.headers, " "), func(t *testing.T) {
				x, headers := start(t), c.headers
				if strings.HasPrefix(change[2], "[") {
					headers = append([]string{"Content-Type", jsonPatch}, headers...)
				}
				x.do("PUT", "/v1/rooms/r", example)
				a := x.do(change[0], change[1], change[2], headers...)
				if changed := x.get(doc).body != example || x.get("/v1/rooms/s").status == http.StatusOK; changed != (c.status == 0) {
					t.Errorf("changed is %v after %d %s", changed, a.status, a.body)
				}
				if c.status != 0 {
					a.refused(c.status, c.words)
				}
			})
		}
	}
}

func TestPreconditionsOfReadsAndNewRooms(t *testing.T) {
	x := start(t)
	x.do("PUT", "/v1/rooms/r", example, "If-Match", "*").refused(http.StatusPreconditionFailed, "only creates")
	x.do("PUT", "/v1/rooms/r", example, "If-Unmodified-Since", farAhead).refused(http.StatusBadRequest, "only creates")
	x.do("PUT", "/v1/rooms/r", example)
	x.do("PATCH", doc, `{"documentPatches":[{"a/B":{"x":2}}]}`, "If-None-Match", "*").refused(http.StatusPreconditionFailed, "exists")
	x.do("DELETE", "/v1/rooms/r", "", "If-None-Match", "*").refused(http.StatusPreconditionFailed, "exists")
	for _, want := range []int{http.StatusCreated, http.StatusPreconditionFailed} {
		if a := x.do("POST", "/v1/rooms/r/copy", `{"to":"s"}`, "If-None-Match", "*"); a.status != want {
			t.Errorf("%d, want %d", a.status, want)
		}
	}
	x.get(doc, "If-Match", `"7"`).is(http.StatusOK, example)
	x.get(doc, "If-Match", `"6"`).refused(http.StatusPreconditionFailed, "")
	x.get(doc, "If-Unmodified-Since", longAgo).refused(http.StatusPreconditionFailed, "")
	x.get(doc, "If-Modified-Since", farAhead).is(http.StatusNotModified, "")
	x.get(doc, "If-Modified-Since", farAhead, "If-None-Match", `"6"`).is(http.StatusOK, example)
	x.get(doc, "If-Modified-Since", longAgo).is(http.StatusOK, example)
	x.get(doc, "If-Modified-Since", "0").is(http.StatusOK, example)
}

func TestOtherOperationsRefusePreconditions(t *testing.T) {
	x := start(t)
	for _, o := range (&api{config: Config{Host: x.host}}).operations() {
		if o.conditional {
			continue
		}
		path := inPath.ReplaceAllString(o.path, "r")
		if o.id == "traceRoom" {
			path += "?room=r"
		}
		x.do(o.method, path, "", "If-Match", `"7"`).refused(http.StatusPreconditionFailed, "cannot honour If-Match")
		x.do(o.method, path, "", "If-None-Match", "*").refused(http.StatusBadRequest, "cannot honour If-None-Match")
		x.do(o.method, path, "", "If-Unmodified-Since", farAhead).refused(http.StatusBadRequest, "cannot honour If-Unmodified-Since")
	}
}

// hurried is a host in which a write follows every read of a room's info.
type hurried struct{ *room.Manager }

func (h hurried) Info(ctx context.Context, id string) (room.Info, error) {
	info, err := h.Manager.Info(ctx, id)
	if err == nil {
		_, err = h.Write(ctx, id, room.Write{Patches: []byte(`[{"a":{"_exists":true}}]`)})
	}
	return info, err
}

func TestPreconditionsHoldWhenTheChangeIsMade(t *testing.T) {
	x := start(t)
	x.create("r")
	y := serve(t, hurried{x.host.(*room.Manager)})
	y.do("DELETE", "/v1/rooms/r", "", "If-Match", `"0", "9"`).refused(http.StatusPreconditionFailed, "")
	y.do("DELETE", "/v1/rooms/r", "", "If-None-Match", `"3"`).refused(http.StatusPreconditionFailed, "")
	y.do("DELETE", "/v1/rooms/r", "", "If-None-Match", `"3"`).is(http.StatusNoContent, "")
}
