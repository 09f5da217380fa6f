package engine

import (
	"encoding/json"
	"reflect"
	"strings"
	"testing"

	"github.com/weftsync/weft/internal/engine/document"
	"github.com/weftsync/weft/internal/engine/enginetest"
	"github.com/weftsync/weft/internal/engine/meta"
	"github.com/weftsync/weft/internal/engine/request"
	"github.com/weftsync/weft/internal/engine/rules"
)

func fieldRef(component, name string) rules.FieldRef {
	return rules.FieldRef{Field: rules.Field{Component: component, Name: name}}
}

func schoolRules() rules.Logged {
	return rules.Logged{Trees: blockTree, Access: rules.Access{
		Roles: map[string]*rules.Role{
			"teacher":   {Create: true, Change: rules.All, Delete: rules.All, Unlock: true},
			"student":   {Create: true, Change: rules.Own, Delete: rules.Own},
			"editor":    {Create: true, Change: rules.All, Delete: rules.Own},
			"commenter": {Create: true, Change: rules.Own, Delete: rules.Own, Components: []string{"comment"}},
		},
		Locks:   []rules.Lock{{FieldRef: fieldRef("layer", "locked"), Covers: new(fieldRef("b", "layer"))}},
		Follows: []rules.FieldRef{fieldRef("arrow", "to"), fieldRef("arrow", "from")},
	}}
}

// reconnectAs is like reconnect for a subject with a role.
func (s *scenario) reconnectAs(name, role string, last int64, offline string) {
	s.Helper()
	s.apply(Event{Kind: Leave, Session: name})
	s.apply(Event{Kind: Join, Session: name, Client: name, Grant: Grant{Permission: ReadWrite, Subject: name, Role: role}})
	s.send(name, `{"type":"reconnect","protocolVersion":2,"lastTimestamp":%d,"documentPatches":[%s]}`, last, offline)
}

// classroom has the teacher ada's shape t, and the student bob's shape s.
func classroom(t *testing.T) *scenario {
	s := newScenario(t, ``).under(schoolRules())
	s.reconnectAs("ada", "teacher", 0, `{"t/b":{"_exists":true,"x":0}}`)
	s.reconnectAs("bob", "student", 0, `{"s/b":{"_exists":true,"x":0}}`)
	return s
}

func authorsOf(t *testing.T, s *document.Snapshot) map[string]string {
	var doc struct{ Authors map[string]string }
	if err := json.Unmarshal([]byte(enginetest.JSON(t, s)), &doc); err != nil {
		t.Fatal(err)
	}
	return doc.Authors
}

func (s *scenario) wantAuthors(want map[string]string) {
	s.Helper()
	if got := authorsOf(s.T, s.state.doc.Snapshot()); !reflect.DeepEqual(got, want) {
		s.Errorf("the authors are %v, want %v", got, want)
	}
}

