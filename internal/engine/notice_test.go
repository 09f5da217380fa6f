package engine

import (
	"fmt"
	"reflect"
	"slices"
	"strings"
	"testing"

	"github.com/weftsync/weft/internal/engine/document"
	"github.com/weftsync/weft/internal/engine/enginetest"
	"github.com/weftsync/weft/internal/engine/meta"
	"github.com/weftsync/weft/internal/engine/request"
	"github.com/weftsync/weft/internal/wire"
)

// noticed applies an event as a real caller would, removes the sessions that the room closes, and
// returns the notices.
func noticed(s *State, e Event) []Notice {
	effects := s.Apply(e)
	list := append([]Notice(nil), s.Notices()...)
	var closed []string
	for i := range effects {
		if effects[i].Close != nil {
			closed = append(closed, effects[i].To)
		}
	}
	for _, id := range closed {
		s.Apply(Event{Kind: Leave, Session: id, Now: e.Now})
		list = append(list, s.Notices()...)
	}
	return list
}

func noticeLine(n Notice) string {
	line := string(n.Kind)
	if n.Session != nil {
		line += " " + n.Session.ID
	}
	if n.Cause != "" {
		line += " " + string(n.Cause)
	}
	if n.Kind == DocumentChanged {
		line += fmt.Sprintf(" %d-%d", n.From, n.To)
	}
	return line
}

func TestRoomEmitsNotices(t *testing.T) {
	s := NewState(nil, Limits{MaxDocumentBytes: 2000})
	s.Notify(meta.NoticeMark{})
	now := int64(1000)
	expect := func(e Event, want ...string) {
		t.Helper()
		var got []string
		for _, n := range noticed(s, e) {
			got = append(got, noticeLine(n))
			if n.Sequence < now || n.At != now {
				t.Errorf("%s has sequence %d, of %d, at %d", n.Kind, n.Sequence, n.At, now)
			}
		}
		if !slices.Equal(got, want) {
			t.Errorf("event %d %s %s reported\n%q, want\n%q", e.Kind, e.Session, e.Client, got, want)
		}
	}
	join := func(id string) Event {
		return Event{Kind: Join, Session: id, Client: "c" + id, Grant: Grant{Permission: ReadWrite}, Now: now}
	}
	edit := func(id, text string) Event {
		m, err := wire.NewParser(wire.Limits{}).Parse([]byte(`{"type":"patch","documentPatches":[` + text + `]}`))
		if err != nil {
			t.Fatal(err)
		}
		return Event{Kind: Received, Session: id, Message: m, Now: now}
	}
	requestEvent := func(r *request.Request) Event { return Event{Kind: Asked, Request: r, Now: now} }
	requestNotice := requestEvent(&request.Request{Kind: request.AskNotice})
	hidden := HiddenMark + "session"

	expect(join(hidden))
	expect(join("a"), "room.created", "room.occupied", "session.joined a")
	expect(join("a"))
	expect(join("b"), "session.joined b")
	expect(requestNotice)
	expect(edit("a", `{"k":{"_exists":true}}`))
	expect(edit("b", `{"k":{"x":1}}`))
	expect(requestNotice, "document.changed 0-2")
	expect(requestNotice)
	expect(edit("b", `{"k":{"x":"`+strings.Repeat("x", 3000)+`"}}`), "session.left b limit")
	expect(Event{Kind: Leave, Session: "a", Cause: CauseTimeout, Now: now}, "session.left a timeout", "room.vacated")
	expect(join("a"), "room.occupied", "session.joined a")
	expect(Event{Kind: Leave, Session: "a", Now: now}, "session.left a closed", "room.vacated")
	expect(join("a"), "room.occupied", "session.joined a")
	expect(join("d"), "session.joined d")
	expect(requestEvent(&request.Request{Kind: request.AskBan, Client: "cd", For: 1}), "session.left d kicked")
	expect(edit("a", `{"k":{"x":2}}`))
	expect(requestEvent(&request.Request{Kind: request.AskDelete, For: 1}), "session.left a kicked", "room.vacated", "room.deleted")
	expect(requestNotice)
	expect(join("a"))
	expect(requestEvent(&request.Request{Kind: request.AskCreate}), "room.created")
	expect(requestEvent(&request.Request{Kind: request.AskDelete, For: 1}), "room.deleted")
	expect(requestEvent(&request.Request{Kind: request.AskCreate, Text: []byte(`{"timestamp":3,"state":{"a":{"_exists":true}},"timestamps":{"a":{"_exists":3}}}`)}), "room.created")
	expect(requestNotice)
	expect(requestEvent(&request.Request{Kind: request.AskWrite, Client: "server", Text: []byte(`[{"a":{"x":1}}]`)}))
	if !s.Unreported() {
		t.Error("a change is not marked as unreported")
	}
}

