package history_test

import (
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"reflect"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/weftsync/weft/internal/engine/document"
	"github.com/weftsync/weft/internal/testutil/race"
	"github.com/weftsync/weft/room"
	"github.com/weftsync/weft/room/history"
)

// play writes steps of the form "who patch", in which + and - stand for _exists.
func (s *site) play(steps ...string) {
	for _, step := range steps {
		who, patch, _ := strings.Cut(step, " ")
		s.write(who, "%s", strings.NewReplacer("+", `"_exists":true`, "-", `"_exists":false`).Replace(patch))
	}
}

func TestRevert(t *testing.T) {
	const shape, edited = `{"e/P":{+,"x":0,"y":0},"e/C":{+,"c":0}}`, `{"e/C":{"c":0},"e/P":{"x":2,"y":0}}`
	for name, c := range map[string]struct {
		steps         []string
		want, skipped string
	}{
		"field by field": {
			[]string{"b " + shape, `a {"e/P":{"x":1,"y":1}}`, `b {"e/P":{"y":2}}`}, `{"e/C":{"c":0},"e/P":{"x":0,"y":2}}`, "e/P",
		},
		"a reference and its target that have both come back": {
			[]string{`b {"e/P":{+},"r/P":{+,"to":"e"}}`, `a {"r/P":{"to":null}}`, `b {"e/P":{-}}`, `a {"e/P":{+},"r/P":{"to":"e"}}`}, `{"e/P":{},"r/P":{"to":"e"}}`, "e/P",
		},
		"the author wrote again":      {[]string{`b {"k":{+,"x":0}}`, `a {"k":{"x":1}}`, `b {"k":{"x":2}}`, `a {"k":{"x":3}}`}, `{"k":{"x":2}}`, ""},
		"a deletion of others' edits": {[]string{`b {"k":{+,"x":0,"y":0}}`, `a {"k":{"y":1}}`, `b {"k":{"x":2}}`, `a {"k":{-}}`}, `{"k":{"x":2,"y":0}}`, ""},
		"a creation":                  {[]string{"a " + shape, `a {"e/P":{"x":1}}`, `b {"f/P":{+}}`}, `{"f/P":{}}`, ""},
		"a creation that was edited":  {[]string{"a " + shape, `b {"e/P":{"x":2}}`}, edited, "e/C e/P"},
		"edited, and then deleted":    {[]string{"a " + shape, `b {"e/P":{"x":2}}`, `a {"e/P":{-},"e/C":{-}}`}, edited, "e/C e/P"},
		"an entity that was added to": {[]string{`a {"e/P":{+}}`, `b {"e/C":{+}}`}, `{"e/C":{},"e/P":{}}`, "e/P"},
		"an addition to an entity":    {[]string{`b {"e/P":{+,"x":0}}`, `a {"e/C":{+}}`, `b {"e/P":{"x":2}}`}, `{"e/P":{"x":2}}`, ""},
		"a creation that was deleted": {[]string{`a {"k":{+}}`, `b {"k":{-}}`}, `{}`, ""},
		"an edit that was deleted":    {[]string{`b {"k":{+,"x":0}}`, `a {"k":{"x":1}}`, `b {"k":{-}}`}, `{}`, "k"},
		"deleted and created again":   {[]string{`b {"k":{+,"x":0}}`, `a {"k":{-}}`, `b {"k":{+,"y":2}}`}, `{"k":{"y":2}}`, "k"},
		"an update of the deleted":    {[]string{`b {"k":{+,"x":0}}`, `a {"k":{-}}`, `b {"k":{"x":2}}`}, `{"k":{"x":0}}`, ""},
		"the rest was deleted":        {[]string{"b " + shape, `a {"e/C":{-}}`, `b {"e/P":{-}}`}, `{}`, "e/C"},
		"an added field":              {[]string{`b {"k":{+,"x":0}}`, `a {"k":{"y":1}}`, `b {"k":{"x":2}}`}, `{"k":{"x":2}}`, ""},
		"buffers": {[]string{
			`b {"k":{+,"p":[` + strings.Repeat("0,", 200) + `0],"q":[0]}}`, `b {"k":{"p":{"__buf":1,"len":200,"runs":[[0,[5]]]}}}`,
			`a {"k":{"p":{"__buf":1,"len":300,"runs":[[0,[1]]]},"q":{"__buf":1,"len":2,"runs":[[1,[1]]]}}}`, `b {"k":{"q":{"__buf":1,"len":2,"runs":[[0,[2]]]}}}`,
		}, `{"k":{"p":[5` + strings.Repeat(",0", 199) + `],"q":[2,1]}}`, "k"},
		"singletons": {
			[]string{`b {"SINGLETON/s":{+,"x":0}}`, `a {"SINGLETON/s":{"x":1,"y":1},"SINGLETON/t":{+}}`, `b {"k":{+}}`},
			`{"SINGLETON/s":{"x":0,"y":1},"SINGLETON/t":{},"k":{}}`, "",
		},
		"a singleton that the author made": {
			[]string{`a {"SINGLETON/s":{+,"x":0}}`, `b {"SINGLETON/s":{"x":1}}`, `a {"SINGLETON/s":{"x":2}}`, `c {"SINGLETON/s":{"x":3}}`},
			`{"SINGLETON/s":{"x":3}}`, "SINGLETON/s",
		},
		"a frame that holds a note": {
			[]string{`a {"f/B":{+},"f/F":{+},"j/B":{+}}`, `b {"n/B":{+,"in":"f"}}`}, `{"f/B":{},"f/F":{},"n/B":{"in":"f"}}`, "f/B f/F",
		},
		"a chain of frames": {
			[]string{`a {"f/B":{+,"in":"g"},"g/B":{+,"in":"h"},"h/B":{+},"j/B":{+,"in":"h"}}`, `b {"n/B":{+,"in":"f"}}`},
			`{"f/B":{"in":"g"},"g/B":{"in":"h"},"h/B":{},"n/B":{"in":"f"}}`, "f/B g/B h/B",
		},
		"the frame of a note that was edited": {
			[]string{`a {"f/B":{+},"n/B":{+,"in":"f"}}`, `b {"n/B":{"x":1}}`}, `{"f/B":{},"n/B":{"in":"f","x":1}}`, "f/B n/B",
		},
		"references in a singleton's list": {
			[]string{`b {"SINGLETON/s":{+}}`, `a {"f/B":{+},"g/B":{+},"j/B":{+}}`, `b {"SINGLETON/s":{"l":["f",{"j":"g"}]}}`},
			`{"SINGLETON/s":{"l":["f",{"j":"g"}]},"f/B":{},"g/B":{}}`, "f/B g/B",
		},
		"a singleton that cannot lose its reference": {[]string{`a {"f/B":{+},"SINGLETON/s":{+,"to":"f"}}`}, `{"SINGLETON/s":{"to":null}}`, ""},
		"a reference that was taken away": {
			[]string{`a {"f/B":{+}}`, `b {"n/B":{+,"in":"f"}}`, `c {"n/B":{"in":null}}`, `a {"f/B":{"x":1}}`}, `{"n/B":{"in":null}}`, "",
		},
		"what was referred to has gone": {
			[]string{`b {"f/B":{+},"n/B":{+,"in":"f"},"n/C":{+},"p/B":{+,"to":"n"},"q/B":{+}}`, `a {"n/B":{-},"n/C":{-},"p/B":{-},"q/B":{-}}`, `b {"f/B":{-}}`},
			`{"q/B":{}}`, "n/B n/C p/B",
		},
		"the former frame has gone": {
			[]string{`b {"f/B":{+},"n/B":{+,"in":"f","x":0}}`, `a {"g/B":{+},"n/B":{"in":"g","x":1}}`, `b {"f/B":{-}}`},
			`{"g/B":{},"n/B":{"in":"g","x":1}}`, "g/B n/B",
		},
		"migrated since": {
			[]string{`b {"k":{+,"_version":"1","x":0}}`, `a {"k":{"x":1}}`, `b {"k":{+,"_version":"2","x":1}}`}, `{"k":{"_version":"2","x":1}}`, "k",
		},
		"migrated between two edits": {
			[]string{`b {"k":{+,"_version":"1","x":0}}`, `a {"k":{"x":1}}`, `b {"k":{+,"_version":"2","x":1}}`, `a {"k":{"x":2}}`}, `{"k":{"_version":"2","x":1}}`, "k",
		},
		"edited since the author's migration": {
			[]string{`b {"k":{+,"_version":"1","x":0}}`, `a {"k":{+,"_version":"2","x":0}}`, `b {"k":{"x":2}}`}, `{"k":{"_version":"2","x":2}}`, "k",
		},
	} {
		for _, races := range []bool{false, true} { // the last step comes after the history was read
			last := len(c.steps) - 1
			if races && c.steps[last][0] == 'a' {
				continue
			}
			t.Run(fmt.Sprint(name, "/", races), func(t *testing.T) {
				s, by := newInterceptedSite(t)
				s.play(c.steps[:last]...)
				if by.afterScan = func() { s.play(c.steps[last]) }; !races {
					once(&by.afterScan)
				}
				r := history.Revert{Subject: "a", Key: "k"}
				first := must(s.Revert(s.ctx, "r", r))
				s.holds(c.want)
				if got := strings.Join(first.Skipped, " "); got != c.skipped {
					t.Errorf("skipped %q, want %q", got, c.skipped)
				}
				r.Key = ""
				if again := must(s.Revert(s.ctx, "r", r)); again.Restored != (history.Restored{Timestamp: first.Timestamp}) || strings.Join(again.Skipped, " ") != c.skipped {
					t.Errorf("a second revert: %+v", again)
				}
				s.play(`a {"later":{+}}`, `b {"later":{"x":1}}`)
				r.Key = "k"
				if retried := must(s.Revert(s.ctx, "r", r)); !reflect.DeepEqual(retried, first) {
					t.Errorf("a retry: %+v, want %+v", retried, first)
				}
			})
		}
	}
}

