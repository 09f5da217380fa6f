package engine

import (
	"errors"
	"fmt"
	"strings"
	"testing"

	"github.com/weftsync/weft/internal/engine/document"
	"github.com/weftsync/weft/internal/engine/policy"
	"github.com/weftsync/weft/internal/engine/request"
	"github.com/weftsync/weft/internal/engine/rules"
)

var blockTree = []rules.Tree{{Field: rules.Field{Component: "b", Name: "parent"}, Position: "at"}}

func (s *scenario) under(l rules.Logged) *scenario {
	s.limits.rules = rules.LoggedOf(rules.New(rules.Config{Logged: l}))
	return s
}

// wantViolations checks the rules that the last step has broken.
func (s *scenario) wantViolations(want ...string) {
	s.Helper()
	var got []string
	for _, v := range s.state.violations {
		got = append(got, v.Rule)
	}
	if fmt.Sprint(got) != fmt.Sprint(want) {
		s.Errorf("it broke %v, want %v", got, want)
	}
}

const frames = `{"a/b":{"_exists":true,"at":[10,10]},"b/b":{"_exists":true,"at":[100,100]}}`

func TestCycleIsBrokenAtTheEarlierLink(t *testing.T) {
	s := newScenario(t, frames).under(rules.Logged{Trees: blockTree})
	s.reconnect("ada", 1, `{"a/b":{"parent":"b","at":[5,5]}}`)
	s.reconnect("bob", 1, `{"b/b":{"parent":"\u0061","at":[1,1]}}`)
	s.wantViolations(rules.Cycle)
	s.wantSent("", `{"a/b":{"parent":null,"at":[105,105]}}]`)
	s.wantState(`{"a/b":{"parent":null,"at":[105,105]},"b/b":{"parent":"a","at":[1,1]}}`)

	s.edits("ada", `{"b/b":{"parent":"b"}}`)
	s.wantSent("ada", `[{"b/b":{"parent":null}}]`)
}

func TestCycleOfABackend(t *testing.T) {
	const cycle = `{"a/b":{"parent":"b"},"b/b":{"parent":"a"}}`
	s := newScenario(t, frames).under(rules.Logged{Trees: blockTree})
	if a := s.apply(Event{Kind: Asked, Request: &request.Request{Kind: request.AskWrite, Text: []byte("[" + cycle + "]")}}); !errors.Is(a.Err(), rules.ErrBroken) || a.Info.Timestamp != 1 {
		t.Errorf("a write: %v, at %d", a.Err(), a.Info.Timestamp)
	}
	if a := s.request(&request.Request{Kind: request.AskRestore, Text: []byte(`{"timestamp":0,"state":` + cycle + `}`)}); len(a.Violations.Items) != 1 {
		t.Errorf("a restore lists %v", a.Violations)
	}
	s.wantState(`{"a/b":{"parent":"b"},"b/b":{"parent":null}}`)
	if a := s.apply(Event{Kind: Asked, Request: &request.Request{Kind: request.AskWrite, Text: []byte(`[{"b/b":{"parent":"a"}}]`)}}); !strings.Contains(fmt.Sprint(a.Err()), `"b/b"`) {
		t.Errorf("the error does not name the link that was written: %v", a.Err())
	}

	s.under(rules.Logged{Trees: blockTree, Report: true}).write(cycle)
	s.wantViolations(rules.Cycle)
	s.wantState(cycle)
	s.under(rules.Logged{Trees: blockTree}).write(`{"c/b":{"_exists":true,"parent":"a"}}`) // it ends, and is not to blame
}

func TestLongChain(t *testing.T) {
	s := newScenario(t, `{"e0/b":{"_exists":true,"parent":"e300"}}`).under(rules.Logged{Trees: blockTree})
	s.reconnect("ada", 1, ``)
	for i := 1; i <= 300; i++ {
		if s.edits("ada", fmt.Sprintf(`{"e%d/b":{"_exists":true,"parent":"e%d"}}`, i, i-1)); i < 300 {
			s.wantViolations()
		}
	}
	s.wantViolations(rules.Cycle)
	s.wantSent("ada", `"parent":null`)
}

func TestEntitiesAreLimited(t *testing.T) {
	s := newScenario(t, frames).under(rules.Logged{MaxEntities: 3})
	s.reconnect("ada", 1, ``)
	s.edits("ada", `{"a/x":{"_exists":true},"c/b":{"_exists":true},"d/b":{"_exists":true},"d/x":{"_exists":true},"SINGLETON/s":{"_exists":true}}`)
	s.wantViolations(rules.MaxEntities)
	s.wantSent("ada", `[{"d/b":{"_exists":false},"d/x":{"_exists":false}}]`)
	s.edits("ada", `{"d/b":{"_exists":true},"b/b":{"_exists":false}}`)
	s.wantViolations()
	s.wantState(`{"a/b":{"at":[10,10]},"a/x":{},"c/b":{},"d/b":{},"SINGLETON/s":{}}`)

	var presence []string
	for _, entity := range strings.Fields("a p q r s t") {
		presence = append(presence, `"`+entity+`/p":{"_exists":true}`)
	}
	s.send("ada", `{"type":"patch","ephemeralPatches":[{%s}]}`, strings.Join(presence, ","))
	s.wantSent("", `"s/p":{"_exists":true}}]`)
}

