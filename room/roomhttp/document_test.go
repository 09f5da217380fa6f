package roomhttp

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/weftsync/weft/internal/wire/apiv1"
	"github.com/weftsync/weft/room"
)

const doc = "/v1/rooms/r/document"

func TestGetDocument(t *testing.T) {
	x := start(t)
	x.get(doc).refused(http.StatusNotFound, "no such room")
	x.get(doc, "If-None-Match", `"7"`).refused(http.StatusNotFound, "no such room")
	x.do("PUT", "/v1/rooms/r", example)
	whole := x.get(doc).is(http.StatusOK, example)
	if whole.header.Get("ETag") != `"7"` {
		t.Error(whole.header)
	}
	part := x.get(doc+"?keys=c/D&keys=a,b&keys=").is(http.StatusOK, `{"timestamp":7,"state":{"c/D":{"_exists":false}},"timestamps":{"c/D":{"_exists":5}}}`)
	if part.header.Get("ETag") != `"7"` {
		t.Error(part.header)
	}
	x.get(doc+"?keys=").is(http.StatusOK, `{"timestamp":7,"state":{},"timestamps":{}}`)
	for _, tag := range []string{`"7"`, `W/"7"`, `"1", "7"`, `*`} {
		if a := x.get(doc, "If-None-Match", tag).is(http.StatusNotModified, ""); a.header.Get("ETag") != `"7"` {
			t.Error(a.header)
		}
	}
	x.get(doc, "If-None-Match", `"6"`).is(http.StatusOK, example)
	if a := x.do("HEAD", doc, "").is(http.StatusOK, ""); a.header.Get("ETag") != `"7"` {
		t.Error(a.header)
	}
}

// unread is a host whose documents must not be read.
type unread struct{ room.Host }

func TestUnchangedDocumentsAreNotRead(t *testing.T) {
	x := start(t)
	x.do("PUT", "/v1/rooms/r", example)
	y := serve(t, unread{x.host})
	y.get(doc, "If-None-Match", `"7"`).is(http.StatusNotModified, "")
}

func TestPatchDocument(t *testing.T) {
	x := start(t)
	const put = `{"documentPatches":[{"a/B":{"_exists":true,"x":1}},{"a/B":{"y":2}}]}`
	x.do("PATCH", doc, put).refused(http.StatusNotFound, "no such room")
	x.create("r")
	c := x.connect("r", "somebody")
	if a := x.do("PATCH", doc, put).is(http.StatusOK, `{"timestamp":1}`); a.header.Get("ETag") != `"1"` {
		t.Error(a.header)
	}
	c.receives(t, `{"type":"patch","clientId":"server","documentPatches":[{"a/B":{"_exists":true,"x":1}},{"a/B":{"y":2}}],"timestamp":1}`)
	x.do("PATCH", doc, ` { "clientId" : "ro\u0062ot" , "documentPatches" : [{"a/B":{"x":3}}] } `).is(http.StatusOK, `{"timestamp":2}`)
	c.receives(t, `"clientId":"robot"`)
	x.get(doc).is(http.StatusOK, `{"timestamp":2,"state":{"a/B":{"_exists":true,"x":3,"y":2}},"timestamps":{"a/B":{"_exists":1,"x":2,"y":1}}}`)

	x.do("PATCH", doc, `{"documentPatches":[{"a/B":{"x":4}}]}`, "If-Match", `"1"`).refused(http.StatusPreconditionFailed, "new ETag")
	x.do("PATCH", doc, `{"documentPatches":[{"a/B":{"x":4}}]}`, "If-Match", `"nonsense"`).refused(http.StatusPreconditionFailed, "")
	x.do("PATCH", doc, `{"documentPatches":[{"a/B":{"x":4}}]}`, "If-Match", `"1", "3"`).refused(http.StatusPreconditionFailed, "new ETag")
	x.do("PATCH", doc, `{"documentPatches":[{"a/B":{"x":4}}]}`, "If-Match", `"2"`).is(http.StatusOK, `{"timestamp":3}`)
	x.do("PATCH", doc, `{"documentPatches":[{"a/B":{"x":4}}]}`, "If-Match", `*`).is(http.StatusOK, `{"timestamp":4}`)
	x.do("PATCH", "/v1/rooms/s/document", put, "If-Match", `*`).refused(http.StatusNotFound, "no such room")
}

