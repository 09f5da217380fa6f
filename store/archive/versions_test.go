package archive_test

import (
	"errors"
	"slices"
	"testing"
	"time"

	"github.com/weftsync/weft/room"
	"github.com/weftsync/weft/room/history"
	. "github.com/weftsync/weft/store/archive/internal/fixture"
	"github.com/weftsync/weft/store/archive/internal/format"
)

func outline(s *Site) history.Outline {
	s.T.Helper()
	o, err := s.Outline(s.T.Context(), "r")
	Succeeds(s.T, err)
	return o
}

// wantDocumentAt checks the document of the room "r" at a moment.
func wantDocumentAt(s *Site, at history.Moment, want *room.Snapshot) {
	s.T.Helper()
	got, err := s.DocumentAt(s.T.Context(), "r", at, nil)
	Succeeds(s.T, err)
	Equals(s.T, "timestamp", got.Timestamp(), want.Timestamp())
	Equals(s.T, "difference", string(room.Difference(got, want)), "[]")
}

func TestVersionsOutliveTheOwnersWrites(t *testing.T) {
	s := NewSite(t)
	o := s.Owner("r", nil).Edit("a")
	first := o.Snapshot()
	o.Edit("b").Write()
	v := s.SaveVersion("first", history.Timestamp(first.Timestamp()))
	o.LargeEdit().Write().Edit("c").Final().WantArchived()
	Succeeds(t, s.Sweep(t.Context(), "r"))
	wantDocumentAt(s, history.Moment{Version: v.ID}, first)
	wantDocumentAt(s, history.Moment{Version: "first"}, first)
	Equals(t, "version", outline(s).Versions[0], v)

	s.SaveVersion("second", history.Moment{})
	objects := len(s.Keys("data/"))
	s.Once("put", "heads/", func(call func() error) error { call(); return call() })
	Succeeds(t, s.Unpin(t.Context(), "r", v.ID))
	FailsWith(t, s.Unpin(t.Context(), "r", v.ID), history.ErrNoVersion)
	Equals(t, "objects", len(s.Keys("data/")), objects-1)
	o.Edit("d").Write()
	Equals(t, "versions", len(outline(s).Versions), 1)
	s.WantIntact()
}

func TestVersionHasTheTimeAtWhichItWasSaved(t *testing.T) {
	s := NewSite(t)
	s.Owner("r", nil).Edit("a").Write()
	later := time.Now().Add(time.Hour).Truncate(time.Second).UTC()
	s.SetClock(func() time.Time { return later })
	v := s.SaveVersion("idle", history.Moment{})
	Equals(t, "saved at", outline(s).Versions[0].SavedAt, later)
	Equals(t, "the last change is earlier", v.Time.Before(later), true)
}

func TestPinIsStoredOnce(t *testing.T) {
	for name, fault := range map[string]func(o *Owner, call func() error) error{
		"no reply":         func(_ *Owner, call func() error) error { return errors.Join(call(), ErrInjected) },
		"stored, repeated": func(_ *Owner, call func() error) error { call(); return call() },
		"a write":          func(o *Owner, call func() error) error { o.Edit("b").Write(); return call() },
		"a sweep":          func(o *Owner, call func() error) error { o.Site.Sweep(t.Context(), "r"); return call() },
	} {
		t.Run(name, func(t *testing.T) {
			s := NewSite(t)
			o := s.Owner("r", nil).Edit("a").Write()
			want := o.Snapshot()
			s.Once("put", "heads/", func(call func() error) error { return fault(o, call) })
			wantDocumentAt(s, history.Moment{Version: s.SaveVersion("v", history.Moment{}).ID}, want)
			Equals(t, "versions", len(outline(s).Versions), 1)
			Equals(t, "objects", len(s.Keys("data/")), 2)
		})
	}
}

func TestErasureWinsOverAPin(t *testing.T) {
	s := NewSite(t)
	o := s.Owner("r", nil).Edit("secret").Write()
	at := history.Timestamp(o.Snapshot().Timestamp())
	s.SaveVersion("earlier", at)
	s.Before("put", "data/", func() { o.Erase().Write() })
	_, err := s.Pin(t.Context(), "r", "late", at, nil)
	wantGone(t, err)
	Equals(t, "versions", len(outline(s).Versions), 0)
	Equals(t, "content remains", s.Mentions("secret"), false)
}

func TestVersionsAreBounded(t *testing.T) {
	s := NewSite(t)
	s.Owner("r", nil).Edit("a").Write()
	s.SaveVersion("v", history.Moment{})
	Succeeds(t, s.Store.UpdateHead(t.Context(), "r", func(h *format.Head) bool { h.Pins = slices.Repeat(h.Pins, format.MaxVersions-1); return true }))
	s.SaveVersion("the last", history.Moment{})
	_, err := s.Pin(t.Context(), "r", "one more", history.Moment{}, nil)
	FailsWith(t, err, history.ErrManyVersions)
}