func TestRolesLeaveOutWhatTheyForbid(t *testing.T) {
	const same = `{"t/b":{"x":0},"s/b":{"x":0}}`
	for _, c := range []struct{ role, patch, has, hears, breaks string }{
		{"student", `{"t/b":{"x":1},"s/b":{"x":1}}`, `{"t/b":{"x":0},"s/b":{"x":1}}`, `[{"t/b":{"x":0}}]`, "role"},
		{"student", `{"t/b":{"_exists":false},"s/b":{"_exists":false}}`, `{"t/b":{"x":0}}`, `"t/b":{"_exists":true,"x":0}`, "role"},
		{"student", `{"t/c":{"_exists":true}}`, same, `"t/c":{"_exists":false}`, "role"},
		{"student", `{"t/b":{"_exists":true}}`, same, `"t/b":{"_exists":true,"x":0}`, ""},
		{"student", `{"t/b":{"x":0,"_version":null}}`, same, `"ack"`, ""},
		{"student", `{"SINGLETON/s":{"_exists":true}}`, same, `"ack"`, "role"},
		{"student", `{"n/b":{"_exists":true}},{"n/b":{"x":2}}`, `{"t/b":{"x":0},"s/b":{"x":0},"n/b":{"x":2}}`, `"ack"`, ""},
		{"editor", `{"t/b":{"_exists":false}},{"t/b":{"x":2}}`, `{"t/b":{"x":2},"s/b":{"x":0}}`, `"t/b":{"_exists":true,"x":2}`, "role"},
		{"commenter", `{"n/comment":{"_exists":true},"n/b":{"_exists":true}}`, same, `"n/comment":{"_exists":false}`, "role"},
		{"commenter", `{"n/comment":{"_exists":true},"s/b":{"x":1}}`, `{"t/b":{"x":0},"s/b":{"x":0},"n/comment":{}}`, `"s/b":{"x":0}`, "role"},
		{"guest", `{"s/b":{"x":1}}`, same, `"s/b":{"_exists":true,"x":0}`, "role"},
		{"", `{"n/b":{"_exists":true}}`, same, `"n/b":{"_exists":false}`, "role"},
	} {
		t.Run(c.role+c.patch, func(t *testing.T) {
			s := classroom(t)
			s.apply(Event{Kind: Regrant, Session: "bob", Grant: Grant{Permission: ReadWrite, Role: c.role}})
			s.apply(Event{Kind: Regrant, Session: "bob", Grant: Grant{Permission: ReadWrite, Role: SameRole}})
			s.edits("bob", c.patch)
			s.wantState(c.has)
			if s.wantSent("bob", c.hears); c.breaks == "" {
				s.wantViolations()
			} else {
				s.wantViolations(c.breaks)
			}
		})
	}
}

func TestReportModeOnlyCountsRefusals(t *testing.T) {
	s, report := classroom(t), schoolRules()
	report.Report = true
	s.under(report).reconnectAs("eve", "", 0, `{"t/b":{"x":1},"s/b":{"_exists":false}}`)
	s.wantViolations("role", "role")
	s.wantState(`{"t/b":{"x":1}}`)
}

func TestPresenceCannotChangeTheDocument(t *testing.T) {
	s := classroom(t)
	s.send("bob", `{"type":"patch","ephemeralPatches":[{"t/b":{"_exists":false},"s/held":{"_exists":true}}]}`)
	s.wantViolations(rules.Place)
	s.wantSent("", `[{"s/held":{"_exists":true}}]`)
}

func TestNoticesNameTheRole(t *testing.T) {
	s := classroom(t).state
	s.Notify(meta.NoticeMark{})
	for _, e := range []Event{{Kind: Join, Session: "cy", Client: "cy", Grant: Grant{Permission: ReadWrite, Role: "editor"}}, {Kind: Leave, Session: "cy"}} {
		s.Apply(e)
		if got := s.Notices(); len(got) != 1 || got[0].Session.Role != "editor" {
			t.Errorf("the notices are %+v", got)
		}
	}
}

func TestLocks(t *testing.T) {
	s := classroom(t)
	s.edits("bob", `{"l/layer":{"_exists":true,"locked":true},"s/b":{"layer":"l"},"free/b":{"_exists":true}}`)
	const locked = `{"t/b":{"x":0},"s/b":{"x":0,"layer":"l"},"l/layer":{"locked":true},"free/b":{}}`
	for _, entries := range []string{
		`{"s/b":{"x":1}}`, `{"s/b":{"layer":null}}`, `{"s/b":{"_exists":false}}`, `{"s/c":{"_exists":true}}`,
		`{"n/b":{"_exists":true,"layer":"l"}}`, `{"free/b":{"layer":"\u006c"}}`,
		`{"l/layer":{"locked":false}}`, `{"l/layer":{"_exists":true,"name":"x"}}`, `{"l/layer":{"_exists":false}}`,
		`{"l/layer":{"hidden":true}}`, `{"l/c":{"_exists":true}}`,
	} {
		s.edits("bob", entries)
		s.wantViolations("lock")
		s.wantState(locked)
	}
	s.limits = InEdition(s.limits, 3) // release 0.4 left the layer's other fields open
	s.edits("bob", `{"l/layer":{"locked":false,"name":"mine"}},{"s/b":{"x":1}}`)
	s.wantSent("", `[{"l/layer":{"name":"mine"}}]`)
	s.limits = InEdition(s.limits, 4)
	s.edits("ada", `{"s/b":{"x":2},"l/layer":{"locked":false}}`)
	s.edits("bob", `{"s/b":{"x":3}}`)
	s.wantViolations()
}

