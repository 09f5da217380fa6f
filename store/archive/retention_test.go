package archive_test

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/weftsync/weft/room"
	"github.com/weftsync/weft/room/history"
	"github.com/weftsync/weft/store/archive"
	. "github.com/weftsync/weft/store/archive/internal/fixture"
	"github.com/weftsync/weft/store/archive/internal/format"
)

const day = 24 * time.Hour

// ownerWithRetention returns the owner of the room "r". The archive uses the owner's clock.
func ownerWithRetention(t *testing.T, retention time.Duration) (*Site, *Owner) {
	s := NewSite(t)
	s.Config.Retention = retention
	o := s.Open().Owner("r", nil).At(time.Hour)
	s.SetClock(o.Time)
	return s, o
}

func when(sinceEpoch time.Duration) history.Moment { return history.Time(Epoch.Add(sinceEpoch)) }

func wantGone(t testing.TB, err error) history.Point {
	t.Helper()
	gone, is := errors.AsType[*history.GoneError](err)
	if !is {
		t.Fatalf("the error is %v, and not that the moment is gone", err)
	}
	return gone.Oldest
}

func goneAt(s *Site, at history.Moment) history.Point {
	s.T.Helper()
	_, err := s.DocumentAt(s.T.Context(), "r", at, nil)
	return wantGone(s.T, err)
}

// scanTimestamps returns the timestamps of the changes in the stretches, in order.
func scanTimestamps(s *Site, scan history.Scan) (all []int64, err error) {
	for stretch, err := range s.Stretches(s.T.Context(), "r", scan) {
		if err != nil {
			return all, err
		}
		for _, c := range stretch.Changes {
			all = append(all, c.Timestamp)
		}
	}
	slices.Sort(all)
	return all, nil
}

// wantNoOrphans checks that the archive is intact, and has no object that a sweep would delete.
func wantNoOrphans(s *Site) {
	s.T.Helper()
	s.WantIntact()
	before := len(s.Keys("data/"))
	Succeeds(s.T, s.Sweep(s.T.Context(), "r"))
	Equals(s.T, "objects after a sweep", len(s.Keys("data/")), before)
}

func TestChangesBecomeDailyAndThenMonthlyStates(t *testing.T) {
	for name, write := range map[string]func(*Owner) *Owner{"inline": (*Owner).Write, "segments": (*Owner).Final} {
		t.Run(name, func(t *testing.T) {
			s, o := ownerWithRetention(t, 0)
			var noon, evening []*room.Snapshot
			for n := range time.Duration(20) { // every other day, with a write only after the next morning's edit
				write(o.At(2*n*day + time.Hour).Edit("morning"))
				noon = append(noon, o.At(2*n*day+11*time.Hour).Edit("noon").Snapshot())
				evening = append(evening, o.At(2*n*day+20*time.Hour).Edit("evening").Snapshot())
			}
			write(o)
			wantDocumentAt(s, when(12*time.Hour+2*day), evening[0]) // thinned by the writes alone
			v := s.SaveVersion("kept", when(20*day+12*time.Hour))

			o.At(60*day + 12*time.Hour).Maintain() // every change since noon of day 30 is kept
			Equals(t, "oldest", goneAt(s, when(12*time.Hour)).Timestamp, evening[0].Timestamp())
			for n := 1; n < 20; n++ {
				want := noon[n]
				if n < 15 {
					want = evening[n-1]
				}
				wantDocumentAt(s, history.Timestamp(noon[n].Timestamp()), want)
				wantDocumentAt(s, when(time.Duration(2*n+1)*day), evening[n])
			}
			_, err := scanTimestamps(s, history.Scan{Forward: true, Span: history.Span{From: when(29 * day)}})
			begins := wantGone(t, err)
			Equals(t, "full history begins", begins.Timestamp, evening[15].Timestamp())
			kept, err := scanTimestamps(s, history.Scan{Forward: true, Span: history.Span{From: history.Time(begins.Time)}})
			Succeeds(t, err)
			Equals(t, "changes", len(kept), 13)
			Equals(t, "whole", outline(s).Whole, false)
			wantNoOrphans(s)

			o.At(100 * day).Maintain()
			Equals(t, "states", len(s.Head("r").Snapshots), 20)
			o.At(500 * day).Maintain()
			Equals(t, "objects", len(s.Keys("data/")), 3)
			wantDocumentAt(s, when(35*day), evening[15])
			wantDocumentAt(s, history.Moment{Version: v.ID}, noon[10])
			o.WantArchived()
			o.Edit("back").Write().WantArchived()
			wantNoOrphans(s)
		})
	}
}

