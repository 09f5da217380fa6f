package engine

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/weftsync/weft/internal/engine/document"
	"github.com/weftsync/weft/internal/engine/enginetest"
	"github.com/weftsync/weft/internal/engine/meta"
	"github.com/weftsync/weft/internal/engine/request"
	"github.com/weftsync/weft/internal/wire"
)

// randomEvent returns an event of any kind that may change a document, or false if it is malformed.
func randomEvent(d *enginetest.Dice, s *State, earlier []*document.Snapshot) (Event, bool) {
	requestEvent := func(r *request.Request, err error) (Event, bool) { return Event{Kind: Asked, Request: r}, err == nil }
	patches := strings.ReplaceAll(d.Patches(d.Roll(2) == 0), "_Version", "_version")
	page, text := enginetest.Pick(d, "ada", "bob"), ""
	switch d.Roll(24) {
	case 0:
		return requestEvent(request.NewDelete(0), nil)
	case 1:
		return requestEvent(request.NewCreate(enginetest.Pick(d, earlier...)))
	case 2:
		return requestEvent(request.NewRestore(request.Restore{Document: enginetest.Pick(d, earlier...)}))
	case 3:
		return requestEvent(request.NewRecover(enginetest.Pick(d, earlier...)))
	case 4:
		return requestEvent(&request.Request{Kind: enginetest.Pick(d, request.AskErase, request.AskInfo, request.AskInfo)}, nil)
	case 5, 6, 7, 8:
		return requestEvent(&request.Request{Kind: request.AskWrite, Text: []byte(patches)}, nil)
	case 9, 10:
		return Event{Kind: enginetest.Pick(d, Join, Join, Regrant), Session: page, Client: page, Grant: Grant{Permission: ReadWrite}}, true
	case 11, 12, 13:
		text = fmt.Sprintf(`{"type":"reconnect","protocolVersion":2,"lastTimestamp":%d,"documentPatches":%s}`, s.doc.Timestamp()+int64(d.Roll(3)), patches)
	case 14, 15, 16:
		text = fmt.Sprintf(`{"type":"patch","messageId":"a-resync-1","documentPatches":%s}`, patches)
	case 17:
		text = d.Message()
	default:
		text = fmt.Sprintf(`{"type":"patch","documentPatches":%s}`, patches)
	}
	m, err := wire.NewParser(wire.Limits{}).Parse([]byte(text))
	return Event{Kind: Received, Session: page, Message: m}, err == nil
}

func TestSnapshotPlusChangesIsTheNextSnapshot(t *testing.T) {
	kinds := map[document.ChangeKind]int{}
	for seed := range uint64(15) {
		d, now := enginetest.Seeded(seed, 12_000), int64(1e14)
		limits := Limits{MaxDocumentBytes: enginetest.Pick(d, 0, 0, 8000)}
		if seed%5 == 0 {
			limits.old = 1
		}
		s := NewState(nil, limits)
		s.KeepChanges()
		earlier := []*document.Snapshot{s.doc.Snapshot()}
		for !d.Over() {
			now += 10 * meta.Second
			if d.Roll(40) == 0 { // a crash
				s = RestoreState(enginetest.Pick(d, earlier...).Forget(now-1), nil, s.defaults)
				s.KeepChanges()
			}
			e, ok := randomEvent(d, s, earlier)
			if !ok {
				continue
			}
			before := s.doc.Snapshot()
			e.Now = now
			s.Apply(e)
			after, changes := s.doc.Snapshot(), s.Changes()
			earlier = append(earlier[max(0, len(earlier)-20):], after)
			for _, c := range changes {
				kinds[c.Kind]++
			}
			for _, c := range changes {
				if c.State != nil && c.Timestamp == after.Timestamp() && enginetest.JSON(t, c.State.AsRead(nil)) != enginetest.JSON(t, after.AsRead(nil)) {
					t.Fatalf("seed %d: %s carries another state than it left", seed, c.Kind)
				}
			}
			got, err := before.Replay(changes)
			if slices.ContainsFunc(changes, func(c document.Change) bool { return c.Patches == nil }) {
				if k := changes[0].Kind; !errors.Is(err, document.ErrBadSnapshot) || k != document.ChangeErase && k != document.ChangeImport {
					t.Fatalf("seed %d: %s without patches: %v", seed, k, err)
				}
				continue
			}
			if len(changes) == 1 {
				checkTouched(t, &changes[0], before, after)
			}
			if len(changes) > 0 && len(before.Forgotten()) < meta.MaxGaps {
				checkReplayOfText(t, before, changes, after)
			}
			if err == nil {
				got, err = got.WithExtras(after.Extras())
			}
			if err != nil {
				t.Fatalf("seed %d: %v", seed, err)
			}
			if got, want := enginetest.JSON(t, got), enginetest.JSON(t, after); got != want {
				t.Fatalf("seed %d: from %s\nwith %+v\nto  %s\nnot %s", seed, enginetest.JSON(t, before), changes, got, want)
			}
		}
	}
	if len(kinds) != 6 {
		t.Errorf("only these kinds of change were tried: %v", kinds)
	}
}

