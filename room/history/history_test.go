package history_test

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/weftsync/weft/room"
	"github.com/weftsync/weft/room/history"
)

func TestEveryMomentCanBeRead(t *testing.T) {
	s := newSite(t)
	was := map[int64]string{0: s.present()}
	for i := range 60 { // several segments and snapshots
		at := s.write("ann", `{"e%d/N":{"_exists":%t,"text":"%d%s"}}`, i%7, i%5 != 4, i, strings.Repeat("x", 50_000))
		was[at] = s.present()
	}
	for at, want := range was {
		if got := text(must(s.Document(s.ctx, "r", history.Timestamp(at)))); got != want {
			t.Errorf("at %d: %.80s, want %.80s", at, got, want)
		}
	}
	if got := text(must(s.Document(s.ctx, "r", history.Time(time.Now().Add(time.Hour))))); got != s.present() {
		t.Error("a later time is not the present")
	}
	_, err := s.Document(s.ctx, "r", history.Time(time.Now().Add(-time.Hour)))
	if gone, is := errors.AsType[*history.GoneError](err); !is || gone.Oldest.Timestamp != s.first {
		t.Errorf("before the room: %v", err)
	}
	if _, err := s.Document(s.ctx, "other", history.Timestamp(1)); !errors.Is(err, room.ErrNoRoom) {
		t.Errorf("another room: %v", err)
	}
}

func TestMomentsWithManyTombstonesHaveTheirWriteTimes(t *testing.T) {
	s := newSite(t)
	s.write("ann", each(150, `{"_exists":true}`))
	at, want := s.write("ann", each(150, `{"_exists":false}`)), s.present()
	s.write("bob", each(150, `{"_exists":true}`))
	if got := text(must(s.Document(s.ctx, "r", history.Timestamp(at)))); got != want || !strings.Contains(want, `"written"`) {
		t.Errorf("it ends with %s, want %s", got[len(got)-60:], want[len(want)-60:])
	}
}

func TestChangesBetweenMoments(t *testing.T) {
	s := newSite(t)
	since := s.write("ann", each(2, `{"_exists":true,"x":1,"y":1}`))
	s.write("ann", `{"e0/N":{"x":2}}`)
	until := s.write("bob", `{"e0/N":{"x":3},"e1/N":{"_exists":false}}`)
	s.write("bob", `{"e0/N":{"y":4}}`)
	d := must(s.Changes(s.ctx, "r", history.Timestamp(since), history.Timestamp(until)))
	if want := `[{"e0/N":{"x":3},"e1/N":{"_exists":false}}]`; string(d.Patches) != want || d.Since != since || d.Until != until {
		t.Errorf("%d to %d: %s", d.Since, d.Until, d.Patches)
	}
	if d := must(s.Changes(s.ctx, "r", history.Time(time.Unix(1, 0)), history.Timestamp(since))); d.Since != 0 || !strings.Contains(string(d.Patches), `"x":1`) {
		t.Errorf("from before the room: %d, %s", d.Since, d.Patches)
	}
	if _, err := s.Changes(s.ctx, "r", history.Timestamp(until), history.Timestamp(since)); !errors.Is(err, history.ErrBackwards) {
		t.Errorf("backwards: %v", err)
	}
}

// items lists the history, with changes counted from 1.
func (s *site) items(q history.Query) (all []string) {
	for {
		page := must(s.List(s.ctx, "r", q))
		for _, it := range page.Items {
			all = append(all, fmt.Sprintf("%s %s %d-%d +%d ~%d -%d", it.Subject, it.Kind, it.From-s.first+1, it.To-s.first+1, it.Created, it.Changed, it.Deleted))
		}
		if q.After = page.Next; q.After == "" {
			return all
		}
	}
}

func TestItemsAreBurstsOfOneAuthor(t *testing.T) {
	s := newSite(t)
	s.write("ann", each(12, `{"_exists":true,"x":0}`))
	s.write("bob", `{"e0/N":{"x":1}}`)
	s.write("ann", `{"e1/N":{"x":1}}`)
	s.write("bob", `{"e2/N":{"x":1}}`)
	s.write("bob", each(12, `{"_exists":false}`))
	s.write("bob", `{"new/N":{"_exists":true}}`)
	all := []string{"bob edit 6-6 +1 ~0 -0", "bob edit 5-5 +0 ~0 -12", "bob edit 2-4 +0 ~2 -0", "ann edit 1-3 +12 ~0 -0"}
	for name, c := range map[string]struct {
		query history.Query
		want  []string
	}{
		"all":     {history.Query{}, all},
		"paged":   {history.Query{Limit: 1}, all},
		"subject": {history.Query{Subject: "ann"}, all[3:]},
		"client":  {history.Query{Client: "bob-tab"}, all[:3]},
		"key":     {history.Query{Key: "e1/N"}, []string{all[1], all[3]}},
		"span":    {history.Query{Span: history.Span{From: s.nth(4), To: s.nth(5)}}, []string{all[1], "bob edit 4-4 +0 ~1 -0"}},
	} {
		if got := s.items(c.query); !slices.Equal(got, c.want) {
			t.Errorf("%s: %q, want %q", name, got, c.want)
		}
	}
	if _, err := s.List(s.ctx, "r", history.Query{After: "6.x"}); !errors.Is(err, history.ErrBadCursor) {
		t.Errorf("a bad cursor: %v", err)
	}
}

func TestLaterEditsDoNotMoveItemsBetweenPages(t *testing.T) {
	s := newSite(t)
	s.write("ann", `{"a/N":{"_exists":true}}`)
	s.write("bob", `{"b/N":{"_exists":true}}`)
	first := must(s.List(s.ctx, "r", history.Query{Limit: 1}))
	s.write("ann", `{"a/N":{"x":1}}`)
	if got := s.items(history.Query{After: first.Next}); !slices.Equal(got, []string{"ann edit 1-1 +1 ~0 -0"}) {
		t.Errorf("the second page: %q", got)
	}
}

func TestPagesOfALongHistoryCoverEveryChangeOnce(t *testing.T) {
	s := newSite(t)
	for i := range 60 {
		s.write([]string{"ann", "bob"}[i%2], `{"e%d/N":{"_exists":true,"text":"%s"}}`, i, strings.Repeat("x", 50_000))
	}
	created, pages := 0, 0
	for q := (history.Query{}); pages == 0 || q.After != ""; pages++ {
		page := must(s.List(s.ctx, "r", q))
		for _, it := range page.Items {
			created += it.Created
		}
		q.After = page.Next
	}
	if created != 60 || pages < 2 {
		t.Errorf("%d components on %d pages", created, pages)
	}
}