func TestArrowsFollowTheirShape(t *testing.T) {
	s := classroom(t)
	s.edits("ada", `{"a/arrow":{"_exists":true,"to":"s"},"a/b":{"_exists":true},"z/arrow":{"_exists":true,"to":null}}`)
	s.edits("bob", `{"s/b":{"x":1},"a/b":{"x":1}}`)
	s.wantViolations()
	s.edits("bob", `{"z/arrow":{"to":"s"},"a/b":{"_exists":false}}`)
	s.wantViolations("role", "role")
	before := s.state.doc.Timestamp()
	s.edits("bob", `{"s/b":{"_exists":false}}`)
	s.wantSent("", `[{"a/arrow":{"to":"weft:deleted:s"}}]`)
	s.reconnectAs("cy", "student", before, `{"a/arrow":{"_exists":false}}`)
	s.wantSent("cy", `{"a/arrow":{"_exists":true,"to":"s"}},{"a/arrow":{"to":"weft:deleted:s"}}]`)
	s.wantSent("cy", `[{"a/arrow":{"to":"weft:deleted:s"}}]`)
	s.edits("bob", `{"s/c":{"_exists":true}}`)
	s.wantSent("", `[{"a/arrow":{"to":"s"}}]`)
	s.wantState(`{"t/b":{"x":0},"s/c":{},"a/b":{"x":1},"a/arrow":{"to":"s"},"z/arrow":{"to":null}}`)

	s.edits("ada", `{"t/b":{"_exists":false}}`)
	s.edits("bob", `{"t/b":{"_exists":true},"n/arrow":{"_exists":true,"to":"t"}}`)
	s.wantSent("", `[{"n/arrow":{"_exists":true,"to":null}}]`)
	s.wantSent("bob", `"n/arrow":{"to":null}`)
}

func TestArrowOfALockedShapeCannotBeMovedByFollowing(t *testing.T) {
	s := classroom(t)
	s.edits("ada", `{"a/arrow":{"_exists":true,"to":"s"},"a/b":{"_exists":true,"x":0}}`)
	s.edits("ada", `{"l/layer":{"_exists":true,"locked":true},"s/b":{"layer":"l"}}`)
	s.edits("bob", `{"a/b":{"x":1}}`)
	s.wantViolations("role")
	s.edits("ada", `{"l/layer":{"locked":false}}`)
	s.edits("bob", `{"a/b":{"x":2}}`)
	s.wantViolations()
}

func TestFollowingGivesNoRightToBindings(t *testing.T) {
	s := classroom(t)
	s.edits("ada", `{"a/arrow":{"_exists":true,"to":"s","anchor":[1,1]}}`)
	s.edits("bob", `{"a/arrow":{"_exists":true,"to":"s","from":null,"anchor":[1,1.0],"x":1}}`)
	s.wantViolations()
	for _, fields := range []string{`"to":null,"x":2`, `"to":"t"`, `"from":"s"`, `"from":1`, `"label":"x"`, `"_version":"v2","label":"x","x":3`, `"_exists":true,"anchor":[1,1],"x":3`} {
		s.edits("bob", `{"a/arrow":{`+fields+`}}`)
		s.wantViolations("role")
		s.wantSent("bob", `"a/arrow"`)
		s.wantState(`{"t/b":{"x":0},"s/b":{"x":0},"a/arrow":{"to":"s","from":null,"anchor":[1,1],"x":2}}`)
	}
	s.limits = InEdition(s.limits, 3)
	s.edits("bob", `{"a/arrow":{"to":null}}`)
	s.wantViolations()
}