func TestUndoneWorkDoesNotBlockARevert(t *testing.T) {
	const base, edited = `{"k/N":{"x":0}}`, `{"k/N":{"x":1}}`
	for want, stories := range map[string][]string{
		base: {
			`a {"k/N":{"x":1}}; b {"k/N":{"x":2}}; c {"k/N":{"x":3}}; revert b; revert c; revert a; revert b; revert a`,
			`a {"k/N":{"x":1}}; restore 1; revert admin 3; revert a`,
			`a {"k/N":{"x":1}}; restore 1; restore 2; revert a`,
			`a {"k/N":{"x":1}}; b {"k/N":{"x":1}}; revert a`,
			`a {"k/N":{"x":1}}; b {"k/N":{"x":2}}; b {"k/N":{"x":1}}; revert a`,
			`a {"k/N":{-}}; b {"k/N":{-}}; revert a`,
			`a {"j/N":{+}}; b {"j/N":{-}}; revert b; revert a; revert b`,
			`a {"f/N":{+},"k/N":{"in":"f"}}; b {"k/N":{-}}; revert a; revert b; revert a`,
		},
		edited: {
			`a {"k/N":{"x":1}}; revert a; revert admin 3`,
			`a {"k/N":{"x":1}}; b {"k/N":{"x":2}}; c {"k/N":{"x":1}}; revert a`,
		},
		`{"j/N":{},"k/N":{"x":0}}`: {`a {"j/N":{+}}; b {"j/N":{-}}; revert b; revert admin 4; revert b`},
	} {
		for _, story := range stories {
			t.Run(story, func(t *testing.T) {
				s := newSite(t)
				s.play(`owner {"k/N":{+,"x":0}}`)
				s.tell(story)
				s.holds(want)
			})
		}
	}
}

