package archive_test

import (
	"errors"
	"testing"

	"github.com/weftsync/weft/room"
	"github.com/weftsync/weft/room/history"
	"github.com/weftsync/weft/store/archive"
)

func (s *site) pin(name string, at history.Moment) history.Version {
	s.t.Helper()
	v, err := s.Pin(s.t.Context(), "r", name, at, nil)
	succeeds(s.t, err)
	return v
}

func (s *site) outline() history.Outline {
	s.t.Helper()
	o, err := s.Outline(s.t.Context(), "r")
	succeeds(s.t, err)
	return o
}

// had checks the document of the room "r" at a moment.
func (s *site) had(at history.Moment, want *room.Snapshot) {
	s.t.Helper()
	got, err := s.DocumentAt(s.t.Context(), "r", at, nil)
	succeeds(s.t, err)
	equals(s.t, "timestamp", got.Timestamp(), want.Timestamp())
	equals(s.t, "difference", string(room.Difference(got, want)), "[]")
}

func TestVersionsOutliveTheOwnersWrites(t *testing.T) {
	s := newSite(t)
	o := s.owner("r", nil).edit("a")
	first := o.snapshot()
	o.edit("b").write()
	v := s.pin("first", history.Timestamp(first.Timestamp()))
	o.large().write().edit("c").final().archived()
	succeeds(t, s.Sweep(t.Context(), "r"))
	s.had(history.Moment{Version: v.ID}, first)
	s.had(history.Moment{Version: "first"}, first)
	equals(t, "version", s.outline().Versions[0], v)

	s.pin("second", history.Moment{})
	objects := len(s.keys("data/"))
	s.once("put", "heads/", func(call func() error) error { call(); return call() })
	succeeds(t, s.Unpin(t.Context(), "r", v.ID))
	failsWith(t, s.Unpin(t.Context(), "r", v.ID), history.ErrNoVersion)
	equals(t, "objects", len(s.keys("data/")), objects-1)
	o.edit("d").write()
	equals(t, "versions", len(s.outline().Versions), 1)
	s.sound()
}

func TestPinIsStoredOnce(t *testing.T) {
	for name, fault := range map[string]func(o *owner, call func() error) error{
		"no reply":         func(_ *owner, call func() error) error { return errors.Join(call(), errInjected) },
		"stored, repeated": func(_ *owner, call func() error) error { call(); return call() },
		"a write":          func(o *owner, call func() error) error { o.edit("b").write(); return call() },
		"a sweep":          func(o *owner, call func() error) error { o.site.Sweep(t.Context(), "r"); return call() },
	} {
		t.Run(name, func(t *testing.T) {
			s := newSite(t)
			o := s.owner("r", nil).edit("a").write()
			want := o.snapshot()
			s.once("put", "heads/", func(call func() error) error { return fault(o, call) })
			s.had(history.Moment{Version: s.pin("v", history.Moment{}).ID}, want)
			equals(t, "versions", len(s.outline().Versions), 1)
			equals(t, "objects", len(s.keys("data/")), 2)
		})
	}
}

func TestErasureWinsOverAPin(t *testing.T) {
	s := newSite(t)
	o := s.owner("r", nil).edit("secret").write()
	at := history.Timestamp(o.snapshot().Timestamp())
	s.pin("earlier", at)
	s.before("put", "data/", func() { o.erase().write() })
	_, err := s.Pin(t.Context(), "r", "late", at, nil)
	wantGone(t, err)
	equals(t, "versions", len(s.outline().Versions), 0)
	equals(t, "content remains", s.mentions("secret"), false)
}

func TestVersionsAreBounded(t *testing.T) {
	s := newSite(t)
	s.owner("r", nil).edit("a").write()
	s.pin("v", history.Moment{})
	succeeds(t, s.RepeatPin(t.Context(), "r", archive.MaxVersions-1))
	s.pin("the last", history.Moment{})
	_, err := s.Pin(t.Context(), "r", "one more", history.Moment{}, nil)
	failsWith(t, err, history.ErrManyVersions)
}