// checkReplayOfText replays changes as an archive does: from a snapshot's text.
func checkReplayOfText(t *testing.T, before *document.Snapshot, changes []document.Change, after *document.Snapshot) {
	t.Helper()
	got, err := document.ParseSnapshot([]byte(enginetest.JSON(t, before)))
	if err == nil {
		got, err = got.Replay(changes)
	}
	if err != nil {
		t.Fatal(err)
	}
	if got, want := enginetest.JSON(t, got.AsRead(nil)), enginetest.JSON(t, after.AsRead(nil)); got != want {
		t.Fatalf("from %s\nwith %s\nto  %s\nnot %s", enginetest.JSON(t, before), changes[0].Patches, got, want)
	}
}

func checkTouched(t *testing.T, c *document.Change, before, after *document.Snapshot) {
	t.Helper()
	touched, err := c.Touched()
	if err != nil {
		t.Fatal(err)
	}
	earlier := document.Open(before)
	for now := range document.ComponentsOf(after).All() {
		was, is, want := earlier.Live([]byte(now.Key)) != nil, now.IsLive(), meta.Touch(0)
		switch {
		case is && !was:
			want = meta.TouchCreated
		case was && !is:
			want = meta.TouchDeleted
		case is && (now.WrittenAfter(before.Timestamp()) || touched[now.Key] != 0): // an entry may have no fields
			want = meta.TouchChanged
		}
		if touched[now.Key] != want {
			t.Fatalf("%s of %s is touched as %d, want %d", now.Key, c.Patches, touched[now.Key], want)
		}
	}
}

func TestReloadingKeepsThePlaceOfWhatHasNoValue(t *testing.T) {
	const text = `{"timestamp":1,"state":{"a":{"y":1,"_exists":true},"c":{"_exists":true}},` +
		`"timestamps":{"a":{"x":1,"y":1,"z":1,"_exists":1},"b":{"x":1},"c":{"_exists":1},"d":{"x":1}}}`
	s, err := document.ParseSnapshot([]byte(text))
	if err != nil || enginetest.JSON(t, s) != text {
		t.Fatalf("%s, %v", enginetest.JSON(t, s), err)
	}
	s, err = s.Replay([]document.Change{{Before: 1, Timestamp: 2, Patches: []byte(`[{"b":{"_exists":true},"a":{"z":2,"x":2}}]`)}})
	if want := `"state":{"a":{"x":2,"y":1,"z":2,"_exists":true},"b":{"_exists":true},"c":`; err != nil || !strings.Contains(enginetest.JSON(t, s), want) {
		t.Errorf("%s, %v", enginetest.JSON(t, s), err)
	}
}

func (s *scenario) wantChanges(want ...string) {
	s.Helper()
	var got []string
	for _, c := range s.state.Changes() {
		got = append(got, fmt.Sprintf("%s %s %s %s", c.Kind, c.Client, c.Subject, c.Patches))
	}
	if !slices.Equal(got, want) {
		s.Errorf("changes %q, want %q", got, want)
	}
}

func TestChangesNameTheirAuthors(t *testing.T) {
	s := newScenario(t, `{"a":{"_exists":true},"dead":{"_exists":false}}`)
	s.wantChanges()
	s.state.KeepChanges()
	s.request(&request.Request{Kind: request.AskWrite, Subject: "key", Text: []byte(`[{"a":{"n":1},"dead":{"n":1}}]`)})
	s.wantChanges(`edit server key [{"a":{"n":1}}]`)
	s.crash()
	s.reconnect("ada", 3, `{"lost":{"x":7}}`)
	s.apply(Event{Kind: Regrant, Session: "ada", Grant: Grant{Permission: ReadWrite, Subject: "17"}})
	s.apply(Event{Kind: Regrant, Session: "ada", Grant: Grant{Permission: ReadWrite, Metadata: []byte(`{"sub":"eve"}`)}})
	s.wantChanges()
	s.answers("ada", `{"lost":{"_exists":true,"x":7}}`)
	s.wantChanges(`resent ada 17 [{"lost":{"_exists":true,"x":7}}]`, `edit ada 17 [{"lost":{"x":7}}]`)
	s.limits.MaxDocumentBytes = 1
	s.edits("ada", `{"more":{"_exists":true}}`)
	s.wantChanges()
}

func (s *scenario) wantNoTraceOf(text string) {
	s.Helper()
	if all := enginetest.JSON(s, s.state.doc.Snapshot()); strings.Contains(all, text) {
		s.Errorf("the room has %s", all)
	}
}

