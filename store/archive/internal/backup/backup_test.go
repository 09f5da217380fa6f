package backup_test

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/weftsync/weft/internal/engine/meta"
	"github.com/weftsync/weft/internal/engine/request"
	"github.com/weftsync/weft/room"
	"github.com/weftsync/weft/room/history"
	"github.com/weftsync/weft/store/archive"
	"github.com/weftsync/weft/store/archive/archivetest"
	"github.com/weftsync/weft/store/archive/internal/backup"
	. "github.com/weftsync/weft/store/archive/internal/fixture"
	"github.com/weftsync/weft/store/archive/internal/format"
)

const day = 24 * time.Hour

// dump returns the objects with a prefix.
func dump(s *Site, prefix string) map[string]string {
	all := map[string]string{}
	for _, key := range s.Keys(prefix) {
		all[key] = string(s.Body(key))
	}
	return all
}

// reopen starts a new owner on whatever the archive has, a minute after o's last change.
func reopen(o *Owner) *Owner {
	next := o.Site.Owner(o.ID, o.Site.MustLoad(o.ID))
	next.Now = meta.Clock(o.Time().Add(time.Minute))
	return next
}

// expireAll lets all changes so far expire, and thins them away.
func expireAll(o *Owner) *Owner {
	o.Now = meta.Clock(o.Time().Add(100 * day))
	o.Maintain()
	Equals(o.Site.T, "history", o.Site.Kinds(o.ID), "")
	return o
}

// problems makes a copy, and returns the reported errors by room.
func problems(s *Site, to *Site, o backup.Options) map[string]error {
	s.T.Helper()
	all := map[string]error{}
	err := backup.Copy(s.T.Context(), s.Store, to.Store, backup.Log{}, o, func(p backup.Progress) {
		if p.Err != nil {
			all[p.Room] = p.Err
		}
	})
	Equals(s.T, "the copy has failed", err != nil, len(all) > 0)
	return all
}

// wantKept checks that a copy reports one room, and leaves it in the backup as it was.
func wantKept(s *Site, target *Site, id, mention string) {
	s.T.Helper()
	head, data := target.Body(format.HeadKey(id)), dump(target, format.DataPrefix(id))
	got := problems(s, target, backup.Options{})
	if len(got) != 1 || got[id] == nil || !strings.Contains(got[id].Error(), mention) {
		s.T.Fatalf("the problems are %v; want one of room %q with %q", got, id, mention)
	}
	if !slices.Equal(target.Body(format.HeadKey(id)), head) || !maps.Equal(dump(target, format.DataPrefix(id)), data) {
		s.T.Fatal("the backup's room has changed")
	}
}

func TestCopyAcceptsEveryContinuation(t *testing.T) {
	for name, goOn := range map[string]func(*Owner) *Owner{
		"edits":           func(o *Owner) *Owner { return o.AddNotes("x").Write() },
		"a segment":       func(o *Owner) *Owner { return o.AddNotes("x", "y").Final() },
		"only a snapshot": (*Owner).Final,
		"a deletion":      func(o *Owner) *Owner { return o.Apply(request.NewDelete(time.Minute)).Write() },
		"an erasure":      func(o *Owner) *Owner { return o.Erase().Write().AddNotes("x").Write() },
		"thinning":        expireAll,
		"thinned edits":   func(o *Owner) *Owner { return expireAll(o.AddNotes("a", "x").Write()).AddNotes("y").Write() },
		"a thinned deletion": func(o *Owner) *Owner {
			return expireAll(o.Apply(request.NewDelete(time.Minute)).Write()).AddNotes("x").Write()
		},
		"volumes": func(o *Owner) *Owner {
			for len(o.Site.Head("r").Volumes) < 2 {
				o.Edit("x").Final()
			}
			return o
		},
		"a gap": func(o *Owner) *Owner { o.AddNotes("x").Changes = nil; return o.Write() },
		"a deleted version": func(o *Owner) *Owner {
			Succeeds(o.Site.T, o.Site.Unpin(o.Site.T.Context(), "r", o.Site.Head("r").Pins[0].ID))
			return o
		},
	} {
		t.Run(name, func(t *testing.T) {
			s, target := NewSite(t), EmptySite(t)
			o := s.Owner("r", nil).AddNotes("a").Write().AddNotes("b").Write()
			s.SaveVersion("signed", history.Moment{})
			mustCopy(s, target)
			o = goOn(o)
			s.Set("thinning", nil)
			mustCopy(s, target)
			target.WantRoom("r", o.Snapshot())
		})
	}
}