// A room that existed before notices were enabled is not reported as new, and its content is not
// reported as a change.
func TestNoticesStartFromCurrentState(t *testing.T) {
	old, err := document.ParseSnapshot([]byte(`{"timestamp":3,"state":{"a":{"_exists":true}},"timestamps":{"a":{"_exists":3}}}`))
	if err != nil {
		t.Fatal(err)
	}
	s := NewState(old, Limits{})
	if s.Apply(Event{Kind: Join, Session: "a"}); len(s.Notices()) > 0 {
		t.Errorf("%v was reported although notices are off", s.Notices())
	}
	s.Notify(meta.NoticeMark{})
	if got := noticed(s, Event{Kind: Join, Session: "b"}); len(got) != 1 || got[0].Kind != SessionJoined || s.Unreported() {
		t.Errorf("%+v", got)
	}
}

// Replaying the events after a checkpoint gives the same notices and sequence numbers.
func TestNoticesAreAFunctionOfTheEvents(t *testing.T) {
	total := map[NoticeKind]int{}
	for seed := range uint64(40) {
		d, parser := enginetest.Seeded(seed, 6000), wire.NewParser(testLimits.Limits)
		s := NewState(nil, testLimits)
		s.Notify(meta.NoticeMark{})
		var again *State
		last, now := int64(0), int64(0)
		present, changed := map[string]bool{}, int64(0)
		occupied, created := false, false
		for i := 0; !d.Over(); i++ {
			now += int64(d.Roll(3))
			h := nextEvent(d)
			switch d.Roll(12) {
			case 0:
				h.Event = Event{Kind: Asked, Request: &request.Request{Kind: enginetest.Pick(d, request.AskDelete, request.AskCreate, request.AskBan), Client: "bob", For: 3}}
			case 1, 2:
				h.Event = Event{Kind: Asked, Request: &request.Request{Kind: request.AskNotice}}
			}
			h.Now = now
			e, ok := h.event(parser)
			if !ok {
				continue
			}
			got := noticed(s, e)
			for _, n := range got {
				total[n.Kind]++
				good := n.Sequence > last
				last = n.Sequence
				switch n.Kind {
				case RoomCreated, RoomDeleted:
					good = good && created == (n.Kind == RoomDeleted) && (n.Kind == RoomCreated || !occupied)
					created, changed = !created, s.doc.Timestamp()
				case RoomOccupied, RoomVacated:
					good = good && created && occupied == (n.Kind == RoomVacated) && len(present) == 0
					occupied = !occupied
				case SessionJoined, SessionLeft:
					good = good && occupied && present[n.Session.ID] == (n.Kind == SessionLeft)
					if present[n.Session.ID] = true; n.Kind == SessionLeft {
						delete(present, n.Session.ID)
					}
				case DocumentChanged:
					good = good && n.From == changed && n.To == s.doc.Timestamp() && n.To > n.From
					changed = n.To
				}
				if !good || n.Sessions != s.roster.visible() && n.Cause == "" {
					t.Fatalf("seed %d, event %d: %s %+v does not follow", seed, i, noticeLine(n), n)
				}
			}
			if len(present) != s.roster.visible() || occupied != (len(present) > 0) {
				t.Fatalf("seed %d, event %d: %d are present, but %d were reported", seed, i, s.roster.visible(), len(present))
			}
			if again != nil {
				if e, _ = h.event(parser); !reflect.DeepEqual(noticed(again, e), got) {
					t.Fatalf("seed %d, event %d: replayed notices differ: %+v", seed, i, got)
				}
			}
			if i%50 == 49 {
				snapshot := s.doc.Snapshot()
				kept, err := document.ParseSnapshot([]byte(enginetest.JSON(t, snapshot)))
				if err == nil {
					kept, err = kept.WithRecord(snapshot.Record())
				}
				if err != nil {
					t.Fatal(err)
				}
				again = RestoreState(kept, s.Checkpoint(), testLimits)
				again.Notify(kept.Noticed())
			}
		}
	}
	for _, kind := range []NoticeKind{RoomCreated, RoomOccupied, RoomVacated, RoomDeleted, SessionJoined, SessionLeft, DocumentChanged} {
		if total[kind] < 20 {
			t.Errorf("%s was reported only %d times", kind, total[kind])
		}
	}
}

