package history_test

import (
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/weftsync/weft/internal/engine"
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
	const shape, both = `{"e/P":{+,"x":0,"y":0},"e/C":{+,"c":0}}`, `{"e/C":{"c":0},"e/P":{"x":0,"y":0}}`
	for name, c := range map[string]struct {
		steps         []string
		want, skipped string
	}{
		"field by field": {
			[]string{"b " + shape, `a {"e/P":{"x":1,"y":1}}`, `b {"e/P":{"y":2}}`}, `{"e/C":{"c":0},"e/P":{"x":0,"y":2}}`, "e/P",
		},
		"someone wrote the same value": {[]string{`b {"k":{+,"x":0}}`, `a {"k":{"x":1}}`, `b {"k":{"x":1}}`}, `{"k":{"x":1}}`, "k"},
		"the author wrote again":       {[]string{`b {"k":{+,"x":0}}`, `a {"k":{"x":1}}`, `b {"k":{"x":2}}`, `a {"k":{"x":3}}`}, `{"k":{"x":2}}`, ""},
		"a deletion of others' edits":  {[]string{`b {"k":{+,"x":0,"y":0}}`, `a {"k":{"y":1}}`, `b {"k":{"x":2}}`, `a {"k":{-}}`}, `{"k":{"x":2,"y":0}}`, ""},
		"a creation":                   {[]string{"a " + shape, `a {"e/P":{"x":1}}`, `b {"f/P":{+}}`}, `{"f/P":{}}`, ""},
		"a creation that was edited":   {[]string{"a " + shape, `b {"e/P":{"x":0}}`}, both, "e/C e/P"},
		"edited, and then deleted":     {[]string{"a " + shape, `b {"e/P":{"x":0}}`, `a {"e/P":{-},"e/C":{-}}`}, both, ""},
		"an entity that was added to":  {[]string{`a {"e/P":{+}}`, `b {"e/C":{+}}`}, `{"e/C":{},"e/P":{}}`, "e/P"},
		"an addition to an entity":     {[]string{`b {"e/P":{+,"x":0}}`, `a {"e/C":{+}}`, `b {"e/P":{"x":2}}`}, `{"e/P":{"x":2}}`, ""},
		"a creation that was deleted":  {[]string{`a {"k":{+}}`, `b {"k":{-}}`}, `{}`, ""},
		"an edit that was deleted":     {[]string{`b {"k":{+,"x":0}}`, `a {"k":{"x":1}}`, `b {"k":{-}}`}, `{}`, "k"},
		"deleted and created again":    {[]string{`b {"k":{+,"x":0}}`, `a {"k":{-}}`, `b {"k":{+,"y":2}}`}, `{"k":{"y":2}}`, "k"},
		"deleted twice":                {[]string{`b {"k":{+}}`, `a {"k":{-}}`, `b {"k":{-}}`}, `{}`, "k"},
		"an update of the deleted":     {[]string{`b {"k":{+,"x":0}}`, `a {"k":{-}}`, `b {"k":{"x":2}}`}, `{"k":{"x":0}}`, ""},
		"the rest was deleted":         {[]string{"b " + shape, `a {"e/C":{-}}`, `b {"e/P":{-}}`}, `{}`, "e/C"},
		"an added field":               {[]string{`b {"k":{+,"x":0}}`, `a {"k":{"y":1}}`, `b {"k":{"x":2}}`}, `{"k":{"x":2}}`, ""},
		"buffers": {[]string{
			`b {"k":{+,"p":[` + strings.Repeat("0,", 200) + `0],"q":[0]}}`, `b {"k":{"p":{"__buf":1,"len":200,"runs":[[0,[5]]]}}}`,
			`a {"k":{"p":{"__buf":1,"len":300,"runs":[[0,[1]]]},"q":{"__buf":1,"len":2,"runs":[[1,[1]]]}}}`, `b {"k":{"q":{"__buf":1,"len":2,"runs":[[0,[2]]]}}}`,
		}, `{"k":{"p":[5` + strings.Repeat(",0", 199) + `],"q":[2,1]}}`, "k"},
		"singletons": {
			[]string{`b {"SINGLETON/s":{+,"x":0}}`, `a {"SINGLETON/s":{"x":1,"y":1},"SINGLETON/t":{+}}`, `b {"k":{+}}`},
			`{"SINGLETON/s":{"x":0,"y":1},"SINGLETON/t":{},"k":{}}`, "",
		},
		"migrated since": {
			[]string{`b {"k":{+,"_version":"1","x":0}}`, `a {"k":{"x":1}}`, `b {"k":{+,"_version":"2","x":1}}`}, `{"k":{"_version":"2","x":1}}`, "k",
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
				s, by := newMeddledSite(t)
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

func TestRevertSelectsChanges(t *testing.T) {
	s := newSite(t)
	s.play(`b {"k":{+,"v":0,"w":0,"x":0,"y":0,"z":0}}`, `a {"k":{"v":1}}`, `a {"k":{"w":1}}`, `a {"k":{"x":1,"y":1}}`, `a {"k":{"y":2}}`, `c {"k":{"z":1}}`)
	r := history.Revert{Span: history.Span{From: history.Timestamp(3), To: history.Timestamp(4)}, Author: "a-tab", DryRun: true}
	want := history.Reverted{Restored: history.Restored{Timestamp: 6, Changed: 1}, Skipped: []string{"k"}}
	if done := must(s.Revert(s.ctx, "r", r)); !reflect.DeepEqual(done, want) {
		t.Errorf("a dry run: %+v", done)
	}
	r.DryRun = false
	must(s.Revert(history.WithSubject(s.ctx, "admin"), "r", r))
	s.holds(`{"k":{"v":1,"w":0,"x":0,"y":2,"z":1}}`)
	if it := s.lastItem(); it.Kind != "revert" || it.Subject != "admin" || it.From != 7 {
		t.Errorf("the history has %+v", it)
	}
	must(s.Revert(s.ctx, "r", history.Revert{Subject: "c"})) // the first has sent z along, but not changed it
	must(s.Revert(s.ctx, "r", history.Revert{Subject: "admin"}))
	s.holds(`{"k":{"v":1,"w":1,"x":1,"y":2,"z":0}}`)

	if done := must(s.Revert(s.ctx, "r", history.Revert{Subject: "a", Author: "b-tab"})); !reflect.DeepEqual(done, history.Reverted{Restored: history.Restored{Timestamp: 9}}) {
		t.Errorf("nobody: %+v", done)
	}
	for want, r := range map[error]history.Revert{
		history.ErrNoAuthor:  {},
		history.ErrBackwards: {Subject: "a", Span: history.Span{From: history.Timestamp(2), To: history.Timestamp(1)}},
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
	for _, kind := range []room.ChangeKind{engine.ChangeResent, history.KindGap} {
		for _, last := range []string{"a", "b"} {
			s, by := newMeddledSite(t)
			s.play(`b {"k":{+,"x":0,"y":0}}`, `a {"k":{"x":1,"y":1}}`, `a {"k":{"y":2},"l":{+}}`, last+` {"m":{+}}`)
			by.edit = func(s *history.Stretch) bool {
				if s.Changes[2].Kind = kind; kind == history.KindGap {
					s.Changes[2].Patches = nil
				}
				return true
			}
			if done := must(s.Revert(s.ctx, "r", history.Revert{Subject: "a"})); !slices.Equal(done.Skipped, []string{"k"}) {
				t.Errorf("%s: %+v", kind, done)
			}
			s.holds(`{"k":{"x":0,"y":2},"l":{}` + map[string]string{"a": `}`, "b": `,"m":{}}`}[last])
		}
	}
}

func TestRevertSkipsWhatFollowsAGapWithoutAState(t *testing.T) {
	s, by := newMeddledSite(t)
	s.play(`a {"before":{+}}`, `b {"gap":{+}}`, `a {"k":{+}}`, `b {"l":{+}}`, `a {"m":{+}}`, `a {"after":{+}}`, `a {"last":{+}}`)
	by.edit = func(s *history.Stretch) bool {
		s.Changes[1].Kind, s.Changes[1].Patches = history.KindGap, nil
		return true
	}
	at := history.Timestamp
	by.moments = map[history.Moment]history.Moment{at(2): at(1), at(3): at(1), at(4): at(1)} // the next snapshot is at 5
	if done := must(s.Revert(s.ctx, "r", history.Revert{Subject: "a"})); !slices.Equal(done.Skipped, []string{"k", "m"}) {
		t.Errorf("%+v", done)
	}
	s.holds(`{"gap":{},"k":{},"l":{},"m":{}}`)
}

func TestRevertNeedsEveryChangeOfItsSpan(t *testing.T) {
	s, by := newMeddledSite(t)
	s.play(`b {"k":{+,"text":""}}`)
	for i := range 20 {
		s.write("a", `{"k":{"text":"%d%s"}}`, i, strings.Repeat("x", 50_000))
	}
	since := func(from history.Moment) history.Revert {
		return history.Revert{Span: history.Span{From: from}, Subject: "a", DryRun: true}
	}
	by.edit = func(s *history.Stretch) bool { return s.First > 1 }
	began := must(s.List(s.ctx, "r", history.Query{})).Oldest.Time
	for _, from := range []history.Moment{{}, history.Timestamp(2), history.Time(began)} {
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
	for seed := range uint64(150) {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			s, by := newMeddledSite(t)
			random, doc := rand.New(rand.NewPCG(seed, 0)), components{"k": {}, "l": {}, "m": {}}
			from := 1 + random.Int64N(10)
			to := from + random.Int64N(16)
			var steps []step
			act := func(who string) {
				st := step{key: string("klm"[random.IntN(3)])}
				patch := map[string]any{string("xyz"[random.IntN(3)]): len(steps)}
				if len(doc[st.key]) == 0 {
					patch["_exists"] = true
				} else {
					st.before = maps.Clone(doc[st.key])
				}
				if maps.Copy(doc[st.key], patch); st.before != nil && random.IntN(5) == 0 {
					patch, doc[st.key] = map[string]any{"_exists": false}, map[string]any{}
				} else {
					st.after = maps.Clone(doc[st.key])
				}
				at := s.write(who, "%s", must(json.Marshal(components{st.key: patch})))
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
			must(s.Revert(s.ctx, "r", history.Revert{Span: history.Span{From: history.Timestamp(from), To: history.Timestamp(to)}, Subject: "a"}))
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