func TestRefusalStartsNoLoop(t *testing.T) {
	for _, role := range []string{"student", "guest"} {
		s := classroom(t)
		s.edits("ada", `{"a/arrow":{"_exists":true,"to":"t","trim":0,"at":[0,0]}}`)
		s.reconnectAs("bob", role, 0, ``)
		for n := 1; n <= loopAfter; n++ { // a person's edits always snap back
			s.edits("bob", `{"a/arrow":{"at":[1,1]},"t/b":{"x":1}}`)
			s.wantSent("bob", `"at":[0,0]`)
			s.wantSent("bob", `"x":0`)
			if s.edits("bob", `{"a/arrow":{"trim":1}}`); n < loopAfter {
				s.wantSent("bob", `"trim":0`)
			}
		}
		s.wantNotSent("trim")
		s.now += loopWithin
		s.edits("bob", `{"a/arrow":{"trim":1}}`)
		s.wantSent("bob", `"trim":0`)
	}
}

func TestCycleIsBrokenWhereTheRoleAllows(t *testing.T) {
	s := classroom(t)
	s.edits("ada", `{"t/b":{"parent":"s"}}`)
	s.edits("bob", `{"s/b":{"parent":"t"}}`)
	s.wantState(`{"t/b":{"x":0,"parent":"s"},"s/b":{"x":0,"parent":null}}`)
}

func TestClearedLinkPrecedesTheEchoThatClosesItsCycle(t *testing.T) {
	const move, forbidden = `{"t/b":{"parent":"s"}}`, `{"u/b":{"_exists":false}}`
	for _, patches := range []string{move, forbidden + "," + move} {
		s := classroom(t)
		s.edits("ada", `{"u/b":{"_exists":true},"s/b":{"parent":"t"}}`)
		s.reconnectAs("eve", "editor", 0, ``)
		s.write(`{"t/b":{"parent":"u"}}`)
		s.edits("eve", patches)
		_, afterAck, _ := strings.Cut(strings.Join(s.sent, "\n"), `"eve-1"`)
		if before, _, echoed := strings.Cut(afterAck, move); !echoed || !strings.Contains(before, `"s/b":{"parent":null`) {
			t.Errorf("%s was answered with %s", patches, afterAck)
		}
	}
}

func TestRoleAppliesToTheRestOfAnOutrankedAnswer(t *testing.T) {
	for name, want := range map[string]string{"bob": `{"t/b":{"x":0},"s/comment":{"x":1}}`, "eve": `{"t/b":{"x":0}}`} {
		s := classroom(t)
		s.edits("bob", `{"s/b":{"_exists":false}}`)
		s.reconnectAs("sue", "teacher", s.state.doc.Timestamp()+50, ``)
		s.answers("sue", `{"s/b":{"_exists":false}}`)
		s.reconnectAs(name, "commenter", s.state.doc.Timestamp()+1, ``)
		s.answers(name, `{"s/comment":{"_exists":true,"x":1},"s/b":{"_exists":true,"x":2}}`)
		s.wantState(want)
	}
}

func TestOfflineEditOnlyMovesALostArrow(t *testing.T) {
	s := classroom(t)
	saw := s.state.doc.Timestamp() + 1
	s.crash()
	s.reconnectAs("bob", "student", saw, `{"a/arrow":{"from":null,"label":"","x":2}}`)
	s.answers("bob", `{"a/arrow":{"_exists":true,"to":"s","from":null,"label":"","x":2}}`)
	s.reconnectAs("ada", "teacher", saw, ``)
	s.answers("ada", `{"a/arrow":{"_exists":true,"to":"s","from":"t","label":"why","x":1}}`)
	s.wantState(`{"t/b":{"x":0},"s/b":{"x":0},"a/arrow":{"to":"s","from":"t","label":"why","x":2}}`)
}

func TestReminderSendsOnlyDeletionsBackWhole(t *testing.T) {
	s := classroom(t)
	s.edits("ada", `{"u/b":{"_exists":true,"x":0}}`)
	s.reconnectAs("bob", "student", 1, `{"t/b":{"x":1},"u/b":{"_exists":false},"u/c":{"_exists":true}}`)
	s.request(&request.Request{Kind: request.AskRemind, Client: "bob"})
	s.wantSent("bob", `[{"t/b":{"x":0},"u/b":{"_exists":true,"x":0},"u/c":{"_exists":false}}]`)
}

