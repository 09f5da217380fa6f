package engine

import (
	"fmt"
	"testing"

	"github.com/weftsync/weft/internal/engine/request"
)

// crashed returns a room that has lost everything after its first change.
func crashed(t *testing.T, entries string) *scenario {
	s := newScenario(t, entries)
	s.handsOver = true
	s.crash()
	return s
}

func TestAnswerNeverOverridesLaterWork(t *testing.T) {
	s := crashed(t, `{"plan":{"_exists":true,"x":0,"text":"draft"},"old":{"_exists":true},"kept":{"_exists":true,"n":0}}`)
	s.reconnect("ada", 1, ``)
	s.edits("ada", `{"plan":{"text":"final"},"old":{"_exists":false},"kept":{"n":1}}`)
	s.reconnect("bob", 5, ``)
	s.wantSent("bob", `"resync","since":1`)
	s.answers("bob", `{"plan":{"_exists":true,"x":1,"text":"draft"},"old":{"_exists":true},"kept":{"_exists":false},"lost":{"_exists":true,"n":2}}`)
	s.wantState(`{"plan":{"x":1,"text":"final"},"kept":{"n":1},"lost":{"n":2}}`)
	s.wantSent("", `[{"plan":{"x":1},"lost":{"_exists":true,"n":2}}]`)
	s.wantSent("bob", `[{"plan":{"x":1,"text":"final"},"old":{"_exists":false},"kept":{"_exists":true,"n":1}}]`)
}

func TestAnswerWithTheLaterTimestampWinsInAnyOrder(t *testing.T) {
	saw := map[int64]string{
		2:   `{"a":{"x":1,"y":1},"b":{"_exists":false},"c":{"_exists":true,"n":1}}`,
		3:   `{"a":{"x":2,"y":1},"b":{"_exists":false},"c":{"_exists":true,"n":2}}`,
		1e9: `{"a":{"x":0,"y":3},"b":{"_exists":true,"n":0},"c":{"_exists":false}}`, // x and b are as they were
	}
	for _, order := range [][]int64{{2, 3, 1e9}, {2, 1e9, 3}, {3, 2, 1e9}, {3, 1e9, 2}, {1e9, 2, 3}, {1e9, 3, 2}} {
		t.Run(fmt.Sprint(order), func(t *testing.T) {
			s := crashed(t, `{"a":{"_exists":true,"x":0,"y":0},"b":{"_exists":true,"n":0}}`)
			for _, last := range order {
				s.reconnect(fmt.Sprint("page", last), last, ``)
				s.answers(fmt.Sprint("page", last), saw[last])
			}
			s.wantState(`{"a":{"x":0,"y":3},"b":{"n":0}}`)
		})
	}
}

// The second page has seen a later timestamp, but not what the first crash lost.
func TestAnswersFromTwoCrashesBothCount(t *testing.T) {
	s := crashed(t, `{"a":{"_exists":true,"x":0,"y":0}}`)
	second := s.now + 1
	s.crash()
	s.reconnect("bob", second, ``)
	s.answers("bob", `{"a":{"y":2}}`)
	s.reconnect("ada", 2, ``)
	s.answers("ada", `{"a":{"x":1}}`)
	s.wantState(`{"a":{"x":1,"y":2}}`)
}

func TestOfflineEditsOfLostWorkAreRealEdits(t *testing.T) {
	s := crashed(t, `{"pen":{"_exists":true,"points":[1]}}`)
	s.reconnect("ada", 3, `{"pen":{"points":{"__buf":1,"len":3,"runs":[[2,[3]]]}},"lost":{"x":7}}`)
	s.answers("ada", `{"pen":{"points":[1,2,3]},"lost":{"_exists":true,"x":7,"y":0}}`)
	s.reconnect("bob", 4, ``)
	s.answers("bob", `{"pen":{"points":[1,2]},"lost":{"_exists":true,"x":0,"y":5}}`)
	s.wantState(`{"pen":{"points":[1,2,3]},"lost":{"x":7,"y":5}}`)
}

func TestAnswerBringsNothingBackAfterRestoreOrDeletion(t *testing.T) {
	for name, replace := range map[string]func(*scenario){
		"restore": func(s *scenario) { s.restore(`{"a":{"x":0}}`) },
		"delete": func(s *scenario) {
			s.request(request.NewDelete(0))
			s.request(&request.Request{Kind: request.AskCreate, Text: []byte(`{"timestamp":0,"state":{"a":{"x":0}}}`)})
		},
	} {
		t.Run(name, func(t *testing.T) {
			s := crashed(t, `{"a":{"_exists":true,"x":0}}`)
			replace(s)
			s.reconnect("ada", 3, ``)
			s.answers("ada", `{"a":{"x":1},"lost":{"_exists":true}}`)
			s.wantState(`{"a":{"x":0}}`)
			s.wantSent("ada", `"lost":{"_exists":false}`)
			s.wantSent("ada", `"x":0`)
		})
	}
}

func TestAnswerKeepsWhatClientsCannotHold(t *testing.T) {
	s := crashed(t, `{"link":{"_exists":true,"id":1285704473650888701},"box":{"_exists":true,"_version":null,"w":5}}`)
	s.reconnect("ada", 3, ``)
	s.answers("ada", `{"link":{"_exists":true,"id":1285704473650888700},"box":{"_exists":true,"_version":"renamed"}}`)
	s.wantNotSent("documentPatches")
}

