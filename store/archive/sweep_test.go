package archive_test

import (
	"testing"
	"time"

	"github.com/weftsync/weft/store/archive"
)

func TestSweepBetweenUploadAndSwap(t *testing.T) {
	for name, prepare := range map[string]func(*owner){"no head": func(*owner) {}, "a head": func(o *owner) { o.edit("a").write() }} {
		t.Run(name, func(t *testing.T) {
			s := newSite(t)
			o := s.owner("r", nil)
			prepare(o)
			s.before("put", "heads/", func() { succeeds(t, s.Sweep(t.Context(), "r")) })
			o.large().write().archived()
			s.sound()
		})
	}
}

func TestWriteDuringASweep(t *testing.T) {
	for _, at := range [][2]string{{"list", "data/"}, {"get", "heads/"}, {"put", "heads/"}, {"delete", "data/"}} {
		t.Run(at[0], func(t *testing.T) {
			s := newSite(t)
			o := s.owner("r", nil).edit("a").write()
			s.set(archive.DataPrefix("r")+"litter", []byte("x"))
			s.before(at[0], at[1], func() { o.large().write() })
			succeeds(t, s.Sweep(t.Context(), "r"))
			o.archived()
			equals(t, "objects", len(s.keys("data/")), 2)
		})
	}
}

func TestErasure(t *testing.T) {
	s := newSite(t)
	neighbour := s.owner("r2", nil).edit("stays").final()
	o := s.owner("r", nil).edit("secret").final().edit("secret").write()
	stale := o.successor().edit("secret")
	for i := range 1200 { // more than a page
		s.set(archive.DataPrefix("r")+"litter"+time.Duration(i).String(), []byte("x"))
	}
	o.edit("secret").erase().edit("anew")
	s.once("delete", "data/", func(func() error) error { return errInjected })
	failsWith(t, o.try(), errInjected)
	o = o.successor().write() // finds the head written, and still sweeps
	o.archived()
	neighbour.archived()
	equals(t, "content remains", s.mentions("secret"), false)
	equals(t, "objects", len(s.keys(archive.DataPrefix("r"))), 1)
	equals(t, "history", s.kinds("r"), "erase import edit")
	s.sound()

	u := stale.update()
	wantAhead(t, stale.writer.Write(t.Context(), u))
	u.Recovered = o.snapshot().Timestamp()
	wantAhead(t, stale.writer.Write(t.Context(), u))
	if s.Save(t.Context(), "r", u.Snapshot) == nil {
		t.Error("a late save succeeded")
	}
	equals(t, "content is back", s.mentions("secret"), false)
}

func TestSecondSweepCatchesALateUpload(t *testing.T) {
	s := newSite(t)
	stale := s.owner("r", nil).edit("secret").write()
	o := stale.successor()
	s.before("put", "data/", func() { o.erase().write() })
	stale.edit("secret").changes = nil // so that it uploads a snapshot
	wantAhead(t, stale.try())
	equals(t, "the upload has arrived", s.mentions("secret"), true)

	succeeds(t, s.Tend(t.Context(), time.Now()))
	s.requests()
	succeeds(t, s.Tend(t.Context(), time.Now().Add(23*time.Hour)))
	s.wantRequests(1, 0, 1)
	s.set("erased/000000000001-damaged", []byte("x"))
	if s.Tend(t.Context(), time.Now().Add(25*time.Hour)) == nil {
		t.Error("a damaged note is not reported")
	}
	equals(t, "content remains", s.mentions("secret"), false)
	equals(t, "notes", len(s.keys("erased/")), 1)
	equals(t, "flagged", s.head("r").Erasing, false)
	o.archived()
}