func TestShortRetention(t *testing.T) {
	s, o := ownerWithRetention(t, 5*time.Second)
	first := o.Edit("a").Write().Snapshot()
	s.Requests()
	for n := range time.Duration(50) {
		o.At(time.Hour + (n+1)*10*time.Second).Edit("b").Write()
	}
	s.WantRequests(0, 50, 0)
	before := o.Snapshot()
	o.At(time.Hour + 510*time.Second).Edit("c").Write()
	Equals(t, "oldest", outline(s).Oldest.Timestamp, before.Timestamp())
	goneAt(s, history.Timestamp(first.Timestamp()))
	wantDocumentAt(s, history.Timestamp(before.Timestamp()), before)
	Equals(t, "history", s.Kinds("r"), "edit")
	o.At(2 * time.Hour).Maintain()
	Equals(t, "history", s.Kinds("r"), "")
	o.WantArchived()
	wantNoOrphans(s)
}

func TestLongRetentionsThinNothing(t *testing.T) {
	for _, retention := range []time.Duration{archive.Forever, 100 * 365 * day} {
		s, o := ownerWithRetention(t, retention)
		first := o.Edit("a").Write().Snapshot()
		o.Edit("b").Write().At(1000 * day).Edit("c").Write().Edit("d").Final().Maintain()
		outline(s)
		Equals(t, "history", s.Kinds("r"), "edit edit edit edit")
		wantDocumentAt(s, history.Timestamp(first.Timestamp()), first)
		Equals(t, "a round has begun", s.Body("thinning") != nil, retention != archive.Forever)
	}
}

func TestOnlyPresent(t *testing.T) {
	s, o := ownerWithRetention(t, archive.OnlyPresent)
	named := o.Edit("named").Write().Snapshot()
	s.SaveVersion("v", history.Moment{})
	o.At(3 * day).Patch(`{"a/note":{"_exists":true,"text":"secret"}}`).Write().Patch(`{"a/note":{"text":""}}`).Write()
	now := o.Snapshot().Timestamp()
	Equals(t, "oldest", outline(s).Oldest.Timestamp, now)
	Equals(t, "oldest", goneAt(s, history.Timestamp(now-1)).Timestamp, now)
	Equals(t, "content remains", s.Mentions("secret"), false)
	wantDocumentAt(s, history.Moment{Version: "v"}, named)
	s.Requests()
	outline(s)
	s.WantRequests(1, 0, 0)
	o.Edit("b").Final().WantArchived()
	Equals(t, "objects", len(s.Keys("data/")), 2)
	wantNoOrphans(s)
}

func TestThinningAcrossAGap(t *testing.T) {
	s, o := ownerWithRetention(t, day)
	first := o.Edit("a").Write().Snapshot()
	o.At(2 * time.Hour).Edit("lost").Changes = nil
	o.At(3 * time.Hour).Edit("b").At(day + 5*time.Hour).Edit("c").Write()
	o.At(2 * day).Maintain()
	wantDocumentAt(s, when(day), first)
	o.At(9 * day).Maintain()
	o.WantArchived()
	wantNoOrphans(s)
}

func TestThinningWithConcurrentAccess(t *testing.T) {
	prepare := func(t *testing.T) (*Site, *Owner, *room.Snapshot) {
		s, o := ownerWithRetention(t, 0)
		for range 8 {
			o.Edit("a").Final()
		}
		return s, o, o.Snapshot()
	}
	t.Run("a reader", func(t *testing.T) {
		s, o, first := prepare(t)
		o.At(day + time.Hour).Edit("b").Edit("b").Final().At(90 * day)
		s.Before("get", "data/", o.Maintain)
		wantDocumentAt(s, history.Timestamp(first.Timestamp()+1), first)
	})
	t.Run("a scan", func(t *testing.T) {
		s, o, _ := prepare(t)
		var last error
		for _, last = range s.Stretches(t.Context(), "r", history.Scan{Forward: true}) {
			o.At(90 * day).Maintain()
		}
		wantGone(t, last)
	})
	t.Run("a copy", func(t *testing.T) {
		s, o, first := prepare(t)
		s.Before("get", "data/", o.At(90*day).Maintain)
		target := EmptySite(t)
		Succeeds(t, s.Copy(t.Context(), target.Config, nil))
		target.Open().WantRoom("r", first)
		wantNoOrphans(target)
	})
	t.Run("a write", func(t *testing.T) {
		s, o, _ := prepare(t)
		s.Before("put", "heads/", func() { o.Edit("b").Write() })
		o.At(90 * day).Maintain()
		o.WantArchived()
		Equals(t, "history", s.Kinds("r"), "edit")
		wantNoOrphans(s)
	})
}