func TestBadPatches(t *testing.T) {
	x := start(t, func(c *Config) { c.Limits.MaxMessageBytes = 100 })
	x.create("r")
	for body, place := range map[string]string{
		``:                                       "not JSON",
		`{`:                                      "not JSON",
		`{"documentPatches":[]} x`:               "not JSON",
		`{"documentPatches":[{]}`:                "not JSON",
		`7`:                                      "not an object",
		`[]`:                                     "application/json-patch+json",
		`{}`:                                     "documentPatches is missing",
		`{"documentPatches":{}}`:                 "documentPatches",
		`{"documentPatches":[{},null]}`:          "documentPatches[1]",
		`{"documentPatches":[{"a/B":7}]}`:        `documentPatches[0]`,
		`{"documentPatches":[],"x":1}`:           "x is not a known field",
		`{"documentPatches":[],"clientId":7}`:    "clientId must be a string",
		`{"documentPatches":[],"clientId":null}`: "clientId must be a string",
		"{\"documentPatches\":[{\"a\":{\"_exists\":true,\"x\":\"\xff\"}}]}": "UTF-8",
	} {
		x.do("PATCH", doc, body).refused(http.StatusBadRequest, place)
	}
	x.do("PATCH", doc, `{"documentPatches":[`+strings.Repeat(" ", 100)+`]}`).refused(http.StatusRequestEntityTooLarge, "100 bytes")
	x.get("/v1/rooms/r").is(http.StatusOK, `{"id":"r","timestamp":0,"keys":0,"bytes":0,"sessions":0,"lastChange":"*","owner":"n1"}`)
}

// others treats every key as a different caller.
type others struct{}

func (others) Authenticate(r *http.Request) (Caller, error) {
	return other(r.Header.Get("Authorization")), nil
}

type other string

func (o other) ID() string            { return string(o) }
func (other) May(string, string) bool { return true }

func TestIdempotency(t *testing.T) {
	x := start(t, func(c *Config) { c.Access = others{} })
	x.create("r")
	x.create("s")
	const one, two = `{"documentPatches":[{"a":{"_exists":true,"x":1}}]}`, `{"documentPatches":[{"a":{"_exists":true,"x":2}}]}`
	key := []string{"Idempotency-Key", "k"}
	x.do("PATCH", doc, one, append(key, "If-Match", `"9"`)...).refused(http.StatusPreconditionFailed, "") // the key is not recorded
	x.do("PATCH", doc, one, key...).is(http.StatusOK, `{"timestamp":1}`)
	x.do("PATCH", doc, two).is(http.StatusOK, `{"timestamp":2}`)
	x.do("PATCH", doc, one, key...).is(http.StatusOK, `{"timestamp":1}`)
	x.do("PATCH", doc, one, append(key, "If-Match", `"0"`)...).is(http.StatusOK, `{"timestamp":1}`)
	x.do("PATCH", doc, two, key...).refused(http.StatusUnprocessableEntity, "of its own")
	x.do("PATCH", "/v1/rooms/s/document", two, key...).is(http.StatusOK, `{"timestamp":1}`)
	x.do("PATCH", doc, two, append(key, "Authorization", "another")...).is(http.StatusOK, `{"timestamp":3}`)
	x.do("PATCH", doc, two).is(http.StatusOK, `{"timestamp":4}`)
}

func TestConcurrentWritesWithSameKey(t *testing.T) {
	for kind, body := range map[string]string{
		"application/json": `{"documentPatches":[{"a":{"_exists":true}}]}`,
		jsonPatch:          `[{"op":"test","path":"/n/x","value":0},{"op":"replace","path":"/n/x","value":1}]`,
	} {
		x := start(t)
		x.do("PUT", "/v1/rooms/r", "")
		x.do("PATCH", doc, `{"documentPatches":[{"n":{"_exists":true,"x":0}}]}`)
		var all sync.WaitGroup
		for range 10 {
			all.Go(func() {
				x.do("PATCH", doc, body, "Idempotency-Key", "k", "Content-Type", kind).is(http.StatusOK, `{"timestamp":2}`)
			})
		}
		all.Wait()
	}
}

// overtaken is a host that runs a function before the first read of a document.
type overtaken struct {
	room.Host
	before func()
	ran    atomic.Bool
}

func (o *overtaken) Document(ctx context.Context, id string, keys ...string) (*room.Snapshot, error) {
	if !o.ran.Swap(true) {
		o.before()
	}
	return o.Host.Document(ctx, id, keys...)
}

func TestJSONPatchOvertakenByItsRetry(t *testing.T) {
	for _, tag := range []string{"*", `"1"`} {
		patch := func(x *fixture) {
			x.do("PATCH", doc, `[{"op":"test","path":"/n/x","value":0},{"op":"replace","path":"/n/x","value":1}]`,
				"Idempotency-Key", "k", "Content-Type", jsonPatch, "If-Match", tag).is(http.StatusOK, `{"timestamp":2}`)
		}
		x := start(t)
		x.do("PUT", "/v1/rooms/r", "")
		x.do("PATCH", doc, `{"documentPatches":[{"n":{"_exists":true,"x":0}}]}`)
		patch(serve(t, &overtaken{Host: x.host, before: func() { patch(x) }}))
	}
}