// inVirtualTime runs a test in virtual time.
func inVirtualTime(test func(*testing.T)) func(*testing.T) {
	return func(t *testing.T) { synctest.Test(t, test) }
}

func TestCopyKeepsWhatTheArchiveHasLost(t *testing.T) {
	losses := map[string]func(s *Site, earlier *archivetest.Memory){
		"went back": func(s *Site, earlier *archivetest.Memory) { s.Memory.Restore(earlier) },
		"lost a head": func(s *Site, _ *archivetest.Memory) {
			s.Set(format.HeadKey("r"), nil)
			Succeeds(s.T, s.Salvage(s.T.Context(), "r"))
		},
		"lost it all": func(s *Site, _ *archivetest.Memory) {
			record := s.Body("archive")
			s.Memory.Restore(new(archivetest.Memory))
			s.Set("archive", record)
		},
	}
	followUps := map[string]func(*Owner){
		"nothing":           func(*Owner) {},
		"as many changes":   func(o *Owner) { o.AddNotes("x", "y").Write() },
		"more changes":      func(o *Owner) { o.AddNotes("w", "x", "y", "z").Final() },
		"the same and more": func(o *Owner) { o.AddNotes("b", "c", "y", "z").Write() },
		"thinned changes":   func(o *Owner) { expireAll(o.AddNotes("w", "x", "y", "z").Write()) },
	}
	for loss, lose := range losses {
		for followUp, goOn := range followUps {
			t.Run(loss+", then "+followUp, inVirtualTime(func(t *testing.T) {
				s, target := NewSite(t), EmptySite(t)
				o := s.Owner("r", nil).AddNotes("a").Write()
				earlier := s.Memory.Clone()
				o.AddNotes("b", "c").Write()
				mustCopy(s, target)

				lose(s, earlier)
				goOn(reopen(o))
				other := s.Owner("other", nil).Edit("a").Write()
				wantKept(s, target, "r", "the archive has lost")
				target.WantRoom("r", o.Snapshot())
				target.WantRoom("other", other.Snapshot())

				Equals(t, "problems", len(problems(s, target, backup.Options{Replace: []string{"r"}})), 0)
				Equals(t, "head", string(target.Body(format.HeadKey("r"))), string(s.Body(format.HeadKey("r"))))
			}))
		}
	}
}

func TestCopyKeepsAChangeThatHasBecomeAGap(t *testing.T) {
	s, target := NewSite(t), EmptySite(t)
	o := s.Owner("r", nil).AddNotes("a").Write()
	earlier := s.Memory.Clone()
	again := o.AddNotes("b").Successor()
	o.Write()
	mustCopy(s, target)
	s.Memory.Restore(earlier)
	again.Changes[0].Kind, again.Changes[0].Patches = history.KindGap, nil
	again.Final().AddNotes("c").Write()
	wantKept(s, target, "r", "history")
}

func revocation(set time.Time, lasts time.Duration, back bool) string {
	return fmt.Sprintf(`{"until":%q,"set":%q,"back":%t}`, set.Add(lasts).Format(time.RFC3339Nano), set.Format(time.RFC3339Nano), back)
}

// setMemo sets a memo, or removes it if the text is empty.
func setMemo(s *Site, name, text string) {
	Succeeds(s.T, s.UpdateMemos(s.T.Context(), func(m map[string]string) {
		if m[name] = text; text == "" {
			delete(m, name)
		}
	}))
}

func memoNames(s *Site) string {
	memos, err := s.Memos(s.T.Context())
	Succeeds(s.T, err)
	return strings.Join(slices.Sorted(maps.Keys(memos)), " ")
}

