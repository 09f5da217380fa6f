package engine

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/weftsync/weft/room/protocol"
)

// randomEvent returns an event of any kind that may change a document, or false if it is malformed.
func (d *dice) randomEvent(s *State, earlier []*Snapshot) (Event, bool) {
	ask := func(r *Request, err error) (Event, bool) { return Event{Kind: Asked, Request: r}, err == nil }
	patches := strings.ReplaceAll(d.patches(d.roll(2) == 0), "_Version", "_version")
	page, text := pick(d, "ada", "bob"), ""
	switch d.roll(24) {
	case 0:
		return ask(NewDelete(0), nil)
	case 1:
		return ask(NewCreate(pick(d, earlier...)))
	case 2:
		return ask(NewRestore(Restore{Document: pick(d, earlier...)}))
	case 3:
		return ask(NewRecover(pick(d, earlier...)))
	case 4:
		return ask(&Request{Kind: pick(d, AskErase, AskInfo, AskInfo)}, nil)
	case 5, 6, 7, 8:
		return ask(&Request{Kind: AskWrite, Text: []byte(patches)}, nil)
	case 9, 10:
		return Event{Kind: pick(d, Join, Join, Regrant), Session: page, Client: page, Grant: Grant{Permission: ReadWrite}}, true
	case 11, 12, 13:
		text = fmt.Sprintf(`{"type":"reconnect","protocolVersion":2,"lastTimestamp":%d,"documentPatches":%s}`, s.doc.timestamp+int64(d.roll(3)), patches)
	case 14, 15, 16:
		text = fmt.Sprintf(`{"type":"patch","messageId":"a-resync-1","documentPatches":%s}`, patches)
	case 17:
		text = d.message()
	default:
		text = fmt.Sprintf(`{"type":"patch","documentPatches":%s}`, patches)
	}
	m, err := protocol.NewParser(protocol.Limits{}).Parse([]byte(text))
	return Event{Kind: Received, Session: page, Message: m}, err == nil
}

func TestSnapshotPlusChangesIsTheNextSnapshot(t *testing.T) {
	kinds := map[ChangeKind]int{}
	for seed := range uint64(15) {
		d, now := seeded(seed, 12_000), int64(1e14)
		s := NewState(nil, Limits{FirstRules: seed%5 == 0, MaxDocumentBytes: pick(d, 0, 0, 8000)})
		s.KeepChanges()
		earlier := []*Snapshot{s.doc.Snapshot()}
		for !d.over() {
			now += 10 * clockSecond
			if d.roll(40) == 0 { // a crash
				s = RestoreState(pick(d, earlier...).Forget(now-1), nil, s.limits)
				s.KeepChanges()
			}
			e, ok := d.randomEvent(s, earlier)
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
				if c.State != nil && c.Timestamp == after.timestamp && snapshotText(t, c.State.AsRead(nil)) != snapshotText(t, after.AsRead(nil)) {
					t.Fatalf("seed %d: %s carries another state than it left", seed, c.Kind)
				}
			}
			got, err := before.Replay(changes)
			if slices.ContainsFunc(changes, func(c Change) bool { return c.Patches == nil }) {
				if k := changes[0].Kind; !errors.Is(err, ErrBadSnapshot) || k != ChangeErase && k != ChangeImport {
					t.Fatalf("seed %d: %s without patches: %v", seed, k, err)
				}
				continue
			}
			if len(changes) == 1 {
				checkTouched(t, &changes[0], before, after)
			}
			if len(changes) > 0 && len(before.forgotten) < maxForgotten {
				checkReplayOfText(t, before, changes, after)
			}
			if err == nil {
				got, err = got.WithExtras(after.Extras())
			}
			if err != nil {
				t.Fatalf("seed %d: %v", seed, err)
			}
			if got, want := snapshotText(t, got), snapshotText(t, after); got != want {
				t.Fatalf("seed %d: from %s\nwith %+v\nto  %s\nnot %s", seed, snapshotText(t, before), changes, got, want)
			}
		}
	}
	if len(kinds) != 6 {
		t.Errorf("only these kinds of change were tried: %v", kinds)
	}
}

