package history_test

import (
	"fmt"
	"slices"
	"testing"

	"github.com/weftsync/weft/room"
	"github.com/weftsync/weft/room/history"
)

func TestItemsCountOnlyEffectiveChanges(t *testing.T) {
	s := newSite(t)
	document := must(room.ParseSnapshot([]byte(`{"timestamp":4,"state":{"a/N":{"x":1},"b/N":{"x":1},"dead/N":{"_exists":false}}}`)))
	must(s.host.Create(s.ctx, "i", document))
	patches := `[{"a/N":{"_exists":true,"x":2},"dead/N":{"_exists":false},"never/N":{"_exists":false},"SINGLETON/s":{"x":1}}]`
	must(s.host.Write(s.ctx, "i", room.Write{Patches: []byte(patches)}))
	const imported, edited = "import +2 ~0 -0", "edit +1 ~1 -0"
	for key, want := range map[string][]string{"": {edited, imported}, "a/N": {edited, imported}, "b/N": {imported}, "dead/N": nil, "SINGLETON/s": {edited}} {
		var got []string
		for _, it := range must(s.List(s.ctx, "i", history.Query{Key: key})).Items {
			got = append(got, fmt.Sprintf("%s +%d ~%d -%d", it.Kind, it.Created, it.Changed, it.Deleted))
		}
		if !slices.Equal(got, want) {
			t.Errorf("key %q: %q, want %q", key, got, want)
		}
	}
}

func TestItemsCountEntities(t *testing.T) {
	s := newSite(t)
	s.play(`a {"x/A":{+},"x/B":{+},"y/A":{+},"y/B":{+},"z/A":{+},"SINGLETON/s":{+}}`, `b {"x/C":{+},"y/B":{-}}`, `c {"y/A":{-},"z/A":{"v":1}}`, `d {"z/A":{-},"z/B":{+}}`)
	must(0, s.host.Delete(s.ctx, "r", 0))
	must(s.host.Create(s.ctx, "r", must(room.ParseSnapshot([]byte(`{"timestamp":1,"state":{"i/A":{"v":1},"i/B":{"v":1}}}`)))))
	want := []history.Counts{{Created: 1}, {Deleted: 2}, {Changed: 1}, {Changed: 1, Deleted: 1}, {Changed: 2}, {Created: 3}}
	for _, limit := range []int{1, 100} {
		var got []history.Counts
		for q := (history.Query{Limit: limit}); got == nil || q.After != ""; {
			page := must(s.List(s.ctx, "r", q))
			for _, it := range page.Items {
				got = append(got, it.Entities)
			}
			q.After = page.Next
		}
		if !slices.Equal(got, want) {
			t.Errorf("pages of %d: %+v, want %+v", limit, got, want)
		}
	}
	if items := must(s.List(s.ctx, "r", history.Query{Key: "y"})).Items; len(items) != 3 || items[1].Entities != want[4] {
		t.Errorf("the items of an entity: %+v", items)
	}
}

func TestRestoreAndRevertCountEntities(t *testing.T) {
	s := newSite(t)
	s.play(`a {"x/A":{+},"x/B":{+},"y/A":{+},"y/B":{+}}`, `b {"x/B":{-},"x/C":{+},"y/A":{-},"y/B":{-},"z/A":{+},"z/B":{+}}`)
	all := history.Counts{Created: 1, Changed: 1, Deleted: 1}
	for _, c := range []struct {
		history.Restore
		components int
		want       history.Counts
	}{
		{history.Restore{}, 6, all},
		{history.Restore{OnlyDeleted: true}, 3, history.Counts{Created: 1, Changed: 1}},
		{history.Restore{Keys: []string{"x/B", "z/A"}}, 2, history.Counts{Changed: 2}},
		{history.Restore{Keys: []string{"x"}}, 2, history.Counts{Changed: 1}},
		{history.Restore{Keys: []string{"y", "y/A", "z"}}, 4, history.Counts{Created: 1, Deleted: 1}},
	} {
		c.At, c.DryRun = s.nth(1), true
		if done := must(s.Restore(s.ctx, "r", c.Restore)); done.Entities != c.want || done.Created+done.Changed+done.Deleted != c.components {
			t.Errorf("%+v: %+v", c, done)
		}
	}
	if done := must(s.Revert(s.ctx, "r", history.Revert{Subject: "b"})); done.Entities != all {
		t.Errorf("a revert: %+v", done)
	}
}