func TestNoRevertIsBlockedForGood(t *testing.T) {
	for _, story := range []string{
		`b {"f/N":{+}}; b {"g/N":{+,"to":"f"}}; a {"g/N":{"to":null}}; revert b; revert a; revert b`,
		`b {"f/N":{+}}; b {"g/N":{+,"to":"f"}}; a {"g/N":{"to":"box"}}; revert b; revert a; revert b`,
		`a {"g/N":{+,"x":1}}; c {"g/N":{-}}; b {"g/N":{+,"x":2}}; revert b; revert c; revert a`,
		`b {"arrow/N":{-}}; revert b; admin {"arrow/N":{-}}; revert b`,
		`c {"arrow/N":{-}}; b {"box/N":{-}}; a {"arrow/N":{+,"to":null}}; a {"box/N":{+}}; revert a; revert c; revert b; revert c`,
	} {
		t.Run(story, func(t *testing.T) {
			s := newSite(t)
			s.tell(`owner {"box/N":{+},"arrow/N":{+,"to":"box"}}; ` + story)
			s.holds(`{"arrow/N":{"to":"box"},"box/N":{}}`)
		})
	}
}

func TestRevertKeepsTheRestOfAnEntityThatIsReferredTo(t *testing.T) {
	s := newSite(t)
	s.tell(`c {"f/B":{+},"g/B":{+},"n/B":{+,"in":"f"}}; a {"f/C":{+},"g/C":{+}}; b {"f/B":{-},"g/B":{-}}; revert a`)
	s.holds(`{"f/C":{},"n/B":{"in":"f"}}`)
}