// checkReplayOfText replays changes as an archive does: from a snapshot's text.
func checkReplayOfText(t *testing.T, before *Snapshot, changes []Change, after *Snapshot) {
	t.Helper()
	got, err := ParseSnapshot([]byte(snapshotText(t, before)))
	if err == nil {
		got, err = got.Replay(changes)
	}
	if err != nil {
		t.Fatal(err)
	}
	if got, want := snapshotText(t, got.AsRead(nil)), snapshotText(t, after.AsRead(nil)); got != want {
		t.Fatalf("from %s\nwith %s\nto  %s\nnot %s", snapshotText(t, before), changes[0].Patches, got, want)
	}
}

func checkTouched(t *testing.T, c *Change, before, after *Snapshot) {
	t.Helper()
	touched, err := c.Touched()
	if err != nil {
		t.Fatal(err)
	}
	earlier := before.Document()
	for _, now := range after.components() {
		was, is, want := earlier.liveComponent([]byte(now.key)) != nil, now.kind == live, Touch(0)
		switch {
		case is && !was:
			want = TouchCreated
		case was && !is:
			want = TouchDeleted
		case is && (now.changedAfter(before.timestamp) || touched[now.key] != 0): // an entry may have no fields
			want = TouchChanged
		}
		if touched[now.key] != want {
			t.Fatalf("%s of %s is touched as %d, want %d", now.key, c.Patches, touched[now.key], want)
		}
	}
}

func TestReloadingKeepsThePlaceOfWhatHasNoValue(t *testing.T) {
	const text = `{"timestamp":1,"state":{"a":{"y":1,"_exists":true},"c":{"_exists":true}},` +
		`"timestamps":{"a":{"x":1,"y":1,"z":1,"_exists":1},"b":{"x":1},"c":{"_exists":1},"d":{"x":1}}}`
	s, err := ParseSnapshot([]byte(text))
	if err != nil || snapshotText(t, s) != text {
		t.Fatalf("%s, %v", snapshotText(t, s), err)
	}
	s, err = s.Replay([]Change{{Before: 1, Timestamp: 2, Patches: []byte(`[{"b":{"_exists":true},"a":{"z":2,"x":2}}]`)}})
	if want := `"state":{"a":{"x":2,"y":1,"z":2,"_exists":true},"b":{"_exists":true},"c":`; err != nil || !strings.Contains(snapshotText(t, s), want) {
		t.Errorf("%s, %v", snapshotText(t, s), err)
	}
}

func (s *story) changed(want ...string) {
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
	s := tell(t, `{"a":{"_exists":true},"dead":{"_exists":false}}`)
	s.changed()
	s.state.KeepChanges()
	s.ask(&Request{Kind: AskWrite, Subject: "key", Text: []byte(`[{"a":{"n":1},"dead":{"n":1}}]`)})
	s.changed(`edit server key [{"a":{"n":1}}]`)
	s.crash()
	s.returns("ada", 3, `{"lost":{"x":7}}`)
	s.apply(Event{Kind: Regrant, Session: "ada", Grant: Grant{Permission: ReadWrite, Subject: "17"}})
	s.apply(Event{Kind: Regrant, Session: "ada", Grant: Grant{Permission: ReadWrite, Metadata: []byte(`{"sub":"eve"}`)}})
	s.changed()
	s.answers("ada", `{"lost":{"_exists":true,"x":7}}`)
	s.changed(`resent ada 17 [{"lost":{"_exists":true,"x":7}}]`, `edit ada 17 [{"lost":{"x":7}}]`)
	s.limits.MaxDocumentBytes = 1
	s.edits("ada", `{"more":{"_exists":true}}`)
	s.changed()
}

func (s *story) keepsNo(text string) {
	s.Helper()
	if all := snapshotText(s, s.state.doc.Snapshot()); strings.Contains(all, text) {
		s.Errorf("the room has %s", all)
	}
}

