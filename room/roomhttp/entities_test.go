package roomhttp

import (
	"context"
	"errors"
	"fmt"
	"net/http/httptest"
	"net/url"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/weftsync/weft/internal/driver"
	"github.com/weftsync/weft/internal/driver/search"
	"github.com/weftsync/weft/internal/flow"
	"github.com/weftsync/weft/room"
	"github.com/weftsync/weft/room/rulesfile"
)

const smallBoard = `{"timestamp":1,"state":{
	"b/block":{"_exists":true,"tag":"sticky-note","position":[1,2],"parentId":"f"},
	"a/block":{"_exists":true,"tag":"text"},
	"b/text":{"_exists":true,"content":"<p style=\"text-align: center;\">R&amp;D <strong>Pl</strong>an</p><p>Über</p>","fontFamily":"Figtree"},
	"a/text":{"_exists":true,"content":"A tree","defaultAlignment":"center"},
	"f/block":{"_exists":true},"f/frame":{"_exists":true,"label":"<plan>"},"f/text":{"_exists":false},
	"gone/block":{"_exists":false},"q\"/tags":{"_exists":true,"list":["urgent",{"name":1}]}},"authors":{"b":"ada"}}`

func startEditor(t *testing.T) *fixture {
	t.Helper()
	r, err := rulesfile.Parse([]byte("extends: woven-canvas"), "")
	if err != nil {
		t.Fatal(err)
	}
	x := startRuled(t, r)
	x.do("PUT", "/v1/rooms/r", smallBoard).lists(201, "timestamp", "1")
	return x
}

// finds checks the ids that a search gives, page by page.
func (x *fixture) finds(query, want string) {
	x.Helper()
	var ids []string
	for after := new(""); after != nil; {
		var page entityList
		x.get("/v1/rooms/r/entities?" + query + "&after=" + url.QueryEscape(*after)).decode(&page)
		for _, e := range page.Items {
			ids = append(ids, e.ID)
		}
		after = page.Next
	}
	if got := strings.Join(ids, " "); got != want {
		x.Errorf("%s finds %q, want %q", query, got, want)
	}
}

func TestEntitiesAreFound(t *testing.T) {
	x := startEditor(t)
	for query, want := range map[string]string{
		"": `a b f q"`, "limit=1": `a b f q"`, "id=q%22&id=a&id=gone": `a q"`,
		"component=text": "a b", "component=block,frame": "f", "component=text&component=frame": "",
		"text=PLAN&limit=1": "b f", "text=r%26d+plan+%C3%BCber": "b", "text=plan&component=text": "b", "text=plan&in=frame": "f",
		"text=center": "", "text=strong": "", "text=note": "", "text=tree": "a", "text=urgent": `q"`, "text=name": "",
		"text=sticky-note&in=block.tag": "b", "text=f&in=block.parentId": "b", "text=sticky&in=block.tag": "", "text=u%CC%88ber&component=text,": "b",
	} {
		x.finds(query, want)
	}
	x.get("/v1/rooms/r/entities?text=plan&fields=block.position,frame").is(200, `{"timestamp":1,"next":null,"items":[
		{"id":"b","author":"ada","components":{"block":{"position":[1,2]}}},{"id":"f","components":{"frame":{"label":"<plan>"}}}]}`)
	x.get("/v1/rooms/r/entities/f").is(200, `{"id":"f","components":{"block":{},"frame":{"label":"<plan>"}}}`)
	x.get("/v1/rooms/r/entities/gone").refused(404, "no such entity")
	x.get("/v1/rooms/none/entities").refused(404, "no such room")
	for query, words := range map[string]string{"id=": "id is empty", "text=%ff": "UTF-8", "in=text": "missing", "limit=0": "limit", "text=a&text=b": "more than once"} {
		x.get("/v1/rooms/r/entities?"+query).refused(400, words)
	}

	foreign := serve(t, stub{x.host}) // it shows no rules
	foreign.finds("text=r%26d+plan", "b")
	foreign.finds("text=%3Cplan", "f")
	foreign.finds("text=tree", "a b")
}

func TestSearchWarnsOfNamesThatTheSchemaLacks(t *testing.T) {
	x := startEditor(t)
	for query, want := range map[string]string{
		"component=block,&text=a&in=text.content,frame&fields=block._version": "",
		"component=Block":           `component: the schema has no component "Block", did you mean block?`,
		"fields=position,position":  `fields: "position" is a field, so put its component in front, as in block.position`,
		"fields=block.position.0":   `fields: the schema has no field "block.position.0", did you mean block.position?`,
		"id=x,y":                    "id: an id is the part of a key before the slash; for several ids, repeat the parameter",
		"component=block.tag":       `component: the schema has no component "block.tag"`,
		"text=a&in=text.contnet":    `in: the schema has no field "text.contnet", did you mean text.content?`,
		"fields=block.qqq,blok.tag": `fields: the schema has no field "block.qqq"|fields: the schema has no component "blok", did you mean block?`,
	} {
		var page struct{ Warnings []string }
		x.get("/v1/rooms/r/entities?" + query).decode(&page)
		if got := strings.Join(page.Warnings, "|"); got != want {
			t.Errorf("%s warns %q, want %q", query, got, want)
		}
	}
	x.get("/v1/rooms/r/entities?component=tags").is(200, `{"timestamp":1,"next":null,"warnings":"*",
		"items":[{"id":"q\"","components":{"tags":{"list":["urgent",{"name":1}]}}}]}`)
	var page struct{ Warnings []string }
	if x.get("/v1/rooms/r/entities?fields=a,b,c,d,e,f,g,h,i,j,k,l").decode(&page); len(page.Warnings) != 10 {
		t.Errorf("there are %d warnings, want 10", len(page.Warnings))
	}
	serve(t, stub{x.host}).get("/v1/rooms/r/entities?component=Block").is(200, `{"timestamp":1,"items":[],"next":null}`)
}

