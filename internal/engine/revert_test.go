package engine

import (
	"errors"
	"testing"

	"github.com/weftsync/weft/internal/engine/document"
	"github.com/weftsync/weft/internal/engine/meta"
	"github.com/weftsync/weft/internal/engine/request"
	"github.com/weftsync/weft/internal/engine/undo"
)

// revertOf returns the request that undoes the only change after from.
func revertOf(t *testing.T, from *document.Snapshot, entries string) *request.Request {
	u := undo.NewPlanner(nil)
	u.Jump(from, false)
	c := document.Change{Before: from.Timestamp(), Timestamp: from.Timestamp() + 1, Patches: []byte("[" + entries + "]")}
	if err := u.Follow(&c, true); err != nil {
		t.Fatal(err)
	}
	plan, _ := u.Plan()
	return request.NewRevert(plan, request.Past{From: c.Timestamp, Upto: c.Timestamp}, "", false, request.Guard{})
}

func TestARevertMeansTheSameToAClient(t *testing.T) {
	s := newScenario(t, `{"a":{"_exists":true,"_version":"1","x":0,"y":0}}`)
	s.reconnect("ada", 0, `{"SINGLETON/s":{"x":0}}`) // the page has the other fields from its initial state
	const patch = `{"a":{"x":1},"SINGLETON/s":{"x":1}}`
	r := revertOf(t, s.state.doc.Snapshot(), patch)
	s.write(patch)
	s.edits("ada", `{"a":{"y":2}}`)
	s.request(r)
	s.wantSent("", `"a":{"_exists":true,"_version":"1","x":0,"y":2}`)
	s.wantSent("", `"SINGLETON/s":{"x":0}`)
}

func TestARestoredRoomIsReportedAsCreated(t *testing.T) {
	s := NewState(nil, Limits{})
	s.Notify(meta.NoticeMark{})
	apply := func(r *request.Request) []Notice { return noticed(s, Event{Kind: Asked, Request: r, Now: 1000}) }
	apply(&request.Request{Kind: request.AskCreate})
	apply(&request.Request{Kind: request.AskDelete, For: 1000})
	r := &request.Request{Kind: request.AskRestore, Past: &request.Past{Revives: true}, Text: []byte(`{"timestamp":0,"state":{"a":{}}}`)}
	if a := s.Apply(Event{Kind: Asked, Request: r, Now: 1000, Limits: &Limits{old: 1}})[0].Answer; !errors.Is(a.Err(), request.ErrOldEdition) {
		t.Errorf("under the first rules: %v", a.Err())
	}
	if got := apply(r); len(got) != 1 || got[0].Kind != RoomCreated || Bars(s, "ada", "", 1000) != nil {
		t.Errorf("the notices are %+v, and joins get %v", got, Bars(s, "ada", "", 1000))
	}
}

func TestOnlyAWholeRestoreGivesUpLostChanges(t *testing.T) {
	for want, r := range map[string]request.Restore{
		`{"a":{}}`:           {},
		`{"a":{},"lost":{}}`: {OnlyDeleted: true},
		`{"lost":{}}`:        {Keys: []string{"b"}},
	} {
		s := newScenario(t, `{"a":{"_exists":true}}`)
		r.Document = s.state.doc.Snapshot()
		s.write(`{"a":{"_exists":false}}`)
		s.crash()
		q, _ := request.NewRestore(r)
		s.request(q)
		s.reconnect("ada", 9, ``)
		s.answers("ada", `{"lost":{"_exists":true}}`)
		s.wantState(want)
	}
}