func TestNoPageBringsErasedContentBack(t *testing.T) {
	const content = `{"a":{"_exists":true,"x":"secret"},"new":{"_exists":true,"x":"secret"},"SINGLETON/s":{"x":"secret"},"SINGLETON/t":{"x":"secret"}}`
	for name, try := range map[string]func(*story){
		"a patch on its way": func(s *story) { s.edits("present", content) },
		"offline edits": func(s *story) {
			s.returns("ada", 1, content)
			s.hears("ada", `"new":{"_exists":false}`)
			s.edits("ada", content)
			s.hears("ada", `"ack"`)
		},
		"a page that never got a timestamp": func(s *story) { s.returns("ada", 0, `{"a":{"_exists":true,"x":"secret"}}`) },
		"a resync answer": func(s *story) {
			s.returns("ada", 9, ``)
			s.hears("ada", `"resync"`)
			s.answers("ada", content)
			s.hears("ada", `"new":{"_exists":false}`)
		},
	} {
		t.Run(name, func(t *testing.T) {
			s := tell(t, `{"a":{"_exists":true,"x":"secret"},"SINGLETON/s":{"_exists":true,"_version":"secret"},"b":{"_exists":false,"secret":1}}`)
			s.handsOver = true
			s.returns("present", 1, ``)
			s.ask(NewDelete(0))
			if a := s.ask(&Request{Kind: AskErase}); !a.Guarded || a.Info.Timestamp != s.state.doc.Snapshot().Erased() {
				t.Errorf("%+v", a)
			}
			try(s)
			s.keepsNo("secret")
			if !s.state.doc.Snapshot().Deleted() {
				t.Error("the room exists again")
			}
			s.returns("fresh", 0, `{"c":{"_exists":true}}`)
			s.edits("fresh", `{"a":{"_exists":true,"x":1},"SINGLETON/s":{"y":2}}`)
			s.has(`{"a":{"x":1},"c":{},"SINGLETON/s":{"y":2}}`)
		})
	}
}

func TestFirstRulesRefuseTheArchivesRequests(t *testing.T) {
	s := tell(t, `{"a":{"_exists":true}}`)
	s.limits.FirstRules = true
	for _, kind := range []RequestKind{AskErase, AskRecover, AskArchive} {
		if a := s.apply(Event{Kind: Asked, Request: &Request{Kind: kind}}); !errors.Is(a.Err(), ErrUpgrading) || a.Guarded {
			t.Errorf("%s: %+v", kind, a)
		}
	}
	s.has(`{"a":{}}`)
}

func TestRecover(t *testing.T) {
	const first = `{"a":{"_exists":true,"x":0,"y":0},"b":{"_exists":true}}`
	edit := func(s *story) {
		s.write(`{"a":{"x":1,"y":1},"b":{"_exists":false},"c":{"_exists":true},"d":{"_exists":false}}`)
	}
	remove := func(s *story) { s.ask(NewDelete(0)) }
	erase := func(s *story) { s.ask(&Request{Kind: AskErase}) }
	later := func(s *story) { s.write(`{"a":{"y":2}}`) }
	nothing := func(*story) {}
	for name, c := range map[string]struct {
		lost, since func(*story)
		want        string
		deleted     bool
	}{
		"edits":                    {edit, nothing, `{"a":{"x":1,"y":1},"c":{}}`, false},
		"edits under later ones":   {edit, later, `{"a":{"x":1,"y":2},"c":{}}`, false},
		"edits without an effect":  {func(s *story) { s.write(`{"a":{"x":0}}`) }, nothing, `{"a":{"x":0,"y":0},"b":{}}`, false},
		"edits of a missing room":  {edit, func(s *story) { s.state = NewState(nil, Limits{}) }, `{"a":{"x":1,"y":1},"c":{}}`, false},
		"edits of an erased room":  {edit, erase, `{}`, true},
		"a deletion":               {remove, nothing, `{}`, true},
		"a deletion under an edit": {remove, later, `{"a":{"x":0,"y":2}}`, false},
		"an erasure":               {erase, later, `{}`, true},
		"an erasure and a new room": {func(s *story) {
			erase(s)
			s.ask(&Request{Kind: AskCreate, Text: []byte(`{"timestamp":0,"state":{"n":{"_exists":true}}}`)})
		}, later, `{"n":{}}`, false},
	} {
		t.Run(name, func(t *testing.T) {
			original := tell(t, first)
			c.lost(original)
			original.ask(NewBan("eve", 1e15, "spam"))
			lost := original.state.doc.Snapshot()
			s := crashed(t, first)
			c.since(s)
			r, err := NewRecover(lost)
			if err != nil {
				t.Fatal(err)
			}
			a := s.ask(r)
			s.has(c.want)
			once := s.state.doc.Snapshot()
			if a.Info.Timestamp <= lost.timestamp || once.Deleted() != c.deleted || len(a.Bans) != 1 || once.Erased() < lost.Erased() {
				t.Errorf("%+v with %s", a, snapshotText(t, once))
			}
			if s.ask(r); !s.state.doc.Snapshot().SameAs(once) {
				t.Errorf("a repeat changed %s to %s", snapshotText(t, once), snapshotText(t, s.state.doc.Snapshot()))
			}
		})
	}
}
