package engine

import (
	"slices"
	"testing"
	"time"

	"github.com/weftsync/weft/internal/engine/enginetest"
	"github.com/weftsync/weft/internal/engine/meta"
	"github.com/weftsync/weft/internal/engine/request"
)

// An earlier release does nothing with a guarded request, and forgets its keys with the room.
func TestGuardsInTheFirstEdition(t *testing.T) {
	s := newScenario(t, `{"a":{"_exists":true}}`)
	s.limits.old = 1
	refused := func(r *request.Request) {
		t.Helper()
		before := enginetest.JSON(t, s.state.doc.Snapshot())
		a := s.apply(Event{Kind: Asked, Request: r})
		if a.Guarded || enginetest.JSON(t, s.state.doc.Snapshot()) != before {
			t.Errorf("%s: %+v", r.Kind, a)
		}
	}
	refused(request.NewGuardedDelete(time.Hour, request.Guard{Key: "d"}))
	s.request(&request.Request{Kind: request.AskWrite, Key: "w", Text: []byte("[]")})
	s.request(request.NewDelete(time.Hour))
	if keys := s.state.doc.Record().Writes; keys != nil {
		t.Errorf("the deleted room has the keys %v", keys)
	}
	refused(&request.Request{Kind: request.AskGuardedCreate, Key: "c"})
}

func TestKeysOutliveCheckpointsAndDeletions(t *testing.T) {
	s := newScenario(t, `{"a":{"_exists":true}}`)
	s.handsOver = true
	remove, create := request.NewGuardedDelete(time.Hour, request.Guard{Key: "d"}), &request.Request{Kind: request.AskGuardedCreate, Key: "c"}
	s.request(remove)
	first := s.request(create).Info
	s.write(`{"b":{"_exists":true}}`)
	s.request(remove)
	if again := s.request(create).Info; again.Timestamp != first.Timestamp || again.Keys != 0 || !again.LastChange.Equal(*first.LastChange) {
		t.Errorf("%+v, want %+v", again, first)
	}
	s.wantState(`{"b":{}}`)
}

func TestOnlyARealDeletionIsNoticed(t *testing.T) {
	s := newScenario(t, `{"a":{"_exists":true}}`)
	s.state.Notify(meta.NoticeMark{})
	deletes := func(g request.Guard, want bool) {
		t.Helper()
		s.apply(Event{Kind: Asked, Request: request.NewGuardedDelete(0, g)})
		if got := slices.ContainsFunc(s.state.Notices(), func(n Notice) bool { return n.Kind == RoomDeleted }); got != want {
			t.Errorf("%+v: noticed is %v", g, got)
		}
	}
	deletes(request.Guard{If: new(int64)}, false)
	deletes(request.Guard{Key: "k"}, true)
	s.request(&request.Request{Kind: request.AskCreate})
	deletes(request.Guard{Key: "k"}, false)
}