func TestJSONPatch(t *testing.T) {
	const before = `{"a/B":{"_exists":true,"x":1,"l":[1,{"m":2}],"s":"é"},"gone":{"_exists":false},"t~":{"_exists":true}}`
	for _, test := range []struct {
		steps  string
		status int
		want   string // the changed state, or part of the error
	}{
		{`[]`, 200, `{}`},
		{`[{"op":"add","path":"/a~1B/y","value":1}]`, 200, `{"a/B":{"y":1}}`},
		{`[{"op":"replace","path":"/a~1B/x","value":{"n":12345678901234567890}}]`, 200, `{"a/B":{"x":{"n":12345678901234567890}}}`},
		{`[{"op":"add","path":"/new/x","value":null}]`, 200, `{"new":{"_exists":true,"x":null}}`},
		{`[{"op":"replace","path":"/gone/x","value":"<"}]`, 200, `{"gone":{"_exists":true,"x":"<"}}`},
		{`[{"op":"add","path":"/new","value":{"x":1}}]`, 200, `{"new":{"_exists":true,"x":1}}`},
		{`[{"op":"add","path":"/t~0","value":{}}]`, 200, `{}`},
		{`[{"op":"remove","path":"/a~1B"}]`, 200, `{"a/B":{"_exists":false}}`},
		{`[{"op":"add","path":"/a~1B/l/-","value":3},{"op":"add","path":"/a~1B/l/0","value":0},{"op":"remove","path":"/a~1B/l/2/m"}]`, 200, `{"a/B":{"l":[0,1,{},3]}}`},
		{`[{"op":"replace","path":"/a~1B/l/1/m","value":3},{"op":"remove","path":"/a~1B/l/0"}]`, 200, `{"a/B":{"l":[{"m":3}]}}`},
		{`[{"op":"copy","from":"/a~1B","path":"/new"},{"op":"replace","path":"/new/l/0","value":7}]`, 200, `{"new":{"_exists":true,"x":1,"l":[7,{"m":2}],"s":"é"}}`},
		{`[{"op":"move","from":"/a~1B","path":"/new"}]`, 200, `{"a/B":{"_exists":false},"new":{"_exists":true,"x":1,"l":[1,{"m":2}],"s":"é"}}`},
		{`[{"op":"remove","path":"/a~1B"},{"op":"add","path":"/a~1B","value":{"x":2}}]`, 200, `{"a/B":{"_exists":true,"x":2}}`},
		{`[{"op":"replace","path":"/a~1B/s","value":""},{"op":"remove","path":"/a~1B"},{"op":"add","path":"/a~1B/n","value":3}]`, 200, `{"a/B":{"_exists":true,"n":3}}`},
		{`[{"op":"add","path":"/new","value":{"x":1}},{"op":"remove","path":"/new"},{"op":"add","path":"/new","value":{"y":1}}]`, 200, `{"new":{"_exists":true,"y":1}}`},
		{`[{"op":"move","from":"/a~1B","path":"/new"},{"op":"add","path":"/a~1B/x","value":1}]`, 200, `{"a/B":{"_exists":true,"x":1},"new":{"_exists":true,"x":1,"l":[1,{"m":2}],"s":"é"}}`},
		{`[{"op":"move","from":"/a~1B/l/0","path":"/a~1B/l/1"}]`, 200, `{"a/B":{"l":[{"m":2},1]}}`},
		{`[{"op":"test","path":"/a~1B/x","value":1.0},{"op":"test","path":"/a~1B/l","value":[1,{"m":2}]},{"op":"test","path":"/a~1B/s","value":"\u00e9"},{"op":"add","path":"/a~1B/x","value":2}]`, 200, `{"a/B":{"x":2}}`},
		{`[{"op":"test","path":"/a~1B","value":{"s":"é","x":1,"l":[1,{"m":2}]}}]`, 200, `{}`},
		{`[{"op":"test","path":"/gone/_exists","value":false}]`, 200, `{}`},

		{`[{"op":"add","path":"/a~1B/x","value":2},{"op":"test","path":"/a~1B/x","value":1}]`, 409, "/1: the test of /a~1B/x failed"},
		{`[{"op":"add","path":"/n/x","value":1285704473650888701},{"op":"test","path":"/n/x","value":1285704473650888702}]`, 409, "/1: the test"},
		{`[{"op":"add","path":"/SINGLETON~1S/x","value":1},{"op":"remove","path":"/SINGLETON~1S"}]`, 422, "/1: a singleton cannot be removed"},
		{`[{"op":"test","path":"/none/x","value":null}]`, 409, "/0: the test"},
		{`[{"op":"remove","path":"/none"}]`, 409, "/0: there is nothing at /none"},
		{`[{"op":"remove","path":"/gone"}]`, 409, "nothing at /gone"},
		{`[{"op":"remove","path":"/a~1B/none"}]`, 409, "nothing at /a~1B/none"},
		{`[{"op":"add","path":"/a~1B/l/3","value":1}]`, 409, "nothing at /a~1B/l/3"},
		{`[{"op":"replace","path":"/a~1B/l/-","value":1}]`, 409, "nothing at"},
		{`[{"op":"add","path":"/a~1B/l/01","value":1}]`, 409, "nothing at"},
		{`[{"op":"add","path":"/a~1B/x/y","value":1}]`, 409, "nothing at"},
		{`[{"op":"copy","from":"/none","path":"/new"}]`, 409, "nothing at /none"},
		{`[{"op":"remove","path":"/a~1B/x"}]`, 422, `remove the field \"x\"`},
		{`[{"op":"move","from":"/a~1B/x","path":"/a~1B/y"}]`, 422, `remove the field \"x\"`},
		{`[{"op":"replace","path":"/a~1B","value":{"l":[],"s":""}}]`, 422, `remove the field \"x\"`},

		{`{}`, 400, "the body has the wrong type: a JSON Patch is a list of operations"},
		{`[`, 400, "not JSON"},
		{`[{"op":"add","path":7,"value":1}]`, 400, "/0/path has the wrong type"},
		{`[{"op":"add","path":"/a/b"}]`, 400, "/0: value is missing"},
		{`[{"op":"add","value":1}]`, 400, "/0: path is missing"},
		{`[{"op":"move","path":"/a"}]`, 400, "/0: from is missing"},
		{`[{"op":"put","path":"/a"}]`, 400, "/0: op must be"},
		{`[{"op":"remove","path":"a"}]`, 400, "begin with /"},
		{`[{"op":"remove","path":""}]`, 400, "must name a component"},
		{`[{"op":"remove","path":"/a~B"}]`, 400, "~0"},
		{`[{"op":"add","path":"/a","value":1}]`, 400, "object of fields"},
		{`[{"op":"add","path":"/a~1B/_exists","value":false}]`, 400, "remove the component"},
		{`[{"op":"add","path":"/a","value":{"_exists":false}}]`, 400, "remove the component"},
	} {
		x := start(t)
		x.do("PUT", "/v1/rooms/r", `{"timestamp":5,"state":`+before+`}`)
		a := x.do("PATCH", doc, test.steps, "Content-Type", jsonPatch)
		if test.status != 200 {
			a.refused(test.status, test.want)
			x.get(doc, "If-None-Match", `"5"`).is(http.StatusNotModified, "")
			continue
		}
		if a.status != 200 {
			t.Errorf("%s: %d with %s", test.steps, a.status, a.body)
			continue
		}
		var changes struct{ DocumentPatches []json.RawMessage }
		x.get("/v1/rooms/r/changes?since=5").decode(&changes)
		got := "{}"
		if len(changes.DocumentPatches) > 0 {
			got = string(changes.DocumentPatches[0])
		}
		if !sameJSON(t, got, test.want) {
			t.Errorf("%s: %s, want %s", test.steps, got, test.want)
		}
	}
}