func TestSomeItemEndsBeforeALoss(t *testing.T) {
	for name, c := range map[string]struct {
		loss func(*site)
		want []string
	}{
		"at once": {func(s *site) { s.write("bob", each(12, `{"_exists":false}`)) }, []string{"ann edit 3-3 +1 ~0 -0", "bob edit 2-2 +0 ~0 -12"}},
		"a restore": {
			func(s *site) { must(s.Restore(s.ctx, "r", history.Restore{At: history.Timestamp(0)})) },
			[]string{"ann edit 3-3 +1 ~0 -0", " restore 2-2 +0 ~0 -12"},
		},
		"one by one": {func(s *site) {
			for i := range 12 {
				s.write("ann", `{"e%d/N":{"_exists":false}}`, i)
			}
		}, []string{"ann edit 14-14 +1 ~0 -0", "ann edit 2-13 +0 ~0 -12"}},
		"while drawing": {func(s *site) {
			for i := range 12 {
				s.write("ann", `{"e%d/N":{"_exists":false}}`, i)
				s.write("ann", `{"dot%d/N":{"_exists":true}}`, i)
			}
		}, []string{"ann edit 25-26 +2 ~0 -0", "ann edit 2-24 +11 ~0 -12"}},
		"while drawing and erasing": {func(s *site) {
			for i := range 12 {
				s.write("ann", `{"e%[1]d/N":{"_exists":false},"dot%[1]d/N":{"_exists":true}}`, i)
				s.write("ann", `{"dot%d/N":{"_exists":false}}`, i)
			}
		}, []string{"ann edit 25-26 +1 ~0 -1", "ann edit 2-24 +12 ~0 -23"}},
	} {
		s := newSite(t)
		s.write("ann", each(12, `{"_exists":true}`))
		c.loss(s)
		s.write("ann", `{"later/N":{"_exists":true}}`)
		const drawing = "ann edit 1-1 +12 ~0 -0"
		if got := s.items(history.Query{}); !slices.Equal(got, append(c.want, drawing)) {
			t.Errorf("%s: %q", name, got)
		}
		if got := s.items(history.Query{Subject: "ann"}); got[len(got)-1] != drawing {
			t.Errorf("%s, of one author: %q", name, got)
		}
	}
}

func TestASmallDeletionDoesNotHideALaterLoss(t *testing.T) {
	s := newSite(t)
	s.write("ann", `{"typo/N":{"_exists":true}}`)
	s.write("ann", `{"typo/N":{"_exists":false}}`)
	s.write("ann", each(10, `{"_exists":true}`))
	for i := range 10 {
		s.write("ann", `{"e%[1]d/N":{"_exists":false},"dot%[1]d/N":{"_exists":true}}`, i)
	}
	if got := s.items(history.Query{}); !slices.Equal(got, []string{"ann edit 4-13 +10 ~0 -10", "ann edit 1-3 +11 ~0 -1"}) {
		t.Errorf("the items are %q", got)
	}
}

func TestErasingOnesOwnLinesIsNoLoss(t *testing.T) {
	s := newSite(t)
	for i := range 12 {
		s.write("ann", `{"e%d/N":{"_exists":true}}`, i)
		s.write("ann", `{"e%d/N":{"_exists":false}}`, i)
	}
	items := must(s.List(s.ctx, "r", history.Query{})).Items
	if len(items) != 1 || items[0].Entities.Deleted != 12 || items[0].TransientEntities != 12 {
		t.Errorf("the items are %+v", items)
	}
}