func TestEntitiesOfAnEarlierMoment(t *testing.T) {
	x := startPast(t)
	x.create("r2")
	var first struct{ Timestamp int64 }
	x.do("PATCH", "/v1/rooms/r2/document", `{"documentPatches":[{"a/N":{"_exists":true,"x":1}}]}`).decode(&first)
	second := first.Timestamp + 1
	x.do("DELETE", "/v1/rooms/r2/entities/a", "").is(200, fmt.Sprintf(`{"timestamp":%d}`, second))
	x.get(fmt.Sprint("/v1/rooms/r2/entities/a?at=", first.Timestamp)).is(200, `{"id":"a","components":{"N":{"x":1}}}`)
	x.get(fmt.Sprint("/v1/rooms/r2/entities?at=", second)).is(200, fmt.Sprintf(`{"timestamp":%d,"items":[],"next":null}`, second))
}

func TestEntityIsDeletedWhole(t *testing.T) {
	x := startEditor(t)
	page := x.connect("r", "page")
	const b = "/v1/rooms/r/entities/b?clientId=robot"
	x.do("DELETE", b, "", "If-Match", `"7"`).refused(412, "")
	first := x.do("DELETE", b, "", "If-Match", `"1"`, idempotencyKey, "k").is(200, `{"timestamp":"*"}`)
	page.receives(t, `"robot","documentPatches":[{"b/block":{"_exists":false},"b/text":{"_exists":false}}]`)
	x.do("DELETE", b, "", "If-Match", `"1"`, idempotencyKey, "k").is(200, first.body)
	x.do("DELETE", b, "", idempotencyKey, "other").refused(404, "no such entity")
	x.do("DELETE", "/v1/rooms/r/entities/a", "", idempotencyKey, "k").refused(422, "")
	x.do("DELETE", "/v1/rooms/r/entities/a%2Fblock", "").refused(404, "before the slash")
	x.do("DELETE", "/v1/rooms/r/entities/SINGLETON", "").refused(422, "singletons")
	x.do("DELETE", "/v1/rooms/none/entities/a", "").refused(404, "no such room")
	x.finds("", `a f q"`)
}

func TestIgnoredKeysAreNamed(t *testing.T) {
	for patches, want := range map[string]string{
		`{"a/block":{"tag":"x"},"new/block":{"tag":"x"},"gone/block":{"tag":"x"}}`:                               "new/block missing, gone/block missing",
		`{"new":{"block":{"_exists":true}},"a":{"_exists":false}}`:                                               "new notComponent, a notComponent",
		`{"a/frame":{"_exists":false},"a/text":{"_exists":false},"a/block":{}}`:                                  "a/frame missing, a/block empty",
		`{"SINGLETON/s":{"_exists":false},"SINGLETON/t":{"x":1},"n/N":{"x":1}}`:                                  "SINGLETON/s singleton, n/N missing",
		`{"n/N":{"_exists":true}},{"n/N":{"x":1}},{"n/N":{"_exists":false}}`:                                     "",
		`{"n/N":{"x":1}},{"n/N":{"_exists":true}}`:                                                               "n/N missing",
		strings.Repeat(`{"a/block":{"tag":"x"}},`, 10) + `{"a/block":{"_exists":false}},{"a/block":{"tag":"y"}}`: "a/block missing",
	} {
		x := startEditor(t)
		for range 2 { // a retry gets the same answer, although the room has changed
			var answer changed
			x.do("PATCH", "/v1/rooms/r/document", `{"documentPatches":[`+patches+`]}`, idempotencyKey, "k").decode(&answer)
			var got []string
			for _, entry := range answer.Ignored {
				got = append(got, fmt.Sprint(entry.Key, " ", entry.Reason))
			}
			if strings.Join(got, ", ") != want {
				t.Errorf("%s ignores %q, want %q", patches, got, want)
			}
		}
	}
}

func TestSchemaInForceIsServed(t *testing.T) {
	start(t).get("/v1/schema").is(200, `{"components":{}}`)
	var schema documentSchema
	startEditor(t).get("/v1/schema").decode(&schema)
	block, content := schema.Components["block"].Fields, schema.Components["text"].Fields["content"]
	if got := fmt.Sprint(block["rank"].Format, block["size"].ElementDef.Range, content.Format, content.MaxLength); got != "rank[-1e+09 1e+09]html10000" {
		t.Errorf("the schema has %s", got)
	}
}

func TestEntityWithTheEmptyIDIsFound(t *testing.T) {
	x := start(t)
	x.do("PUT", "/v1/rooms/r", `{"timestamp":1,"state":{"a/Note":{"_exists":true},"!/Note":{"_exists":true},"/Note":{"_exists":true}}}`).lists(201, "timestamp", "1")
	x.finds("limit=1", " ! a")
	x.finds("component=Note", " ! a")
}

func TestSearchWaitsForACPUSlotUntilItsRequestEnds(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		a := &api{env: &driver.Env{CPU: flow.NewCPU(1)}}
		if err := a.env.CPU.Acquire(t.Context(), flow.Work("other", 0)); err != nil {
			t.Fatal(err)
		}
		ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
		defer cancel()
		x := &exchange{r: httptest.NewRequestWithContext(ctx, "GET", "/", nil)}
		if _, err := a.search(x, &search.Query{Limit: 1}, new(room.Snapshot)); !errors.Is(err, context.DeadlineExceeded) {
			t.Errorf("got %v", err)
		}
	})
}
