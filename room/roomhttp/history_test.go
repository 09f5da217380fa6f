package roomhttp

import (
	"bufio"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"net/url"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/weftsync/weft/internal/memory/budget"
	"github.com/weftsync/weft/internal/wire/apiv1"
	"github.com/weftsync/weft/room"
	"github.com/weftsync/weft/room/protocol"
	"github.com/weftsync/weft/store/archive"
	"github.com/weftsync/weft/store/archive/archivetest"
)

// named lets everybody do everything in the rooms that start with r, under the name in the header Who.
type named string

func (named) Authenticate(r *http.Request) (Caller, error) { return named(r.Header.Get("Who")), nil }
func (n named) ID() string                                 { return string(n) }

func (n named) May(scope, room string) bool {
	return (room == "" || room[0] == 'r') && (n != editor || scope == RoomsEdit)
}

// editor is the one name that has only the scope [RoomsEdit].
const editor = "editor"

// past is a server with an archive, and the room r. In it ada has created a/N and b/N, bob has deleted
// one and changed the other, and then eve has changed that again.
type past struct {
	*fixture
	ada, bob, eve int64  // timestamps
	first         string // the document after ada's change
	down          atomic.Bool
}

func startPast(t *testing.T, change ...func(*Config)) *past {
	t.Helper()
	p, ctx := new(past), t.Context()
	config := archive.Config{Backend: archivetest.Intercepted{Backend: new(archivetest.Memory), Around: func(_ context.Context, _, _ string, call func() error) error {
		if p.down.Load() {
			return errors.New("the bucket is gone")
		}
		return call()
	}}}
	_, err := archive.Init(ctx, config)
	a, opening := archive.Open(ctx, config)
	if err := errors.Join(err, opening); err != nil {
		t.Fatal(err)
	}
	single, err := a.Single(ctx, archive.SingleConfig{})
	if err != nil {
		t.Fatal(err)
	}
	rooms := room.NewManager(room.Config{Storage: single})
	t.Cleanup(func() {
		p.down.Store(false)
		if err := errors.Join(rooms.CloseAll(context.Background(), protocol.CloseRestart), single.Close(context.Background())); err != nil {
			t.Error(err)
		}
	})
	p.fixture = serve(t, rooms, append(change, func(c *Config) { c.Access = named("") })...)
	p.create("r")
	write := func(who, patch string) int64 {
		var c apiv1.Changed
		p.do("PATCH", "/v1/rooms/r/document", `{"documentPatches":[`+patch+`]}`, "Who", who).decode(&c)
		return c.Timestamp
	}
	p.ada = write("ada", `{"a/N":{"_exists":true,"x":1},"b/N":{"_exists":true,"x":1}}`)
	p.first = p.get("/v1/rooms/r/document").body
	p.bob = write("bob", `{"a/N":{"_exists":false},"b/N":{"x":2}}`)
	p.eve = write("eve", `{"b/N":{"x":3}}`)
	return p
}

func (p *past) getf(path string, args ...any) *answer {
	p.Helper()
	return p.get("/v1/rooms/r/" + fmt.Sprintf(path, args...))
}

func (p *past) post(path, body string, headers ...string) *answer {
	p.Helper()
	return p.do("POST", "/v1/rooms/r/"+path, strings.ReplaceAll(body, "ADA", fmt.Sprint(p.ada)), headers...)
}