func TestCopyInTheWrongDirectionLosesNothing(t *testing.T) {
	for mention, later := range map[string]func(*Owner){
		"changes":         func(o *Owner) { o.Edit("b").Write() },
		"a named version": func(o *Owner) { o.Site.SaveVersion("signed", history.Moment{}) },
		"an erasure":      func(o *Owner) { o.Erase().Write() },
	} {
		t.Run(mention, func(t *testing.T) {
			live, target := NewSite(t), EmptySite(t)
			o := live.Owner("r", nil).Edit("a").Write()
			mustCopy(live, target)
			later(o)
			wantKept(target, live, "r", mention)
		})
	}
}

func TestCopyDropsARevocationOnlyIfItHasEnded(t *testing.T) { synctest.Test(t, copyRevocations) }

func copyRevocations(t *testing.T) {
	s, target, now := NewSite(t), EmptySite(t), time.Now()
	setMemo(s, "expires", revocation(now, time.Hour, false))
	setMemo(s, "lifted", revocation(now, 30*day, false))
	setMemo(s, "shortened", revocation(now, 30*day, false))
	mustCopy(s, target)
	stale := EmptySite(t)
	mustCopy(s, stale)

	setMemo(s, "lifted", revocation(now.Add(time.Second), time.Hour, true))
	setMemo(s, "shortened", revocation(now.Add(time.Second), time.Hour, false))
	time.Sleep(day)
	now = time.Now()
	for _, name := range []string{"expires", "lifted", "shortened"} {
		setMemo(s, name, "")
	}
	earlier := s.Memory.Clone()
	setMemo(s, "new", revocation(now, 30*day, false))
	mustCopy(s, target)
	Equals(t, "the backup's memos", memoNames(target), "new")

	FailsWith(t, problems(stale, s, backup.Options{})[""], backup.ErrKept, "lost revocations", "new")
	Equals(t, "memos after a copy in the wrong direction", memoNames(s), "expires new")

	for _, lose := range []func(){func() { s.Memory.Restore(earlier) }, func() { s.Damage("memos", "flipped") }, func() { s.Set("memos", nil) }} {
		lose()
		FailsWith(t, problems(s, target, backup.Options{})[""], backup.ErrKept)
		Equals(t, "the backup's memos", memoNames(target), "new")
	}
	setMemo(s, "new", revocation(now.Add(time.Second), 30*day, false))
	mustCopy(s, target)
}

func TestCopyRepairsTheBackup(t *testing.T) {
	s, target := NewSite(t), EmptySite(t)
	s.Owner("erased", nil).Edit("a").Write().Erase().Write()
	s.Owner("r", nil).Edit("a").Write().Edit("b").Final().Edit("c").Write()
	s.SaveVersion("signed", history.Moment{})
	setMemo(s, "subject:eve", revocation(time.Now(), day, false))
	mustCopy(s, target)
	for _, key := range slices.DeleteFunc(target.Keys(""), func(key string) bool { return key == "archive" }) {
		for name, damage := range map[string]func(){
			"missing": func() { target.Set(key, nil) },
			"flipped": func() { target.Damage(key, "flipped") },
			"longer":  func() { target.Set(key, append(slices.Clone(s.Body(key)), "more"...)) },
		} {
			damage()
			mustCopy(s, target)
			if key != "memos" && !slices.Equal(target.Body(key), s.Body(key)) {
				t.Errorf("%s was %s, and is not repaired", key, name)
			}
			Equals(t, "memos", memoNames(target), "subject:eve")
		}
	}

	target.Set(target.Keys("data/")[0], nil)
	target.Intercept(func(op, key string, call func() error) error {
		if op == "get" && strings.HasPrefix(key, "data/") {
			t.Errorf("a quick copy reads %s", key)
		}
		return call()
	})
	Equals(t, "problems", len(problems(s, target, backup.Options{Quick: true})), 0)
	target.Intercept(nil)
	target.WantIntact()
}