func TestRevertListsALostReference(t *testing.T) {
	s := newSite(t)
	s.tell(`b {"f/N":{+}}; c {"n/N":{+,"in":"f"}}; a {"n/N":{-}}; revert b`)
	if done := must(s.Revert(s.ctx, "r", history.Revert{Subject: "a"})); !slices.Equal(done.Skipped, []string{"n/N"}) {
		t.Errorf("%+v", done)
	}
	s.holds(`{"n/N":{"in":null}}`)
}

func TestRevertInARoomThatIsFullOfDeletions(t *testing.T) {
	s := newSiteWith(t, room.Config{Limits: room.Limits{MaxDocumentBytes: 128 << 10}})
	note := `{"_exists":true,"text":"` + strings.Repeat("x", 1000) + `"}`
	s.write("b", "%s", each(80, note))
	before := s.live()
	s.play("a " + each(80, "{-}"))
	for round, full := 0, false; !full; round++ {
		for _, fields := range []string{note, `{"_exists":false}`} {
			junk := strings.ReplaceAll(each(10, fields), "/", fmt.Sprintf(".%d/", round))
			_, err := s.host.Write(history.WithSubject(s.ctx, "a"), "r", room.Write{Patches: []byte("[" + junk + "]")})
			full = full || err != nil
		}
	}
	s.tell("revert a")
	s.holds(before)
}

// tell is like play, but also knows "restore N", "revert WHOM [N]", "delete WHO" and "create". N counts the changes.
func (s *site) tell(story string) {
	admin := history.WithSubject(s.ctx, "admin")
	for step := range strings.SplitSeq(story, "; ") {
		words := strings.Fields(step)
		var at history.Moment
		if n, err := strconv.ParseInt(words[len(words)-1], 10, 64); err == nil {
			at = s.nth(n)
		}
		switch words[0] {
		case "restore":
			must(s.Restore(admin, "r", history.Restore{At: at}))
		case "revert":
			must(s.Revert(admin, "r", history.Revert{Subject: words[1], Span: history.Span{From: at}}))
		case "delete":
			must(0, s.host.Delete(history.WithSubject(s.ctx, words[1]), "r", 0))
		case "create":
			must(s.host.Create(s.ctx, "r", nil))
		default:
			s.play(step)
		}
	}
}