func TestReadEarlierMoments(t *testing.T) {
	p := startPast(t)
	var page apiv1.History
	p.getf("history?limit=2").decode(&page)
	if len(page.Items) != 2 || *page.Items[0].Subject != "eve" || page.Latest.Timestamp != p.eve || page.Next == nil {
		t.Fatalf("%+v", page)
	}
	p.getf("history?limit=1&after=%s", *page.Next).decode(&page)
	then := url.QueryEscape(page.Items[0].EndedAt.In(time.FixedZone("", 3600)).Format(time.RFC3339Nano))
	bobs := fmt.Sprintf(`{"items":[{"kind":"edit","from":%d,"to":%[1]d,"startedAt":"*","endedAt":"*","clientId":"server","subject":"bob","onBehalfOf":null,`+
		`"created":0,"changed":1,"deleted":1,"entities":{"created":0,"changed":1,"deleted":1}}],"next":null,"oldest":"*","latest":"*"}`, p.bob)
	p.getf("history?subject=bob").is(200, bobs)
	p.getf("history?key=a/N&from=%d&to=&clientId=server", p.bob).is(200, bobs)

	stream, err := http.NewRequestWithContext(t.Context(), "GET", p.server.URL+"/v1/rooms/r/changes?since="+then, nil)
	if err != nil {
		t.Fatal(err)
	}
	stream.Header.Set("Accept", eventStream)
	response, err := p.server.Client().Do(stream)
	if err != nil {
		t.Fatal(err)
	}
	event, _ := bufio.NewReader(response.Body).ReadString(']')
	if response.Body.Close(); !strings.Contains(event, `"b/N":{"x":3}`) {
		t.Errorf("the stream begins with %s", event)
	}

	p.do("DELETE", "/v1/rooms/r", "").is(204, "")
	for _, at := range []any{p.ada, then} {
		if a := p.getf("document?at=%v", at); a.body != p.first || a.header.Get("ETag") != etag(p.ada) {
			t.Errorf("at %v: %d with %s", at, a.status, a.body)
		}
		p.getf("changes?since=%v&until=%d", at, p.bob).is(200,
			fmt.Sprintf(`{"since":%d,"timestamp":%d,"sinceTime":"*","time":"*","documentPatches":[{"a/N":{"_exists":false},"b/N":{"x":2}}]}`, p.ada, p.bob))
	}
	p.getf("document?at=%d&keys=b/N", p.bob).is(200, `{"timestamp":"*","state":{"b/N":{"_exists":true,"x":2}},"timestamps":"*","forgotten":"*"}`)
	at := fmt.Sprint("/v1/rooms/r/document?at=", p.ada)
	p.get(at, "If-None-Match", etag(p.ada)).is(304, "")
	p.get(at, "If-Match", etag(p.eve)).refused(412, "")
	p.getf("history?subject=bob").is(200, bobs)
	p.get("/v1/rooms/rare/history").refused(404, "no such room")
}

func TestVersionsAndCopies(t *testing.T) {
	p := startPast(t)
	p.getf("versions").is(200, `{"versions":[]}`)
	var v apiv1.Version
	first := p.post("versions", `{"name":"one & two","at":"ADA"}`, idempotencyKey, "k").is(201, fmt.Sprintf(`{"id":"*","name":"one & two","timestamp":%d,"time":"*","savedAt":"*"}`, p.ada))
	first.decode(&v)
	p.post("versions", `{"name":"one & two","at":"ADA"}`, idempotencyKey, "k").is(201, first.body)
	second := p.post("versions", `{"name":"now"}`)
	p.getf("versions").is(200, `{"versions":[`+second.body+`,`+first.body+`]}`)
	p.getf("document?version=one+%%26+two").is(200, p.first)

	p.post("copy", `{"to":"other","at":ADA}`).refused(403, "other rooms")
	p.post("copy", `{"to":"r2","at":ADA}`, "If-Match", etag(p.ada)).refused(412, "")
	p.post("copy", `{"to":"r2","at":ADA}`, "If-Match", etag(p.eve)).is(201, `"*"`)
	p.do("DELETE", "/v1/rooms/r", "").is(204, "")
	for range 2 {
		p.post("copy", `{"to":"r3","version":"`+v.ID+`"}`, idempotencyKey, "k").is(201, `"*"`)
	}
	p.post("copy", `{"to":"r3","version":"now"}`, idempotencyKey, "k").refused(422, "")
	p.get("/v1/rooms/r2/document").is(200, p.first)
	p.get("/v1/rooms/r3/document").is(200, p.first)

	p.do("DELETE", "/v1/rooms/r/versions/"+v.ID, "").is(204, "")
	p.do("DELETE", "/v1/rooms/r/versions/"+v.ID, "").refused(404, "no such version")
	p.getf("document?version=%s", v.ID).refused(404, "no such version")
}