func TestImportedRoomIsFilledAndSkipsAhead(t *testing.T) {
	s := &scenario{T: t, state: NewState(nil, Limits{}), now: 1e14, limits: Limits{}.WithDefaults()}
	s.request(&request.Request{Kind: request.AskCreate, Text: []byte(`{"timestamp":4,"state":{"a":{"x":0}}}`)})
	s.write(`{"new":{"_exists":true}}`)
	s.reconnect("ada", 5, ``)
	s.wantSent("ada", `"resync","since":4`)
	s.wantSent("ada", `"new"`)
}

func TestTheFirstEditionTreatsAnAnswerAsAnEdit(t *testing.T) {
	s := crashed(t, `{"a":{"_exists":true,"x":0}}`)
	s.limits.old = 1
	s.write(`{"a":{"x":2}}`)
	s.reconnect("ada", 3, ``)
	s.answers("ada", `{"a":{"x":1}}`)
	s.wantState(`{"a":{"x":1}}`)
	if _, err := s.request(&request.Request{Kind: request.AskRestore, Text: []byte(`{"timestamp":0,"state":{}}`)}).Outcome(); err != request.ErrOldEdition { //nolint:errorlint // it is not wrapped
		t.Error(err)
	}
	s.wantState(`{"a":{"x":1}}`)
}

func TestClientThatBringsAComponentBackGetsIt(t *testing.T) {
	s := crashed(t, `{"a":{"_exists":true}}`)
	s.reconnect("bob", 2, ``)
	s.answers("bob", `{"a":{"_exists":false}}`)
	s.reconnect("ada", 3, ``)
	s.wantSent("ada", `"a":{"_exists":false}`)
	s.answers("ada", `{"a":{"_exists":true,"x":1}}`)
	s.wantSent("ada", `"a":{"_exists":true,"x":1}`)
}

func TestAnswerCompletesASingletonThatWasEditedOffline(t *testing.T) {
	s := crashed(t, `{"a":{"_exists":true}}`)
	s.reconnect("ada", 2, `{"SINGLETON/s":{"x":1}}`)
	s.answers("ada", `{"SINGLETON/s":{"_exists":true,"x":1,"y":2}}`)
	s.wantSent("", `{"SINGLETON/s":{"_exists":true,"y":2,"x":1}}`)
}

func TestFilledValueKeepsItsVersion(t *testing.T) {
	s := crashed(t, `{"box":{"_exists":true,"_version":null,"width":17,"text":""}}`)
	s.reconnect("ada", 2, ``)
	s.answers("ada", `{"box":{"_version":"mm","width":170}}`)
	s.wantState(`{"box":{"_version":"mm","width":170,"text":""}}`)
}

func TestSingletonIsFilledEvenAfterARestore(t *testing.T) {
	s := crashed(t, `{"a":{"_exists":true}}`)
	s.restore(`{}`)
	s.write(`{"SINGLETON/s":{"x":1}}`)
	s.reconnect("ada", 2, ``)
	s.answers("ada", `{"SINGLETON/s":{"_exists":true,"x":0,"y":2}}`)
	s.wantState(`{"SINGLETON/s":{"x":1,"y":2}}`)
}

func TestAnswerDeletesNoSingleton(t *testing.T) {
	s := crashed(t, `{"SINGLETON/s":{"_exists":true,"x":1}}`)
	s.reconnect("ada", 2, ``)
	s.answers("ada", `{"SINGLETON/s":{"_exists":false}}`)
	s.wantSent("ada", `{"SINGLETON/s":{"_exists":true,"x":1}}`)
}

func TestRestoreDoesNotKeepALostSingletonOut(t *testing.T) {
	s := newScenario(t, `{"SINGLETON/s":{"_exists":true,"x":1}}`)
	s.request(request.NewDelete(0))
	s.request(&request.Request{Kind: request.AskCreate})
	s.crash()
	s.restore(`{"a":{}}`)
	s.reconnect("ada", 3, ``)
	s.answers("ada", `{"SINGLETON/s":{"_exists":true,"x":2}}`)
	s.wantState(`{"a":{},"SINGLETON/s":{"x":2}}`)
}

// After the second loss, Bob's answer agrees with the room. Then Ada supplies her edit from the first loss.
func TestOnlyRewrittenValuesWinAgainstAnEarlierLoss(t *testing.T) {
	for name, c := range map[string]struct{ answer, want string }{
		"a deletion was undone":         {`{"a":{"_exists":true,"x":0}}`, `0`},
		"an edit was undone":            {`{"a":{"x":0}}`, `0`},
		"the page has loaded the room":  {`{"a":{"_exists":true,"x":0},"b":{"_exists":true,"x":1}}`, `5`},
		"the page has other components": {`{"b":{"x":1}}`, `5`},
	} {
		t.Run(name, func(t *testing.T) {
			s := crashed(t, `{"a":{"_exists":true,"x":0},"b":{"_exists":true,"x":0}}`)
			s.write(`{"b":{"x":1}}`)
			s.crash()
			s.reconnect("bob", s.state.doc.Timestamp()+2, ``)
			s.answers("bob", c.answer)
			s.reconnect("ada", 2, ``)
			s.answers("ada", `{"a":{"x":5}}`)
			s.wantState(`{"a":{"x":` + c.want + `},"b":{"x":1}}`)
		})
	}
}
