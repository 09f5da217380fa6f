package engine

import (
	"fmt"
	"testing"

	"github.com/weftsync/weft/internal/engine/request"
	"github.com/weftsync/weft/internal/rules"
)

func (s *story) selects(name, entity string, held bool) {
	s.Helper()
	s.says(name, `{"type":"patch","messageId":"m","ephemeralPatches":[{"%s/held":{"_exists":%t}}]}`, entity, held)
}

func (s *story) bobGets(g Grant) { s.apply(Event{Kind: Regrant, Session: "bob", Grant: g}) }

func TestOnlyRightfulHoldsReachOthers(t *testing.T) {
	for _, c := range []struct {
		role, entity string
		reaches      bool
	}{
		{"student", "s", true}, {"student", "cursor", true}, {"student", "t", false}, {"student", "arrow", false}, {"student", "gone", false},
		{"editor", "t", true}, {"editor", "l", false}, {"editor", "grid", false}, {"teacher", "grid", true},
		{"commenter", "c", true}, {"commenter", "s", false},
	} {
		t.Run(c.role+" "+c.entity, func(t *testing.T) {
			s := classroom(t)
			s.edits("ada", `{"arrow/arrow":{"_exists":true,"to":"s"},"gone/b":{"_exists":false},"l/layer":{"_exists":true,"locked":true},"grid/b":{"_exists":true,"layer":"l"}}`)
			s.comes("bob", c.role, 0, `{"c/comment":{"_exists":true}}`)
			for _, held := range []bool{true, false} {
				if s.selects("bob", c.entity, held); c.reaches {
					s.hears("", fmt.Sprintf(`/held":{"_exists":%t}`, held))
				} else {
					s.nobodyHears(`"patch"`)
				}
				s.hears("bob", `"ack"`)
				s.breaks()
			}
		})
	}
}

func TestHoldsAreFreeInReportModeAndInEdition3(t *testing.T) {
	s, report := classroom(t), school()
	report.Report = true
	s.under(report).selects("bob", "t", true)
	s.hears("", `"t/held":{"_exists":true}`)
	s.limits = InEdition(s.limits, 3)
	s.under(school()).selects("bob", "t", true)
	s.hears("", `"t/held":{"_exists":true}`)
	s.bobGets(Grant{Permission: ReadOnly})
	s.nobodyHears("held")
}

func TestHoldEndsWithTheRight(t *testing.T) {
	for name, lose := range map[string]func(*story){
		"read-only":               func(s *story) { s.bobGets(Grant{Permission: ReadOnly, Role: SameRole}) },
		"read-only without rules": func(s *story) { s.under(rules.Logged{}).bobGets(Grant{Permission: ReadOnly}) },
		"a lesser role":           func(s *story) { s.bobGets(Grant{Permission: ReadWrite, Role: "commenter"}) },
		"an unknown role":         func(s *story) { s.bobGets(Grant{Permission: ReadWrite, Role: "guest"}) },
		"another subject":         func(s *story) { s.bobGets(Grant{Permission: ReadWrite, Role: SameRole, Subject: "eve"}) },
		"a lock":                  func(s *story) { s.edits("ada", `{"open/layer":{"locked":true}}`) },
		"a move under a lock":     func(s *story) { s.edits("ada", `{"s/b":{"layer":"shut"}}`) },
		"a backend's lock": func(s *story) {
			s.ask(&request.Request{Kind: request.AskWrite, Text: []byte(`[{"open/layer":{"locked":true}}]`)})
		},
		"new rules": func(s *story) {
			stricter := school()
			stricter.Roles["student"].Change = ""
			s.under(stricter).selects("ada", "t", true)
		},
	} {
		for _, handsOver := range []bool{false, true} {
			t.Run(fmt.Sprint(name, handsOver), func(t *testing.T) {
				s := classroom(t)
				s.handsOver = handsOver
				s.edits("ada", `{"open/layer":{"_exists":true},"shut/layer":{"_exists":true,"locked":true},"s/b":{"layer":"open"}}`)
				s.selects("bob", "s", true)
				s.selects("bob", "cursor", true)
				lose(s)
				s.hears("", `[{"s/held":{"_exists":false}}]`)
				s.selects("ada", "s", true)
				s.hears("", `"s/held":{"_exists":true}`)
				s.selects("bob", "cursor", false)
				s.hears("", `"cursor/held":{"_exists":false}`)
			})
		}
	}
}

func TestHoldEndsWhenAnotherCreatesTheEntity(t *testing.T) {
	s := classroom(t)
	s.selects("bob", "next", true)
	s.edits("ada", `{"next/b":{"_exists":true}}`)
	s.hears("", `[{"next/held":{"_exists":false}}]`)
}

func TestDroppedHoldStillWithholdsADeletion(t *testing.T) {
	for _, role := range []string{"student", "editor"} { // the hold is dropped at once, or later
		s := classroom(t)
		s.handsOver = true
		s.comes("bob", role, 0, ``)
		s.selects("bob", "t", true)
		s.bobGets(Grant{Permission: ReadWrite, Role: "student"})
		s.edits("bob", `{"t/c":{"_exists":true}}`)
		s.nobodyHears(`"t/c"`)
		s.selects("bob", "t", false)
		s.hears("bob", `"t/c":{"_exists":false}`)
	}
}

func TestWriteReviewsOnlyTheHoldsOnItsEntities(t *testing.T) {
	s := classroom(t)
	s.selects("bob", "s", true)
	s.state.roster.sessions["bob"].subject = "eve" // without an event, so that the hold ends when the room looks at it
	s.edits("ada", `{"n/b":{"_exists":true,"layer":"l"},"l/layer":{"_exists":true,"locked":false},"t/b":{"_exists":false}}`)
	s.nobodyHears("held")
	s.ask(&request.Request{Kind: request.AskWrite, User: "cy", Text: []byte(`[{"m/b":{"_exists":true}}]`)})
	s.nobodyHears("held")
	s.edits("ada", `{"s/c":{"_exists":true}}`)
	s.hears("", `[{"s/held":{"_exists":false}}]`)
	if left := s.state.presence.holders; len(left) > 0 {
		t.Errorf("the index still has %v", left)
	}
}