func TestOnlyRefusedFieldsAreCorrected(t *testing.T) {
	s := newScenario(t, `{"a/b":{"_exists":true,"x":1,"y":1}}`)
	s.reconnect("ada", 1, ``)
	s.send("ada", `{"type":"patch","documentPatches":[{"a/b":{"_exists":true,"y":2}}],"weft:tell":[{"a/b":{"weft:only":0,"x":0,"z":7}}]}`)
	s.wantSent("", `{"a/b":{"_exists":true,"y":2,"x":1}}`)
	s.wantSent("ada", `[{"a/b":{"x":1,"z":7}}]`)
	s.edits("ada", `{"a/b":{"x":3}}`)
	s.wantSent("ada", `[{"a/b":{"x":3}}]`)
}

func TestRepairResendsTheDocumentToClients(t *testing.T) {
	set := rules.Current(rules.New(rules.Config{
		Logged: rules.Logged{Trees: blockTree, MaxEntities: 3}, RefuseUnknown: true,
		Schema: map[string]rules.Component{"b": {Sync: "document", Fields: map[string]rules.Def{"parent": {Type: "ref"}, "on": {Type: "boolean"}}}},
	}))
	s := newScenario(t, `{"a/b":{"_exists":true,"parent":"a","on":null,"x":1},"a/x":{"_exists":true},"b/b":{"_exists":true},"c/b":{"_exists":true},"d/b":{"_exists":true}}`)
	s.reconnect("ada", 1, ``)
	r := policy.NewRepair(s.state.doc.Snapshot(), set, true)
	s.under(set.Logged).request(request.NewRepair(r))
	s.wantState(`{"a/b":{"parent":null,"on":false},"b/b":{},"c/b":{}}`)
	s.wantSent("ada", `"c/b":{"_exists":true}`)
	s.reconnect("bob", 1, ``)
	s.wantSent("bob", `"c/b":{"_exists":true}`)
	for _, repaired := range []*document.Snapshot{r.Snapshot(), s.state.doc.Snapshot()} {
		if left := policy.NewRepair(repaired, set, true).Found; len(r.Found) != 5 || left != nil {
			t.Errorf("found %v, and then %v", r.Found, left)
		}
	}
}

func TestClientsWriteMeansTheSameToPagesUnderRules(t *testing.T) {
	const delta = `{"__buf":1,"len":2,"runs":[[1,[5]]]}`
	for name, c := range map[string]struct{ patches, heard, want string }{
		"a part of a component":      {`{"a":{"_exists":true,"x":1}}`, `[{"a":{"x":1}}]`, `{"x":1,"at":[1,2]}`},
		"a delta in a component":     {`{"a":{"_exists":true,"x":1,"at":` + delta + `}}`, `[{"a":{"x":1,"at":{`, `{"x":1,"at":[1,5]}`},
		"a delta in a new component": {`{"a":{"_exists":false}},{"a":{"_exists":true,"at":` + delta + `}}`, `{"a":{"_exists":true,"at":[0,5]}}]`, `{"at":[0,5]}`},
		"a delta on an object":       {`{"a":{"at":{"0":3,"1":4}}},{"a":{"at":` + delta + `}}`, `{"a":{"at":[3,5]}}]`, `{"x":0,"at":[3,5]}`},
	} {
		t.Run(name, func(t *testing.T) {
			s := newScenario(t, `{"a":{"_exists":true,"x":0,"at":[1,2]}}`).under(rules.Logged{Trees: blockTree})
			s.reconnect("ada", 1, ``)
			s.edits("ada", c.patches)
			s.wantSent("", c.heard)
			s.wantState(`{"a":` + c.want + `}`)
		})
	}
}

func TestRewordingDoesNotMultiplyAMessage(t *testing.T) {
	var fields strings.Builder
	for i := range 100 {
		fmt.Fprintf(&fields, `,"f%d":{"__buf":1,"len":1000,"runs":[]}`, i)
	}
	s := newScenario(t, ``).under(rules.Logged{Trees: blockTree})
	s.reconnect("ada", 0, ``)
	s.edits("ada", `{"a":{"_exists":true`+fields.String()+`}}`)
	s.wantSent("", `"runs":[]}}}],"timestamp"`)
}
