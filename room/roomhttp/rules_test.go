package roomhttp

import (
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"strings"
	"testing"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/weftsync/weft/internal/engine/rules"
	"github.com/weftsync/weft/internal/observe/journal"
	"github.com/weftsync/weft/room"
	"github.com/weftsync/weft/room/protocol"
	"github.com/weftsync/weft/store"
)

func testRules(report bool) *room.Rules {
	return rules.New(rules.Config{
		Logged: rules.Logged{Report: report, MaxEntities: 3, Trees: []rules.Tree{{Field: rules.Field{Component: "N", Name: "up"}}}},
		Schema: map[string]rules.Component{
			"N":      {Sync: "document", Fields: map[string]rules.Def{"at": {Type: "tuple", Length: 2, ElementDef: &rules.Def{Type: "number", Btype: "float32"}}, "up": {Type: "ref"}}},
			"Cursor": {Sync: "ephemeral", Fields: map[string]rules.Def{"on": {Type: "boolean"}}},
		},
	})
}

func startRuled(t *testing.T, r *room.Rules, change ...func(*Config)) *fixture {
	t.Helper()
	rooms := room.NewManager(room.Config{Storage: new(store.Memory), Rules: r})
	t.Cleanup(func() {
		if err := rooms.CloseAll(context.Background(), protocol.CloseRestart); err != nil {
			t.Error(err)
		}
	})
	return serve(t, rooms, change...)
}

const (
	obeying  = `{"timestamp":1,"state":{"a/N":{"_exists":true,"at":[1,2]},"b/N":{"_exists":true,"up":"a"}}}`
	breaking = `{"timestamp":1,"state":{"a/N":{"_exists":true,"at":null}}}`
	nullAt   = `[{"key":"a/N","field":"at","rule":"type","problem":"*","example":[0,0]}]`
)

// lists checks the status of a response, and one of its members.
func (a *answer) lists(status int, member, want string) {
	a.x.Helper()
	var members map[string]json.RawMessage
	(&answer{a.x, http.StatusOK, nil, a.body}).decode(&members)
	(&answer{a.x, a.status, nil, string(members[member])}).is(status, want)
}

func TestWritesThatBreakTheRulesAreRefused(t *testing.T) {
	x := startRuled(t, testRules(false))
	x.do("PUT", "/v1/rooms/r", obeying).lists(http.StatusCreated, "repairs", "")
	before := x.get(doc).body
	for _, a := range []*answer{
		x.do("PATCH", doc, `{"documentPatches":[{"c/N":{"_exists":true},"a/N":{"at":null}}]}`),
		x.do("PATCH", doc, `[{"op":"replace","path":"/a~1N/at","value":null}]`, "Content-Type", jsonPatch),
		x.do("PUT", "/v1/rooms/s", breaking),
		x.do("PUT", "/v1/rooms/s?repair=false", breaking, "Idempotency-Key", "k"),
	} {
		a.lists(http.StatusUnprocessableEntity, "violations", nullAt)
		for _, part := range []string{`\"a/N\"`, `\"at\"`, "rule type", "[0,0]"} {
			if detail, _, _ := strings.Cut(a.body, `"violations"`); !strings.Contains(detail, part) {
				t.Errorf("%s lacks %s", detail, part)
			}
		}
	}
	x.do("PATCH", doc, `{"documentPatches":[{"a/N":{"up":"b"}}]}`).
		lists(http.StatusUnprocessableEntity, "violations", `[{"key":"*","field":"up","rule":"tree","problem":"*","example":null}]`)
	x.do("PATCH", doc, `{"documentPatches":[{"c/N":{"_exists":true},"d/N":{"_exists":true}}]}`).
		lists(http.StatusUnprocessableEntity, "violations", `[{"key":"d/N","rule":"maxEntities","problem":"*"}]`)
	x.get(doc).is(http.StatusOK, before)
	x.get("/v1/rooms/s").refused(http.StatusNotFound, "")
	x.do("PUT", "/v1/rooms/s?repair=1", breaking).refused(http.StatusBadRequest, "true or false")

	x.do("PUT", "/v1/rooms/r/presence/c", `{"ephemeralPatches":[{"c/Cursor":{"_exists":true,"on":1}}]}`).
		lists(http.StatusUnprocessableEntity, "violations", `[{"key":"c/Cursor","field":"on","rule":"type","problem":"*","example":false}]`)
	x.do("PUT", "/v1/rooms/r/presence/c", `{"ephemeralPatches":[{"c/Cursor":{"_exists":true,"on":true}}]}`).is(http.StatusNoContent, "")
}

