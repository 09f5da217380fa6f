package engine

import (
	"slices"
	"strings"
	"testing"

	"github.com/weftsync/weft/internal/engine/patch"
	"github.com/weftsync/weft/internal/engine/rules"
)

func markOf(entity, subject string) string {
	return `"` + entity + patch.MarkSuffix(subject) + `:{"_exists":false}`
}

// Bob claims to have seen more than the teacher, and says that nothing has changed.
func TestAnswerConfirmsOnlyWhatItsRoleMayWrite(t *testing.T) {
	const board = `"a/arrow":{"_exists":true,"to":"s","x":0,"label":""},"gone/b":{"_exists":false},"SINGLETON/s":{"_exists":true,"x":0},` +
		`"l/layer":{"_exists":true,"locked":true},"locked/b":{"_exists":true,"layer":"l","x":0},"t/b":{"_exists":true,"x":0},"s/b":{"x":0}`
	many := `"s/many":{"_exists":true,` + times(300, each(`"#":0`)) + `}`
	for _, c := range []struct {
		role, lost string
		returns    bool
	}{
		{"student", `"t/b":{"x":1}`, true},
		{"student", `"t/b":{"y":1}`, true},
		{"student", `"t/b":{"_exists":false}`, true},
		{"student", `"gone/b":{"_exists":true}`, true},
		{"student", `"SINGLETON/s":{"x":1}`, true},
		{"student", `"locked/b":{"x":1}`, true},
		{"student", `"a/arrow":{"label":"why"}`, true},
		{"student", `"a/arrow":{"x":1}`, false},
		{"student", `"s/b":{"x":1}`, false},
		{"commenter", `"s/b":{"x":1}`, true},
		{"editor", `"t/b":{"x":1}`, false},
		{"editor", `"gone/b":{"_exists":true}`, true},
		{"teacher", `"gone/b":{"_exists":true}`, false},
	} {
		s := classroom(t)
		s.handsOver = true
		s.edits("bob", `{"locked/b":{"_exists":true},`+many+`}`)
		s.edits("ada", `{`+board+`}`)
		s.crash()
		s.reconnectAs("bob", c.role, 99, ``)
		s.answers("bob", `{`+board+`,`+many+`}`)
		s.reconnectAs("ada", "teacher", 50, ``)
		before := s.state.doc.Timestamp()
		s.answers("ada", `{`+c.lost+`}`)
		if returns := s.state.doc.Timestamp() != before; returns != c.returns {
			t.Errorf("after the answer of a %s, %s comes back: %v", c.role, c.lost, returns)
		}
	}
}

func TestReportModeTakesLostWorkFromAnyRole(t *testing.T) {
	report := schoolRules()
	report.Report = true
	s := classroom(t).under(report)
	s.crash()
	s.reconnectAs("eve", "guest", 9, ``)
	s.answers("eve", `{"t/b":{"x":1},"s/b":{"x":0}}`)
	s.reconnectAs("ada", "teacher", 5, ``)
	s.answers("ada", `{"s/b":{"x":5}}`)
	s.wantState(`{"t/b":{"x":1},"s/b":{"x":0}}`)
}

func TestAuthorOverridesTheCopyOfARoleThatOnlyCreates(t *testing.T) {
	for role, x := range map[string]string{"student": "1", "editor": "7"} {
		s := classroom(t)
		s.handsOver = true
		s.crash()
		s.reconnectAs("bob", role, 9, ``)
		s.answers("bob", `{"hint/b":{"_exists":true,"x":7},"s/b":{"x":7}}`)
		s.reconnectAs("ada", "teacher", 5, ``)
		s.answers("ada", `{"hint/b":{"_exists":true,"x":1},"s/b":{"x":1},`+markOf("hint", "ada")+`}`)
		s.wantState(`{"t/b":{"x":0},"s/b":{"x":7},"hint/b":{"x":` + x + `}}`)
		s.wantAuthors(map[string]string{"t": "ada", "s": "bob", "hint": "ada"})
	}
}

func TestMarkClaimsNoUnusedIDWithoutTheRightToCreate(t *testing.T) {
	for _, deletes := range []rules.Scope{rules.Own, rules.All} {
		for _, offline := range []string{``, `{"next/b":{"_exists":false}}`} {
			set := schoolRules()
			set.Roles["student"] = &rules.Role{Change: rules.Own, Delete: deletes}
			s := classroom(t).under(set)
			for range 2 { // the second answer would find the first answer's tombstone
				s.reconnectAs("bob", "student", s.state.doc.Timestamp()+1, offline)
				s.answers("bob", `{"next/b":{"_exists":false},`+markOf("next", "bob")+`}`)
			}
			s.wantAuthors(map[string]string{"t": "ada", "s": "bob"})
		}
	}
}

func TestPageGetsOnlyTheMarksThatItCanUse(t *testing.T) {
	for _, c := range []struct {
		permission  Permission
		role        string
		missed, new bool
	}{
		{ReadWrite, "student", true, true},
		{ReadWrite, "editor", true, true},
		{ReadWrite, "teacher", false, true},
		{ReadWrite, "guest", false, false},
		{ReadOnly, "student", false, false},
	} {
		s := classroom(t)
		marked := func() bool {
			return slices.ContainsFunc(s.sent, func(text string) bool { return strings.HasPrefix(text, "tab|") && strings.Contains(text, "weft:own") })
		}
		s.apply(Event{Kind: Join, Session: "tab", Client: "tab", Grant: Grant{Permission: c.permission, Subject: "bob", Role: c.role}})
		s.send("tab", `{"type":"reconnect","protocolVersion":2,"lastTimestamp":0}`)
		missed := marked()
		s.edits("bob", `{"n/b":{"_exists":true}}`)
		if missed != c.missed || marked() != c.new {
			t.Errorf("%+v gets missed marks: %v, and new marks: %v", c, missed, marked())
		}
	}
}