// Notices for a client that keeps joining and leaving may be suppressed, but always for both the
// join and the leave.
func TestNoticesUnderSessionChurn(t *testing.T) {
	s := NewState(nil, Limits{})
	s.Notify(meta.NoticeMark{})
	const second = 100_000
	now, unreported := int64(1000*second), 0
	in, occupied := map[string]bool{}, false
	visit := func(id string, stays bool) (reported int) {
		t.Helper()
		events := []Event{{Kind: Join, Session: id, Client: "c", Grant: Grant{Permission: ReadWrite}, Now: now}}
		if !stays {
			events = append(events, Event{Kind: Leave, Session: id, Now: now})
		}
		for _, e := range events {
			for _, n := range noticed(s, e) {
				unreported += n.Unreported
				switch n.Kind {
				case SessionJoined:
					reported++
					in[n.Session.ID] = true
				case SessionLeft:
					if !in[n.Session.ID] {
						t.Errorf("%s left without a reported join", n.Session.ID)
					}
					delete(in, n.Session.ID)
				case RoomOccupied, RoomVacated:
					if occupied == (n.Kind == RoomOccupied) {
						t.Errorf("%s twice", n.Kind)
					}
					occupied = n.Kind == RoomOccupied
				}
			}
		}
		return reported
	}
	visits := func(n int) (reported int) {
		for i := range n {
			reported += visit(fmt.Sprintf("s%d-%d", now, i), false)
		}
		return reported
	}
	if n := visits(1500); n != 1002 || len(in) != 0 || occupied {
		t.Errorf("reported %d of 1500, %d are left, occupied %v", n, len(in), occupied)
	}
	now += 10 * second
	if n := visits(100); n != 20 || unreported != 498 {
		t.Errorf("reported %d of 100 after ten seconds, and %d as suppressed", n, unreported)
	}
	visit("quiet", true) // this one stays longer
	now += second
	if visit("heard", true); !occupied || !in["heard"] || in["quiet"] {
		t.Errorf("present = %v, occupied %v", in, occupied)
	}

	if now -= 48 * 3600 * second; visits(10) != 10 {
		t.Error("no join was reported after the clock went back")
	}

	// Many clients join at once and stay, as after a restart.
	crowd := NewState(nil, Limits{})
	crowd.Notify(meta.NoticeMark{})
	for i := range 5000 {
		e := Event{Kind: Join, Session: fmt.Sprint(i), Client: fmt.Sprint(i), Grant: Grant{Permission: ReadWrite}, Now: now + int64(i)}
		if len(noticed(crowd, e)) == 0 {
			t.Fatalf("the join of client %d was not reported", i)
		}
	}
}