func TestIncomingDocumentsAreRepaired(t *testing.T) {
	r := testRules(true)
	x := startRuled(t, r)
	x.do("PUT", "/v1/rooms/old?repair=true", breaking).lists(http.StatusCreated, "repairs", "")
	r.Replace(testRules(false))

	x.do("POST", "/v1/rooms/old/copy", `{"to":"copy"}`).lists(http.StatusCreated, "repairs", nullAt)
	x.do("PUT", "/v1/rooms/put?repair=true", breaking).lists(http.StatusCreated, "repairs", nullAt)
	x.do("PUT", "/v1/rooms/r", obeying)
	x.do("POST", "/v1/rooms/r/restore", `{"dryRun":true,"document":`+breaking+`}`).lists(http.StatusOK, "repairs", nullAt)
	x.get("/v1/rooms/r").lists(http.StatusOK, "timestamp", "1")
	x.do("POST", "/v1/rooms/r/restore", `{"document":`+breaking+`}`).lists(http.StatusOK, "repairs", nullAt)
	for _, id := range []string{"copy", "put", "r"} {
		x.get("/v1/rooms/"+id+"/document?keys=a/N").lists(http.StatusOK, "state", `{"a/N":{"_exists":true,"at":[0,0]}}`)
	}
	x.do("POST", "/v1/rules/preview", breaking).
		is(http.StatusOK, `{"document":{"timestamp":1,"state":{"a/N":{"_exists":true,"at":[0,0]}},"timestamps":"*"},"repairs":`+nullAt+`}`)
	x.do("POST", "/v1/rules/preview", obeying).is(http.StatusOK, `{}`)

	var many []string
	for n := range rules.MaxListed + 2 {
		many = append(many, fmt.Sprintf(`"%d/Cursor":{"_exists":true}`, n))
	}
	document := `{"timestamp":1,"state":{` + strings.Join(many, ",") + `}}`
	x.do("PUT", "/v1/rooms/many", document).lists(http.StatusUnprocessableEntity, "moreViolations", "2")
	x.do("PUT", "/v1/rooms/many?repair=true", document).lists(http.StatusCreated, "moreRepairs", "2")
}

func TestCheckAndRepair(t *testing.T) {
	x := startRuled(t, testRules(true))
	x.do("PUT", "/v1/rooms/r", breaking)
	x.get("/v1/rooms/r/check").is(http.StatusOK, `{"timestamp":1,"violations":`+nullAt+`}`)
	x.do("POST", "/v1/rooms/r/repair", "").is(http.StatusOK, `{"timestamp":"*","violations":[],"repairs":`+nullAt+`}`)
	x.do("POST", "/v1/rooms/r/repair", "").is(http.StatusOK, `{"timestamp":"*","violations":[]}`)
	x.get("/v1/rooms/none/check").refused(http.StatusNotFound, "")

	without := start(t)
	without.get("/v1/rules").is(http.StatusOK, `{"mode":"none"}`)
	without.get("/v1/rooms/r/check").refused(http.StatusNotImplemented, "give its host Rules")
	without.do("POST", "/v1/rules/preview", obeying).refused(http.StatusNotImplemented, "give its host Rules")
}

func TestTheOperatorSeesViolations(t *testing.T) {
	t.Parallel()
	metrics := prometheus.NewRegistry()
	x := startRuled(t, testRules(true), func(c *Config) { c.Registerer = metrics })
	x.create("r")
	x.do("PATCH", doc, `{"documentPatches":[{"a/N":{"_exists":true,"at":"secret","up":7}}]}`, onBehalfOf, "ada").is(http.StatusOK, `{"timestamp":1}`)

	var status ruleStatus
	if x.get("/v1/rules").decode(&status); status.Mode != "report" || status.Counts[rules.Type] != 2 || len(status.Counts) != len(rules.Names) {
		t.Errorf("%+v", status)
	}
	families, err := metrics.Gather()
	counted := map[string]float64{}
	for _, f := range families {
		for _, m := range f.GetMetric() {
			if f.GetName() == "weft_rule_violations_total" {
				counted[m.GetLabel()[0].GetValue()] = m.GetCounter().GetValue()
			}
		}
	}
	if err != nil || counted[rules.Type] != 2 || counted[rules.Cycle] != 0 || len(counted) != len(rules.Names) {
		t.Errorf("%v, %v", counted, err)
	}

	firstOf := func(stream *events) (e journal.Entry) {
		for e.Kind != journal.Rule {
			e = stream.event()
		}
		return e
	}
	if e := firstOf(x.follow("/v1/events")); e.Subject != "r" || e.Author != "ada" || e.Component != "N" || e.Count != 2 || !strings.Contains(e.Description, "wrong type") {
		t.Errorf("%+v", e)
	}
	narrow := serve(t, x.host, func(c *Config) { c.Access = bearer{} })
	if e := firstOf(narrow.follow("/v1/events", "Authorization", "Bearer admin")); e.Subject+e.Author+e.Component != "" {
		t.Errorf("a key for other rooms sees %+v", e)
	}
}