func TestRevertTakesNothingFromAnEarlierRoom(t *testing.T) {
	for story, want := range map[string]string{
		`delete b; create; revert a`:                              `{}`,
		`delete a; create; revert a`:                              `{}`,
		`delete b; create; b {"n":{+}}; a {"j":{+}}; revert a`:    `{"n":{}}`,
		`delete a; create; a {"k":{+,"x":2}}; revert a; revert a`: `{}`,
		`delete b; restore 2; revert a`:                           `{"k":{"x":0},"l":{}}`,
		`delete b; create; b {"n":{+}}; restore 2; revert a`:      `{"k":{"x":0}}`,
	} {
		t.Run(story, func(t *testing.T) {
			s := newSite(t)
			s.tell(`b {"k":{+,"x":0},"l":{+}}; a {"k":{"x":1},"l":{-}}; ` + story)
			s.holds(want)
		})
	}
}

func TestRevertUndoesWhatTheAuthorHasResent(t *testing.T) {
	s, by := newInterceptedSite(t)
	s.play(`b {"k":{+}}`, `a {"k":{-},"j":{+}}`)
	by.edit = func(s *history.Stretch) bool {
		s.Changes[1].Kind = document.ChangeResent
		return true
	}
	s.tell("revert a")
	s.holds(`{"k":{}}`)
}

func TestRevertSelectsChanges(t *testing.T) {
	s := newSite(t)
	s.play(`b {"k":{+,"v":0,"w":0,"x":0,"y":0,"z":0}}`, `a {"k":{"v":1}}`, `a {"k":{"w":1}}`, `a {"k":{"x":1,"y":1}}`, `a {"k":{"y":2}}`, `c {"k":{"z":1}}`)
	r := history.Revert{Span: history.Span{From: s.nth(3), To: s.nth(4)}, Author: "a-tab", DryRun: true}
	want := history.Reverted{Restored: history.Restored{Timestamp: s.first + 5, Changed: 1}, Skipped: []string{"k"}}
	if done := must(s.Revert(s.ctx, "r", r)); !reflect.DeepEqual(done, want) {
		t.Errorf("a dry run: %+v", done)
	}
	r.DryRun = false
	must(s.Revert(history.WithSubject(s.ctx, "admin"), "r", r))
	s.holds(`{"k":{"v":1,"w":0,"x":0,"y":2,"z":1}}`)
	if it := s.lastItem(); it.Kind != "revert" || it.Subject != "admin" || it.From != s.first+6 {
		t.Errorf("the history has %+v", it)
	}
	must(s.Revert(s.ctx, "r", history.Revert{Subject: "c"})) // the first has sent z along, but not changed it
	must(s.Revert(s.ctx, "r", history.Revert{Subject: "admin"}))
	s.holds(`{"k":{"v":1,"w":1,"x":1,"y":2,"z":0}}`)

	if done := must(s.Revert(s.ctx, "r", history.Revert{Subject: "a", Author: "b-tab"})); !reflect.DeepEqual(done, history.Reverted{Restored: history.Restored{Timestamp: s.first + 8}}) {
		t.Errorf("nobody: %+v", done)
	}
	for want, r := range map[error]history.Revert{
		history.ErrNoAuthor:  {},
		history.ErrBackwards: {Subject: "a", Span: history.Span{From: s.nth(2), To: s.nth(1)}},
		room.ErrChanged:      {Subject: "a", If: new(int64)},
	} {
		if _, err := s.Revert(s.ctx, "r", r); !errors.Is(err, want) {
			t.Errorf("%v, want %v", err, want)
		}
	}
}

func TestRevertOfARoomsDeletion(t *testing.T) {
	s := newSite(t)
	s.play(`b {"k":{+},"l":{+},"SINGLETON/s":{+,"_version":"1"}}`, `c {"l":{-}}`)
	must(0, s.host.Delete(history.WithSubject(s.ctx, "a"), "r", time.Hour))
	if _, err := s.Revert(s.ctx, "r", history.Revert{Subject: "c"}); !errors.Is(err, room.ErrNoRoom) {
		t.Errorf("a room that someone else has deleted: %v", err)
	}
	must(s.Revert(s.ctx, "r", history.Revert{Subject: "a"}))
	s.holds(`{"SINGLETON/s":{"_version":"1"},"k":{}}`)
}

