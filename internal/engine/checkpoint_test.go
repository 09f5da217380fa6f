package engine

import (
	"reflect"
	"strings"
	"testing"

	"github.com/weftsync/weft/internal/engine/document"
	"github.com/weftsync/weft/internal/engine/enginetest"
	"github.com/weftsync/weft/internal/engine/meta"
	"github.com/weftsync/weft/internal/engine/output"
	"github.com/weftsync/weft/internal/wire"
)

// A state restored from its checkpoint and snapshot behaves like the original.
func TestRestoreState(t *testing.T) {
	message := func(s *State, session, text string) []string {
		m, err := wire.NewParser(wire.Limits{}).Parse([]byte(text))
		if err != nil {
			t.Fatal(err)
		}
		return describeEffects(s.Apply(Event{Kind: Received, Session: session, Message: m}))
	}
	s := NewState(nil, Limits{})
	for session, client := range map[string]string{"1": "a", "2": "a", "3": "b", "4": "c"} {
		s.Apply(Event{Kind: Join, Session: session, Client: client, Grant: Grant{Permission: ReadWrite, Metadata: []byte(`{"n":` + session + `}`)}})
	}
	message(s, "3", `{"type":"patch","ephemeralPatches":[{"shared":{"_exists":true,"by":"b"},"gone":{"_exists":true}},{"gone":{"_exists":false}}]}`)
	message(s, "1", `{"type":"patch","documentPatches":[{"k":{"_exists":true,"p":{"__buf":1,"len":3,"runs":[[1,[5]]]}}}],"ephemeralPatches":[{"shared":{"_exists":true,"by":"a"}}]}`)

	restored := RestoreState(s.Document().Snapshot(), s.Checkpoint(), Limits{})
	if !reflect.DeepEqual(restored.Checkpoint(), s.Checkpoint()) {
		t.Errorf("\n got %+v\nwant %+v", restored.Checkpoint(), s.Checkpoint())
	}
	for _, step := range []func(*State) []string{
		func(s *State) []string {
			return message(s, "4", `{"type":"reconnect","lastTimestamp":0,"protocolVersion":2}`)
		},
		func(s *State) []string {
			return message(s, "4", `{"type":"patch","messageId":"m","ephemeralPatches":[{"shared":{"x":1}}],"documentPatches":[{"k":{"p":{"__buf":1,"len":4,"runs":[]}}}]}`)
		},
		func(s *State) []string { return describeEffects(s.Apply(Event{Kind: Leave, Session: "2"})) },
		func(s *State) []string { return describeEffects(s.Apply(Event{Kind: Leave, Session: "1"})) },
		func(s *State) []string {
			return message(s, "4", `{"type":"reconnect","lastTimestamp":1,"protocolVersion":2}`)
		},
	} {
		if want, got := step(s), step(restored); !reflect.DeepEqual(got, want) {
			t.Errorf("\n got %q\nwant %q", got, want)
		}
	}
}

func describeEffects(effects []output.Effect) (list []string) {
	for _, e := range effects {
		list = append(list, e.To+"/"+e.Except+" "+string(e.Frame.Text()))
	}
	return list
}

// A restored state has the same size as the original, so limits apply the same way.
func TestRestoredSizes(t *testing.T) {
	parser := wire.NewParser(testLimits.Limits)
	for seed := range uint64(60) {
		d := enginetest.Seeded(seed, 4000)
		s := NewState(nil, testLimits)
		for i := 0; !d.Over(); i++ {
			h := nextEvent(d)
			e, ok := h.event(parser)
			if !ok {
				continue
			}
			s.Apply(e)
			if i%8 > 0 {
				continue
			}
			snapshot, err := document.ParseSnapshot([]byte(enginetest.JSON(t, s.doc.Snapshot())))
			if err != nil {
				t.Fatal(err)
			}
			restored := RestoreState(snapshot, s.Checkpoint(), testLimits)
			if got, want := restored.doc.Memory(), s.doc.Memory(); got != want {
				t.Fatalf("seed %d, event %d: a document of %d bytes is restored with %d: %s", seed, i, want, got, enginetest.JSON(t, snapshot))
			}
			for id, c := range s.roster.clients {
				if c.presence == nil {
					continue
				}
				if got, want := restored.roster.clients[id].presence.Memory(), c.presence.Memory(); got != want {
					t.Fatalf("seed %d, event %d: presence of %d bytes is restored with %d", seed, i, want, got)
				}
			}
		}
	}
}

func TestRestoredSessionKeepsItsCorrectionAllowance(t *testing.T) {
	s := NewState(nil, Limits{})
	s.Apply(Event{Kind: Join, Session: "w", Client: "w", Grant: Grant{Permission: ReadWrite}})
	s.Apply(Event{Kind: Join, Session: "r", Client: "r", Grant: Grant{Permission: ReadOnly}})
	send(t, s, "w", `{"type":"patch","documentPatches":[{"k":{"_exists":true,"x":"`+strings.Repeat("x", 200_000)+`"}}]}`)
	const edit = `{"type":"patch","documentPatches":[{"k":{"x":1}}]}`
	for range 30 {
		restored := RestoreState(s.Document().Snapshot(), s.Checkpoint(), Limits{})
		if got, want := send(t, restored, "r", edit), send(t, s, "r", edit); got != want {
			t.Fatalf("got %.80s, want %.80s", got, want)
		}
	}
}

// An extra notice in a replay would shift the sequence numbers of all later ones.
func TestRestoredSessionStaysSuppressed(t *testing.T) {
	s := NewState(nil, Limits{})
	s.Notify(meta.NoticeMark{Last: 1, Visits: 2 * joinBurst * joinInterval})
	s.Apply(Event{Kind: Join, Session: "s", Client: "c", Now: 1})
	snapshot, err := NewState(nil, Limits{}).Document().Snapshot().WithRecord(s.Document().Snapshot().Record())
	if err != nil {
		t.Fatal(err)
	}
	restored := RestoreState(snapshot, s.Checkpoint(), Limits{})
	restored.Notify(snapshot.Noticed())
	if got := noticed(restored, Event{Kind: Leave, Session: "s", Now: 2}); len(got) > 0 {
		t.Errorf("got %+v", got)
	}
}
