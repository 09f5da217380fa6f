package engine

import (
	"fmt"
	"testing"

	"github.com/weftsync/weft/internal/engine/request"
	"github.com/weftsync/weft/internal/engine/rules"
)

func (s *scenario) selects(name, entity string, held bool) {
	s.Helper()
	s.send(name, `{"type":"patch","messageId":"m","ephemeralPatches":[{"%s/held":{"_exists":%t}}]}`, entity, held)
}

func (s *scenario) regrantBob(g Grant) { s.apply(Event{Kind: Regrant, Session: "bob", Grant: g}) }

func TestOnlyPermittedSelectionsAreBroadcast(t *testing.T) {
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
			s.reconnectAs("bob", c.role, 0, `{"c/comment":{"_exists":true}}`)
			for _, held := range []bool{true, false} {
				if s.selects("bob", c.entity, held); c.reaches {
					s.wantSent("", fmt.Sprintf(`/held":{"_exists":%t}`, held))
				} else {
					s.wantNotSent(`"patch"`)
				}
				s.wantSent("bob", `"ack"`)
				s.wantViolations()
			}
		})
	}
}

func TestSelectionsAreUncheckedInReportMode(t *testing.T) {
	s, report := classroom(t), schoolRules()
	report.Report = true
	s.under(report).selects("bob", "t", true)
	s.wantSent("", `"t/held":{"_exists":true}`)
}

func TestSelectionEndsWhenTheRightIsLost(t *testing.T) {
	for name, lose := range map[string]func(*scenario){
		"read-only":               func(s *scenario) { s.regrantBob(Grant{Permission: ReadOnly, Role: SameRole}) },
		"read-only without rules": func(s *scenario) { s.under(rules.Logged{}).regrantBob(Grant{Permission: ReadOnly}) },
		"a lesser role":           func(s *scenario) { s.regrantBob(Grant{Permission: ReadWrite, Role: "commenter"}) },
		"an unknown role":         func(s *scenario) { s.regrantBob(Grant{Permission: ReadWrite, Role: "guest"}) },
		"another subject":         func(s *scenario) { s.regrantBob(Grant{Permission: ReadWrite, Role: SameRole, Subject: "eve"}) },
		"a lock":                  func(s *scenario) { s.edits("ada", `{"open/layer":{"locked":true}}`) },
		"a move under a lock":     func(s *scenario) { s.edits("ada", `{"s/b":{"layer":"shut"}}`) },
		"a backend's lock": func(s *scenario) {
			s.request(&request.Request{Kind: request.AskWrite, Text: []byte(`[{"open/layer":{"locked":true}}]`)})
		},
		"new rules": func(s *scenario) {
			stricter := schoolRules()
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
				s.wantSent("", `[{"s/held":{"_exists":false}}]`)
				s.selects("ada", "s", true)
				s.wantSent("", `"s/held":{"_exists":true}`)
				s.selects("bob", "cursor", false)
				s.wantSent("", `"cursor/held":{"_exists":false}`)
			})
		}
	}
}

func TestSelectionEndsWhenAnotherUserCreatesTheEntity(t *testing.T) {
	s := classroom(t)
	s.selects("bob", "next", true)
	s.edits("ada", `{"next/b":{"_exists":true}}`)
	s.wantSent("", `[{"next/held":{"_exists":false}}]`)
}

func TestDroppedSelectionStillWithholdsADeletion(t *testing.T) {
	for _, role := range []string{"student", "editor"} { // the selection is dropped at once, or later
		s := classroom(t)
		s.handsOver = true
		s.reconnectAs("bob", role, 0, ``)
		s.selects("bob", "t", true)
		s.regrantBob(Grant{Permission: ReadWrite, Role: "student"})
		s.edits("bob", `{"t/c":{"_exists":true}}`)
		s.wantNotSent(`"t/c"`)
		s.selects("bob", "t", false)
		s.wantSent("bob", `"t/c":{"_exists":false}`)
	}
}

func TestWriteReviewsOnlyTheSelectionsOfItsEntities(t *testing.T) {
	s := classroom(t)
	s.selects("bob", "s", true)
	s.state.roster.sessions["bob"].subject = "eve" // without an event, so that the selection ends when the room looks at it
	s.edits("ada", `{"n/b":{"_exists":true,"layer":"l"},"l/layer":{"_exists":true,"locked":false},"t/b":{"_exists":false}}`)
	s.wantNotSent("held")
	s.request(&request.Request{Kind: request.AskWrite, User: "cy", Text: []byte(`[{"m/b":{"_exists":true}}]`)})
	s.wantNotSent("held")
	s.edits("ada", `{"s/c":{"_exists":true}}`)
	s.wantSent("", `[{"s/held":{"_exists":false}}]`)
	if left := s.state.presence.ownersByEntity; len(left) > 0 {
		t.Errorf("the index still has %v", left)
	}
}