func TestRoundIsResumed(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s, o := ownerWithRetention(t, 0)
		for n := range 6 {
			s.Owner(fmt.Sprint("r", n), nil).At(time.Hour).Edit("a").Write()
		}
		s.Set(format.HeadKey("r0"), []byte("damaged"))
		s.Before("get", format.HeadKey("r3"), func() { time.Sleep(2 * time.Minute) })
		FailsWith(t, s.Tend(t.Context(), o.At(40*day).Time()), room.ErrBadSnapshot)
		Equals(t, "history after a damaged room", s.Kinds("r2"), "")
		Equals(t, "history beyond the time of one call", s.Kinds("r4"), "edit")

		s.Open() // after a restart, it does not come to the damaged room again
		o.Maintain()
		Equals(t, "history", s.Kinds("r3")+s.Kinds("r5"), "")
		s.Requests()
		o.At(41 * day).Maintain()
		s.WantRequests(1, 0, 2)
		FailsWith(t, s.Tend(t.Context(), o.At(48*day).Time()), room.ErrBadSnapshot)
	})
}

func TestVolumes(t *testing.T) {
	if testing.Short() {
		t.Skip("makes hundreds of writes")
	}
	const writes = 300
	s, o := ownerWithRetention(t, 0)
	var states []*room.Snapshot
	for n := range time.Duration(writes) {
		states = append(states, o.At(n*time.Hour).Edit("secret").Snapshot())
		o.Edit("secret").Final()
	}
	h := s.Head("r")
	if n := len(h.Snapshots) + len(h.Segments); n > archive.MaxListed+2 || len(h.Volumes) < 3 {
		t.Fatalf("the head lists %d objects and %d volumes", n, len(h.Volumes))
	}
	stored, err := s.Archive.StoredBytes(t.Context(), []string{"r", "missing"})
	Succeeds(t, err)
	Equals(t, "stored bytes", int(stored), s.Bytes()-len(s.Body(format.LeaseRecordKey)))
	s.Intercept(func(_, key string, call func() error) error {
		for _, v := range h.Volumes {
			if strings.HasSuffix(key, v.Name) {
				t.Error("a volume is read")
			}
		}
		return call()
	})
	Equals(t, "oldest", outline(s).Oldest.Timestamp, 0)
	wantDocumentAt(s, history.Timestamp(states[writes-9].Timestamp()), states[writes-9])
	for _, err := range s.Stretches(t.Context(), "r", history.Scan{}) {
		Succeeds(t, err)
		break
	}
	s.Intercept(nil)

	check := func(from int) {
		t.Helper()
		for n := from; n < writes; n += 13 {
			wantDocumentAt(s, history.Timestamp(states[n].Timestamp()), states[n])
		}
		for _, forward := range []bool{false, true} {
			all, err := scanTimestamps(s, history.Scan{Forward: forward, Span: history.Span{From: history.Timestamp(states[from].Timestamp())}})
			Succeeds(t, err)
			Equals(t, "changes", len(all), 2*(writes-from))
		}
		wantNoOrphans(s)
	}
	check(0)
	target := EmptySite(t)
	Succeeds(t, s.Copy(t.Context(), target.Config, nil))
	Equals(t, "copied objects", len(target.Keys("data/")), len(s.Keys("data/")))
	for _, from := range []int{30, 200, 290} {
		s.Set("thinning", nil)
		o.At(30*day + time.Duration(from)*time.Hour).Maintain()
		check(from)
		Equals(t, "oldest", outline(s).Oldest.Timestamp, states[23].Timestamp()+1)
	}
	o.Erase().Write()
	Equals(t, "content remains", s.Mentions("secret"), false)
	Equals(t, "objects", len(s.Keys("data/")), 1)
}