func TestOlderVersionIsCorrectedWhole(t *testing.T) {
	s := classroom(t)
	s.limits.rules = rules.LoggedOf(rules.New(rules.Config{Logged: schoolRules(), Schema: map[string]rules.Component{"b": {Versions: []string{"mm"}}}}))
	s.edits("bob", `{"t/b":{"x":1}}`)
	s.wantSent("bob", `[{"t/b":{"_exists":true,"x":0}}]`)
}

func TestCorrectionThatAnAnswerHidesIsSentAgain(t *testing.T) {
	const delta = `{"t/b":{"x":{"__buf":1,"len":1,"runs":[[0,[3]]]}}}`
	s := classroom(t)
	s.crash()
	s.reconnectAs("bob", "student", 5, delta)
	s.answers("bob", delta)
	s.wantSent("bob", `[{"t/b":{"x":0}}]`)
}

// switchToCopy continues in a copy of the room.
func (s *scenario) switchToCopy() {
	r, _ := request.NewCreate(s.state.doc.Snapshot())
	r.User, s.state = "copier", NewState(nil, Limits{})
	s.request(r)
}

func TestAuthorsOutlastAllButAnErasure(t *testing.T) {
	s := newScenario(t, `{"old/b":{"_exists":true}}`)
	start := s.state.doc.Snapshot()
	s.state.KeepChanges()
	var changes []document.Change
	want := map[string]string{"t": "ada", "n": "cy"}
	for _, step := range []func(){
		func() { s.reconnectAs("ada", "", 0, `{"t/b":{"_exists":true},"old/c":{"_exists":true}}`) },
		func() {
			s.request(&request.Request{Kind: request.AskWrite, Subject: "key", User: "cy", Text: []byte(`[{"n/b":{"_exists":true}}]`)})
		},
		func() { s.reconnectAs("bob", "", 0, `{"t/b":{"_exists":false}}`) },
		func() { s.edits("bob", `{"t/c":{"_exists":true}}`) },
		func() {
			from, _ := document.ParseSnapshot([]byte(`{"timestamp":1,"state":{"n/b":{},"old/b":{},"r/b":{}},"authors":{"n":"eve","r":"dan","old":"dan"}}`))
			r, _ := request.NewRestore(request.Restore{Document: from})
			want["r"], want["old"], r.Past = "dan", "dan", &request.Past{}
			s.request(r)
		},
	} {
		step()
		changes = append(changes, s.state.Changes()...)
	}
	s.wantAuthors(want)
	now := s.state.doc.Snapshot()
	if replayed, err := start.Replay(changes); err != nil || enginetest.JSON(t, replayed) != enginetest.JSON(t, now) {
		t.Errorf("a replay gives %s, %v; want %s", enginetest.JSON(t, replayed), err, enginetest.JSON(t, now))
	}
	var pages document.SlabParser
	for _, page := range now.Slabs(-1) {
		if err := pages.Parse(page.AppendJSON(nil)); err != nil {
			t.Fatal(err)
		}
	}
	if loaded, _ := pages.Snapshot(now.Timestamp()); !reflect.DeepEqual(authorsOf(t, loaded), want) {
		t.Errorf("its pages have %v", authorsOf(t, loaded))
	}
	s.switchToCopy()
	s.wantAuthors(want)

	s.state = NewState(nil, Limits{}) // the store is lost, and a page is faster than the archive
	s.reconnectAs("eve", "", now.Timestamp(), ``)
	s.answers("eve", `{"n/b":{"_exists":true}}`)
	s.wantAuthors(nil)
	lost, _ := request.NewRecover(now)
	s.request(lost)
	s.wantAuthors(want)

	s.request(&request.Request{Kind: request.AskErase})
	s.wantAuthors(nil)
}

func TestHandWrittenRoomIsAuthoredByItsCreator(t *testing.T) {
	s := &scenario{T: t, state: NewState(nil, Limits{}), limits: Limits{}.WithDefaults()}
	s.request(&request.Request{Kind: request.AskCreate, User: "ada", Text: []byte(`{"timestamp":0,"state":{"a/b":{},"SINGLETON/s":{}},"authors":["as","before"]}`)})
	s.wantAuthors(map[string]string{"a": "ada"})
}

const loopAfter, loopWithin = 4, 5 * meta.Second / 2 // as in package clientview