// A JSON Patch works while other clients edit other components and the same one.
func TestJSONPatchWithConcurrentWriters(t *testing.T) {
	x := start(t)
	x.do("PUT", "/v1/rooms/r", `{"timestamp":1,"state":{"n":{"_exists":true,"x":[]}},"timestamps":{}}`)
	c := x.connect("r", "somebody")
	done := make(chan struct{})
	var drawing, adding sync.WaitGroup
	drawing.Go(func() {
		for i := 0; ; i++ {
			select {
			case <-done:
				return
			case <-c.frames:
			default:
				c.session.Receive(fmt.Appendf(nil, `{"type":"patch","messageId":"m","documentPatches":[{"o":{"_exists":true,"x":%d}}]}`, i))
			}
		}
	})
	for range 4 {
		adding.Go(func() {
			for range 10 {
				if a := x.do("PATCH", doc, `[{"op":"add","path":"/n/x/-","value":1}]`, "Content-Type", jsonPatch); a.status != http.StatusOK {
					t.Errorf("%d with %s", a.status, a.body)
				}
			}
		})
	}
	adding.Wait()
	close(done)
	drawing.Wait()
	var s apiv1.Snapshot
	x.get(doc + "?keys=n").decode(&s)
	if list := s.State["n"]["x"].([]any); len(list) != 40 {
		t.Errorf("found %d of 40", len(list))
	}
}

func sameJSON(t *testing.T, a, b string) bool {
	t.Helper()
	x, err := decode([]byte(a))
	y, err2 := decode([]byte(b))
	if err := errors.Join(err, err2); err != nil {
		t.Fatalf("%s and %s: %v", a, b, err)
	}
	return new(patching).equal(x, y)
}