func TestNoClientBringsErasedContentBack(t *testing.T) {
	const content = `{"a":{"_exists":true,"x":"secret"},"new":{"_exists":true,"x":"secret"},"SINGLETON/s":{"x":"secret"},"SINGLETON/t":{"x":"secret"}}`
	for name, try := range map[string]func(*scenario){
		"a patch on its way": func(s *scenario) { s.edits("present", content) },
		"offline edits": func(s *scenario) {
			s.reconnect("ada", 1, content)
			s.wantSent("ada", `"new":{"_exists":false}`)
			s.edits("ada", content)
			s.wantSent("ada", `"ack"`)
		},
		"a page that never got a timestamp": func(s *scenario) { s.reconnect("ada", 0, `{"a":{"_exists":true,"x":"secret"}}`) },
		"a resync answer": func(s *scenario) {
			s.reconnect("ada", 9, ``)
			s.wantSent("ada", `"resync"`)
			s.answers("ada", content)
			s.wantSent("ada", `"new":{"_exists":false}`)
		},
	} {
		t.Run(name, func(t *testing.T) {
			s := newScenario(t, `{"a":{"_exists":true,"x":"secret"},"SINGLETON/s":{"_exists":true,"_version":"secret"},"b":{"_exists":false,"secret":1}}`)
			s.handsOver = true
			s.reconnect("present", 1, ``)
			s.request(request.NewDelete(0))
			if a := s.request(&request.Request{Kind: request.AskErase}); !a.Guarded || a.Info.Timestamp != s.state.doc.Snapshot().Erased() {
				t.Errorf("%+v", a)
			}
			try(s)
			s.wantNoTraceOf("secret")
			if !s.state.doc.Snapshot().Deleted() {
				t.Error("the room exists again")
			}
			s.reconnect("fresh", 0, `{"c":{"_exists":true}}`)
			s.edits("fresh", `{"a":{"_exists":true,"x":1},"SINGLETON/s":{"y":2}}`)
			s.wantState(`{"a":{"x":1},"c":{},"SINGLETON/s":{"y":2}}`)
		})
	}
}

func TestTheFirstEditionRefusesTheArchivesRequests(t *testing.T) {
	s := newScenario(t, `{"a":{"_exists":true}}`)
	s.limits.old = 1
	for _, kind := range []request.Kind{request.AskErase, request.AskRecover, request.AskArchive} {
		if a := s.apply(Event{Kind: Asked, Request: &request.Request{Kind: kind}}); !errors.Is(a.Err(), request.ErrOldEdition) || a.Guarded {
			t.Errorf("%s: %+v", kind, a)
		}
	}
	s.wantState(`{"a":{}}`)
}

func TestRecover(t *testing.T) {
	const first = `{"a":{"_exists":true,"x":0,"y":0},"b":{"_exists":true}}`
	edit := func(s *scenario) {
		s.write(`{"a":{"x":1,"y":1},"b":{"_exists":false},"c":{"_exists":true},"d":{"_exists":false}}`)
	}
	remove := func(s *scenario) { s.request(request.NewDelete(0)) }
	erase := func(s *scenario) { s.request(&request.Request{Kind: request.AskErase}) }
	later := func(s *scenario) { s.write(`{"a":{"y":2}}`) }
	nothing := func(*scenario) {}
	for name, c := range map[string]struct {
		lost, since func(*scenario)
		want        string
		deleted     bool
	}{
		"edits":                    {edit, nothing, `{"a":{"x":1,"y":1},"c":{}}`, false},
		"edits under later ones":   {edit, later, `{"a":{"x":1,"y":2},"c":{}}`, false},
		"edits without an effect":  {func(s *scenario) { s.write(`{"a":{"x":0}}`) }, nothing, `{"a":{"x":0,"y":0},"b":{}}`, false},
		"edits of a missing room":  {edit, func(s *scenario) { s.state = NewState(nil, Limits{}) }, `{"a":{"x":1,"y":1},"c":{}}`, false},
		"edits of an erased room":  {edit, erase, `{}`, true},
		"a deletion":               {remove, nothing, `{}`, true},
		"a deletion under an edit": {remove, later, `{"a":{"x":0,"y":2}}`, false},
		"an erasure":               {erase, later, `{}`, true},
		"an erasure and a new room": {func(s *scenario) {
			erase(s)
			s.request(&request.Request{Kind: request.AskCreate, Text: []byte(`{"timestamp":0,"state":{"n":{"_exists":true}}}`)})
		}, later, `{"n":{}}`, false},
	} {
		t.Run(name, func(t *testing.T) {
			original := newScenario(t, first)
			c.lost(original)
			original.request(request.NewBan("eve", 1e15, "spam"))
			lost := original.state.doc.Snapshot()
			s := crashed(t, first)
			c.since(s)
			r, err := request.NewRecover(lost)
			if err != nil {
				t.Fatal(err)
			}
			a := s.request(r)
			s.wantState(c.want)
			once := s.state.doc.Snapshot()
			if a.Info.Timestamp <= lost.Timestamp() || once.Deleted() != c.deleted || len(a.Bans) != 1 || once.Erased() < lost.Erased() {
				t.Errorf("%+v with %s", a, enginetest.JSON(t, once))
			}
			if s.request(r); !s.state.doc.Snapshot().SameAs(once) {
				t.Errorf("a repeat changed %s to %s", enginetest.JSON(t, once), enginetest.JSON(t, s.state.doc.Snapshot()))
			}
		})
	}
}