func TestDamagedRoomDoesNotCorruptTheBackup(t *testing.T) {
	for name, key := range map[string]func(*Site) string{
		"head":     func(*Site) string { return format.HeadKey("r") },
		"snapshot": func(s *Site) string { return format.DataPrefix("r") + s.Head("r").Snapshots[1].Name },
	} {
		t.Run(name, func(t *testing.T) {
			s, older, fresh := NewSite(t), EmptySite(t), EmptySite(t)
			good, o := s.Owner("good", nil).Edit("a").Write(), s.Owner("r", nil).Edit("a").Write()
			mustCopy(s, older)
			o.Edit("b").Final()
			intact := s.Memory.Clone()
			s.Damage(key(s), "flipped")
			wantKept(s, older, "r", "is damaged")

			for range 2 {
				got := problems(s, fresh, backup.Options{})
				Equals(t, "problems", len(got), 1)
				FailsWith(t, got["r"], room.ErrBadSnapshot)
				fresh.Open().WantRoom("good", good.Snapshot())
				_, err := fresh.Load(t.Context(), "r")
				FailsWith(t, err, room.ErrBadSnapshot)
			}
			s.Memory.Restore(intact)
			mustCopy(s, fresh)
		})
	}
}

func TestDamagedHistoryDoesNotStopARoomsBackups(t *testing.T) {
	s, target := NewSite(t), EmptySite(t)
	o := s.Owner("r", nil).Edit("a").Write().Edit("b").Final()
	s.Damage(format.DataPrefix("r")+s.Head("r").Segments[0].Name, "flipped")
	for range 2 {
		o.Edit("c").Final()
		FailsWith(t, problems(s, target, backup.Options{})["r"], room.ErrBadSnapshot)
		target.Open().WantRoom("r", o.Snapshot())
	}
}

func TestDataWithoutAHeadIsReported(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s, target := NewSite(t), EmptySite(t)
		s.Owner("r", nil).Edit("a").Write()
		head := s.Body(format.HeadKey("r"))
		s.Set(format.HeadKey("r"), nil)
		FailsWith(t, backup.Verify(t.Context(), s.Store, backup.Log{}, nil), room.ErrBadSnapshot, format.DataPrefix("r"))
		FailsWith(t, problems(s, target, backup.Options{})[""], room.ErrBadSnapshot, format.DataPrefix("r"))
		Equals(t, "objects", len(target.Open().Keys("data/")), 1)

		time.AfterFunc(time.Second, func() { s.Set(format.HeadKey("r"), head) }) // the room's first write is under way
		s.WantIntact()
	})
}

func tryCopy(s *Site, to *Site) (last backup.Progress, err error) {
	err = backup.Copy(s.T.Context(), s.Store, to.Store, backup.Log{}, backup.Options{}, func(p backup.Progress) { last = p })
	return last, err
}

func mustCopy(s *Site, to *Site) backup.Progress {
	s.T.Helper()
	last, err := tryCopy(s, to)
	Succeeds(s.T, err)
	if to.Open().WantIntact(); !slices.Equal(to.Keys(""), s.Keys("")) {
		s.T.Fatalf("the copy has %q\nand not %q", to.Keys(""), s.Keys(""))
	}
	return last
}

func TestCopyIsResumableAndIncremental(t *testing.T) {
	s, to := NewSite(t), EmptySite(t)
	Succeeds(t, s.Attach(t.Context(), "blue"))
	Succeeds(t, s.UpdateMemos(t.Context(), func(m map[string]string) { m["revoked"] = "x" }))
	a, b := s.Owner("a", nil).Edit("a").Final(), s.Owner("b", nil).Edit("b").Final()

	to.Once("put", format.HeadKey("b"), func(func() error) error { return ErrInjected })
	_, err := tryCopy(s, to)
	FailsWith(t, err, ErrInjected)
	_, err = archive.Open(t.Context(), to.Config)
	FailsWith(t, err, archive.ErrUnfit, "not finished")
	_, err = archive.Init(t.Context(), to.Config)
	FailsWith(t, err, archive.ErrUnfit, "not finished")

	p := mustCopy(s, to)
	Equals(t, "rooms, skipped, objects", [3]int{p.Rooms, p.Skipped, p.Objects}, [3]int{2, 1, 1})
	Equals(t, "id", to.ID(), s.ID())
	a.LargeEdit().Write()
	Equals(t, "objects", mustCopy(s, to).Objects, 2)
	to.WantRoom("a", a.Snapshot())
	to.WantRoom("b", b.Snapshot())
	memos, err := to.Memos(t.Context())
	Succeeds(t, err)
	Equals(t, "memo", memos["revoked"], "x")

	FailsWith(t, to.Attach(t.Context(), "green"), archive.ErrUnfit)
	Succeeds(t, to.Attach(t.Context(), "blue"))
	_, err = tryCopy(s, to)
	FailsWith(t, err, archive.ErrUnfit, "in use by a cluster")
	Equals(t, "it suggests a release", strings.Contains(err.Error(), "--release"), false)
}