func TestRestoreAMomentAndRevert(t *testing.T) {
	var log strings.Builder
	p := startPast(t, func(c *Config) { c.Logger = textLog(&log) })
	counts := func(created, changed int, more string) string {
		return fmt.Sprintf(`{"timestamp":"*","created":%d,"changed":%d,"deleted":0,"entities":{"created":%[1]d,"changed":%[2]d,"deleted":0}%[3]s}`, created, changed, more)
	}
	at := fmt.Sprintf(`,"at":{"timestamp":%d,"time":"*"}`, p.ada)
	p.post("restore", `{"at":ADA,"dryRun":true}`).is(200, counts(1, 1, at))
	p.post("restore", `{"at":ADA,"dryRun":true,"onlyDeleted":true}`).is(200, counts(1, 0, at))
	p.post("restore", `{"at":ADA,"dryRun":true,"keys":["b"]}`).is(200, counts(0, 1, at))
	p.post("restore", `{"document":`+p.first+`,"dryRun":true,"keys":["b/N"]}`).is(200, counts(0, 1, ""))
	p.post("revert", `{"from":ADA,"subject":"eve","dryRun":true}`).is(200, counts(0, 1, `,"skipped":[]`))
	p.post("restore", `{"at":ADA}`, "If-Match", etag(p.bob)).refused(412, "")
	p.post("restore", `{"at":ADA,"keys":["a/N"]}`, "If-Match", etag(p.bob)).refused(412, "")
	p.post("revert", `{"from":ADA,"subject":"bob"}`, "If-Match", etag(p.bob)).refused(412, "")

	headers := []string{"Who", "help", idempotencyKey, "k", "If-Match", etag(p.eve)}
	first := p.post("revert", `{"from":ADA,"subject":"bob"}`, headers...).is(200, counts(1, 0, `,"skipped":["b/N"]`))
	p.post("revert", `{"from":ADA,"subject":"bob"}`, headers...).is(200, first.body)
	p.post("revert", `{"from":ADA,"subject":"eve"}`, headers...).refused(422, "")
	p.do("DELETE", "/v1/rooms/r", "").is(204, "")
	first = p.post("restore", `{"at":ADA}`, headers[:4]...).is(200, counts(2, 0, at+`,"revived":true`))
	p.post("restore", `{"at":ADA}`, headers[:4]...).is(200, first.body)
	var page apiv1.History
	if p.getf("history?subject=help").decode(&page); len(page.Items) != 2 || page.Items[0].Kind != "restore" || page.Items[1].Kind != "revert" {
		t.Errorf("%+v", page.Items)
	}
	p.server.Close() // the line is written after the response
	if want := `operation=revertChanges room=r by=help status=200`; !strings.Contains(log.String(), want) {
		t.Errorf("the log lacks %s:\n%s", want, &log)
	}
}

func TestHistoryRefusals(t *testing.T) {
	p := startPast(t)
	for path, words := range map[string]string{
		"document?at=":                          "at is empty",
		"document?at=-1":                        "at must be",
		"document?at=2026-05-01T09:30:00":       "with its zone",
		"document?at=2026-05-01T09:30:00+02:00": "%2B",
		"document?at=1&at=2":                    "more than once",
		"document?at=1&version=v":               "not both",
		"document?version=":                     "version is empty",
		"changes?until=soon":                    "until must be",
		"changes?since=9&until=1":               "ends before",
		"history?from=1.5":                      "from must be",
		"history?from=9&to=1":                   "ends before",
		"history?limit=0":                       "limit must be",
		"history?after=x":                       "value of next",
		"history?author=x":                      "unknown parameter",
	} {
		p.get("/v1/rooms/r/"+path).refused(400, words)
	}
	p.get("/v1/rooms/r/changes?until=1", "Accept", eventStream).refused(400, "no end")
	for request, words := range map[string]string{
		`restore {}`:                     "is missing",
		`restore {"at":null}`:            "is missing",
		`restore {"at":""}`:              "at must be",
		`restore {"at":true}`:            "at must be",
		`restore {"at":1,"version":"v"}`: "not both",
		`restore {"at":1,"document":{"timestamp":1,"state":{}}}`: "only one",
		`restore {"at":1,"keys":[]}`:                             "keys is empty",
		`restore {"at":1,"keys":["a/N",""]}`:                     "/keys/1",
		`restore {"at":1,"keys":"a/N"}`:                          "list of strings",
		`restore {"at":1,"onlyDeleted":"yes"}`:                   "true or false",
		`restore {"at":1,"dry":true}`:                            "not a known field",
		`revert {"subject":"bob"}`:                               "from is missing",
		`revert {"from":1,"subject":""}`:                         "subject or clientId",
		`revert {"from":1,"to":"","subject":"bob"}`:              "to must be",
		`revert {"from":9,"to":1,"subject":"bob"}`:               "ends before",
		`revert {"from":1,"client":"c"}`:                         "not a known field",
		`versions {}`:                                            "name must be",
		`versions {"name":"n","at":{}}`:                          "at must be",
		`copy {"to":"r2","at":""}`:                               "at must be",
		`copy {"to":"r2","version":""}`:                          "version is empty",
	} {
		path, body, _ := strings.Cut(request, " ")
		p.post(path, body).refused(400, words)
	}

	without := &past{fixture: start(t)}
	without.create("r")
	p.do("DELETE", "/v1/rooms/r?erase=true", "").is(204, "")
	gone := `{"title":"Gone","status":410,"detail":"*","oldest":{"timestamp":"*","time":"*"}}`
	for _, path := range []string{"document?at=%d", "changes?until=%d", "history?from=%d"} {
		without.getf(path, p.ada).refused(501, "an archive as its Storage")
		p.getf(path, p.ada).is(410, gone)
	}
	for path, body := range map[string]string{
		"restore": `{"at":ADA}`, "revert": `{"from":ADA,"subject":17}`, "copy": `{"to":"r2","at":ADA}`, "versions": `{"name":"n","at":ADA}`,
	} {
		without.post(path, body).refused(501, "an archive as its Storage")
		p.post(path, body).is(410, gone)
	}
	p.down.Store(true)
	p.getf("document?at=%d", p.ada).refused(503, "the bucket is gone")
}