func TestRevertOfAnImportAndAfterOne(t *testing.T) {
	s := newSite(t)
	doc := must(room.ParseSnapshot([]byte(`{"timestamp":7,"state":{"k":{"x":0},"l":{}}}`)))
	must(s.host.Create(history.WithSubject(s.ctx, "importer"), "i", doc))
	must(s.host.Write(history.WithSubject(s.ctx, "a"), "i", room.Write{Patches: []byte(`[{"k":{"x":1}}]`)}))
	if done := must(s.Revert(s.ctx, "i", history.Revert{Subject: "a", DryRun: true})); done.Changed != 1 {
		t.Errorf("an edit: %+v", done)
	}
	if done := must(s.Revert(s.ctx, "i", history.Revert{Subject: "importer"})); done.Deleted != 1 || !slices.Equal(done.Skipped, []string{"k"}) {
		t.Errorf("the import: %+v", done)
	}
}

func TestRevertLeavesWhatHasNoKnownAuthor(t *testing.T) {
	for _, kind := range []document.ChangeKind{document.ChangeResent, history.KindGap} {
		skipped := map[document.ChangeKind][]string{document.ChangeResent: {"k", "l"}, history.KindGap: {"k"}}[kind]
		for _, last := range []string{"a", "b"} {
			s, by := newInterceptedSite(t)
			s.play(`b {"k":{+,"x":0,"y":0}}`, `a {"k":{"x":1,"y":1}}`, `a {"k":{"y":2},"l":{+}}`, last+` {"m":{+}}`)
			by.edit = func(s *history.Stretch) bool {
				for i := range s.Changes { // as a client without a subject may call itself
					s.Changes[i].Client, s.Changes[i].Subject = strings.Replace(s.Changes[i].Client, "a-tab", "server", 1), ""
				}
				if s.Changes[2].Kind = kind; kind == history.KindGap {
					s.Changes[2].Patches = nil
				}
				return true
			}
			if done := must(s.Revert(s.ctx, "r", history.Revert{Author: "server"})); !slices.Equal(done.Skipped, skipped) {
				t.Errorf("%s: %+v", kind, done)
			}
			s.holds(`{"k":{"x":0,"y":2},"l":{}` + map[string]string{"a": `}`, "b": `,"m":{}}`}[last])
		}
	}
}

func TestRevertSkipsWhatFollowsAGapWithoutAState(t *testing.T) {
	s, by := newInterceptedSite(t)
	s.play(`a {"before":{+}}`, `b {"gap":{+}}`, `a {"k":{+}}`, `b {"l":{+}}`, `a {"m":{+}}`, `a {"after":{+}}`, `a {"last":{+}}`)
	by.edit = func(s *history.Stretch) bool {
		s.Changes[1].Kind, s.Changes[1].Patches = history.KindGap, nil
		return true
	}
	at := s.nth
	by.moments = map[history.Moment]history.Moment{at(2): at(1), at(3): at(1), at(4): at(1)} // the next snapshot is at 5
	if done := must(s.Revert(s.ctx, "r", history.Revert{Subject: "a"})); !slices.Equal(done.Skipped, []string{"k", "m"}) {
		t.Errorf("%+v", done)
	}
	s.holds(`{"gap":{},"k":{},"l":{},"m":{}}`)
}