func TestCopyCarriesAnErasure(t *testing.T) {
	s, to := NewSite(t), EmptySite(t)
	o := s.Owner("r", nil).Edit("secret").Final()
	mustCopy(s, to)
	o.Edit("secret").Final()
	s.Before("get", "data/", func() { o.Erase().Write() }) // the object is gone when it is read
	to.Once("delete", "data/", func(func() error) error { return ErrInjected })
	_, err := tryCopy(s, to)
	FailsWith(t, err, ErrInjected)
	mustCopy(s, to)
	Equals(t, "content remains", to.Mentions("secret"), false)
	to.WantRoom("r", o.Snapshot())
}

func TestCopyHarmsNoOtherData(t *testing.T) {
	s, other, target := NewSite(t), NewSite(t), EmptySite(t)
	o := s.Owner("r", nil).Edit("a").Write()
	other.Owner("r", nil).Edit("other").Write()
	_, err := tryCopy(s, other)
	FailsWith(t, err, archive.ErrUnfit, "another archive")
	other.Set("archive", nil)
	_, err = tryCopy(s, other)
	FailsWith(t, err, archive.ErrUnfit, "no marker")

	mustCopy(s, target)
	before := o.Snapshot()
	o.LargeEdit().Write()
	if _, err = tryCopy(target, s); err == nil {
		t.Error("an older copy replaced its original")
	}
	o.WantArchived()
	segment := format.DataPrefix("r") + s.Head("r").Segments[0].Name
	s.Set(segment, []byte("x"))
	_, err = tryCopy(s, target)
	FailsWith(t, err, room.ErrBadSnapshot, segment)
	target.WantRoom("r", before)
}

func TestVerifyNamesEverythingThatIsDamaged(t *testing.T) {
	s := NewSite(t)
	for _, id := range []string{"good", "head", "history"} {
		s.Owner(id, nil).Edit("a").Write().Edit("b").Final().Edit("c").Final().Edit("d").Write()
	}
	var last backup.Progress
	Succeeds(t, backup.Verify(t.Context(), s.Store, backup.Log{}, func(p backup.Progress) { last = p }))
	last.Room = ""
	Equals(t, "totals", last, backup.Progress{Rooms: 3, Objects: len(s.Keys("")) - 1, Bytes: int64(s.Bytes() - len(s.Body("archive")))})

	inconsistent := s.Owner("wrong", nil).Edit("a").Write().Edit("b")
	inconsistent.Changes[0].Patches = []byte(`[{"0/note":{"text":"not what happened"}}]`)
	inconsistent.Final()
	h := s.Head("history")
	want := map[string][]string{
		"head":    {format.HeadKey("head")},
		"history": {format.DataPrefix("history") + h.Snapshots[0].Name, format.DataPrefix("history") + h.Segments[1].Name},
		"":        {"memos"},
	}
	for _, keys := range want {
		for _, key := range keys {
			s.Set(key, []byte("x"))
		}
	}
	want["wrong"] = []string{format.DataPrefix("wrong") + s.Head("wrong").Snapshots[1].Name}
	got := map[string]error{}
	FailsWith(t, backup.Verify(t.Context(), s.Store, backup.Log{}, func(p backup.Progress) { got[p.Room] = p.Err }), room.ErrBadSnapshot, "4 problems")
	for id, keys := range want {
		FailsWith(t, got[id], room.ErrBadSnapshot, keys...)
	}
	Succeeds(t, got["good"])
}