func TestReadWithinBudgetDropsItsResultWhileWaiting(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const size = 1 << 20
		a := &api{bodies: &bodies{budget: budget.New(2 * size)}}
		x := &exchange{caller: allowAll{}, r: httptest.NewRequestWithContext(t.Context(), "GET", "/", nil)}
		var reads, got atomic.Int32
		recall := func() func() {
			n, free, err := readWithinBudget(a, x, func() (int32, error) { return reads.Add(1), nil }, func(int32) int { return size })
			if got.Store(n); err != nil {
				t.Error(err)
			}
			return free
		}
		free := recall()
		go func() { recall()() }()
		if synctest.Wait(); got.Load() != 1 {
			t.Error("two answers have the memory for one")
		}
		free()
		if synctest.Wait(); got.Load() != 3 {
			t.Errorf("the answer is that of read %d", got.Load())
		}
	})
}

func TestWritesRefuseATimestampThatTheRoomNeverHad(t *testing.T) {
	p := startPast(t)
	for number, words := range map[string]string{"1798000000000": "milliseconds since 1970, give the time as 2026-12-23T04:26:40Z", "1798000000": "is seconds since", "915": "09:15"} {
		for _, request := range []string{
			`restore {"at":N}`, `restore {"at":N,"dryRun":true}`, `copy {"to":"r2","at":N}`, `versions {"name":"v","at":N}`,
			`revert {"subject":"bob","from":N}`,
		} {
			path, body, _ := strings.Cut(request, " ")
			p.post(path, strings.Replace(body, "N", number, 1)).refused(400, words)
		}
	}
	var copied apiv1.Room
	if p.post("copy", `{"to":"r2","at":ADA}`).decode(&copied); copied.At == nil || copied.At.Timestamp != p.ada {
		t.Errorf("the copy: %+v", copied)
	}
}

func TestWhatMatchesNothingIsNamed(t *testing.T) {
	p := startPast(t)
	for want, a := range map[string]*answer{
		`[{subject Bob [bob] subject}]`:       p.getf("history?subject=Bob"),
		`[{clientId eve [eve] subject}]`:      p.getf("history?clientId=eve"),
		`[{key a/n [a/N b/N] key}]`:           p.getf("history?key=a/n"),
		`[]`:                                  p.getf("history?key=a&subject=eve"),
		`[{subject EVE [eve] subject}]`:       p.post("revert", `{"from":ADA,"subject":"EVE"}`),
		`[{key B [b] key} {key none [] key}]`: p.post("restore", `{"at":ADA,"keys":["a","B","none"],"dryRun":true}`),
	} {
		var got struct{ Unmatched []apiv1.Unmatched }
		if err := json.Unmarshal([]byte(a.body), &got); err != nil || a.status != 200 || fmt.Sprint(got.Unmatched) != want {
			t.Errorf("%d with %s, want %s", a.status, a.body, want)
		}
	}
}
