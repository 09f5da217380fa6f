package rooms_test

import (
	"slices"
	"strings"
	"testing"

	"github.com/weftsync/weft/room"
	. "github.com/weftsync/weft/store/archive/internal/fixture"
	"github.com/weftsync/weft/store/archive/internal/format"
)

func TestSweepBetweenUploadAndSwap(t *testing.T) {
	for name, prepare := range map[string]func(*Owner){"no head": func(*Owner) {}, "a head": func(o *Owner) { o.Edit("a").Write() }} {
		t.Run(name, func(t *testing.T) {
			s := NewSite(t)
			o := s.Owner("r", nil)
			prepare(o)
			s.Before("put", "heads/", func() { Succeeds(t, s.Store.Sweep(t.Context(), "r")) })
			o.LargeEdit().Write().WantArchived()
			s.WantIntact()
		})
	}
}

func TestWriteDuringASweep(t *testing.T) {
	for _, at := range [][2]string{{"list", "data/"}, {"get", "heads/"}, {"put", "heads/"}, {"delete", "data/"}} {
		t.Run(at[0], func(t *testing.T) {
			s := NewSite(t)
			o := s.Owner("r", nil).Edit("a").Write()
			s.Set(format.DataPrefix("r")+"orphan", []byte("x"))
			s.Before(at[0], at[1], func() { o.LargeEdit().Write() })
			Succeeds(t, s.Store.Sweep(t.Context(), "r"))
			o.WantArchived()
			Equals(t, "objects", len(s.Keys("data/")), 2)
		})
	}
}

func TestIDs(t *testing.T) {
	s := NewSite(t)
	ids := []string{"a", "a\x00", "a/", "ab", "a\xff", "b", "`", "\x00", "\xff\xff"}
	for _, n := range []int{124, 125, 126, 250, 251, 512} { // 125 bytes fill a folder's name
		ids = append(ids, strings.Repeat("x", n), strings.Repeat("x", n)+"\x00", strings.Repeat("x", n-1)+"y")
	}
	slices.Sort(ids)
	for _, id := range ids {
		s.Set(format.HeadKey(id), []byte("x"))
	}
	if !slices.IsSortedFunc(s.Keys("heads/"), func(a, b string) int { return slices.Compare(strings.Split(a, "/"), strings.Split(b, "/")) }) {
		t.Error("a server that walks folders lists the keys in another order")
	}
	s.Set("heads/c4.tmp", []byte("x"))
	cursors := append([]string{"", "aa", "x", strings.Repeat("x", 600)}, ids...)
	for _, prefix := range cursors {
		for _, after := range cursors {
			want := slices.DeleteFunc(slices.Clone(ids), func(id string) bool { return id <= after || !strings.HasPrefix(id, prefix) })
			got, err := s.Store.IDs(t.Context(), room.ListOptions{Prefix: prefix, After: after, Limit: 4})
			if err != nil || !slices.Equal(got, want[:min(4, len(want))]) {
				t.Fatalf("prefix %q after %q: %q, %v", prefix, after, got, err)
			}
		}
	}
	s.Requests()
	_, err := s.Store.IDs(t.Context(), room.ListOptions{Prefix: "x", Limit: 4})
	Succeeds(t, err)
	s.WantRequests(0, 0, 1)
}