func TestRevertNeedsEveryChangeOfItsSpan(t *testing.T) {
	s, by := newInterceptedSite(t)
	s.play(`b {"k":{+,"text":""}}`)
	for i := range 20 {
		s.write("a", `{"k":{"text":"%d%s"}}`, i, strings.Repeat("x", 50_000))
	}
	since := func(from history.Moment) history.Revert {
		return history.Revert{Span: history.Span{From: from}, Subject: "a", DryRun: true}
	}
	by.edit = func(s *history.Stretch) bool { return s.First > 1 }
	began := must(s.List(s.ctx, "r", history.Query{})).Oldest.Time
	for _, from := range []history.Moment{{}, s.nth(2), history.Time(began)} {
		_, err := s.Revert(s.ctx, "r", since(from))
		gone, is := errors.AsType[*history.GoneError](err)
		if !is {
			t.Fatalf("from %v: %v", from, err)
		}
		if done := must(s.Revert(s.ctx, "r", since(history.Timestamp(gone.Oldest.Timestamp)))); done.Changed != 1 {
			t.Errorf("from the oldest change: %+v", done)
		}
	}
	by.edit = nil
	must(s.Revert(s.ctx, "r", history.Revert{Subject: "a"}))
	s.holds(`{"k":{"text":""}}`)
}

// step is one change of one component. Nil stands for a deleted one.
type step struct {
	undone        bool
	key           string
	before, after map[string]any
}

// modelRevert undoes steps one at a time, newest first, each in the fields that no later step keeps.
func modelRevert(doc components, steps []step) {
	kept := map[[2]string]bool{}
	for i, st := range slices.Backward(steps) {
		whole := st.before == nil || st.after == nil
		for _, earlier := range slices.Backward(steps[:i]) { // an edit keeps a creation that it builds on
			if earlier.key == st.key && !st.undone {
				if !earlier.undone {
					break
				}
				whole = earlier.before == nil || st.before == nil || st.after == nil
			}
		}
		for _, field := range []string{"_exists", "x", "y", "z"} {
			switch place := [2]string{st.key, field}; {
			case !st.undone:
				kept[place] = kept[place] || whole || st.before[field] != st.after[field]
			case !kept[place] && st.before[field] == nil:
				delete(doc[st.key], field)
			case !kept[place]:
				doc[st.key][field] = st.before[field]
			}
		}
	}
}

func TestRevertAgreesWithAModel(t *testing.T) {
	race.Skip(t)
	for seed := range uint64(150) {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			s, by := newInterceptedSite(t)
			random, doc := rand.New(rand.NewPCG(seed, 0)), components{"k": {}, "l": {}, "m": {}}
			from := 1 + random.Int64N(10)
			to := min(from+random.Int64N(16), 20)
			var steps []step
			deleter := map[string]string{}
			act := func(who string) {
				st := step{key: string("klm"[random.IntN(3)])}
				if next := int64(len(steps) + 1); who != "a" || next < from || next > to || deleter[st.key] == "a" {
					who = fmt.Sprint("b", next) // the model knows of nobody who takes back their own work
				}
				delete(deleter, st.key)
				patch := map[string]any{string("xyz"[random.IntN(3)]): len(steps)}
				if len(doc[st.key]) == 0 {
					patch["_exists"] = true
				} else {
					st.before = maps.Clone(doc[st.key])
				}
				if maps.Copy(doc[st.key], patch); st.before != nil && random.IntN(5) == 0 {
					patch, doc[st.key], deleter[st.key] = map[string]any{"_exists": false}, map[string]any{}, who
				} else {
					st.after = maps.Clone(doc[st.key])
				}
				s.write(who, "%s", must(json.Marshal(components{st.key: patch})))
				at := int64(len(steps) + 1)
				st.undone = who == "a" && from <= at && at <= to
				steps = append(steps, st)
			}
			for range 20 {
				act(string("aab"[random.IntN(3)]))
			}
			by.afterScan = func() {
				for range random.IntN(3) {
					act("b")
				}
			}
			must(s.Revert(s.ctx, "r", history.Revert{Span: history.Span{From: s.nth(from), To: s.nth(to)}, Subject: "a"}))
			modelRevert(doc, steps)
			for key, c := range doc {
				if c["_exists"] == nil {
					delete(doc, key)
				}
				delete(c, "_exists")
			}
			s.holds(string(must(json.Marshal(doc))))
		})
	}
}
