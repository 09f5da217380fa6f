package lease_test

import (
	"testing"
	"testing/synctest"

	"github.com/weftsync/weft/store/archive"
	. "github.com/weftsync/weft/store/archive/internal/fixture"
	"github.com/weftsync/weft/store/archive/internal/lease"
)

func TestAttachAndRelease(t *testing.T) {
	s := NewSite(t)
	for _, id := range []string{"", "blue", "blue"} {
		Succeeds(t, lease.Attach(t.Context(), s.Store.Store, id))
	}
	for _, id := range []string{"", "green"} {
		FailsWith(t, lease.Attach(t.Context(), s.Store.Store, id), archive.ErrUnfit, `"blue"`, "--cluster-id", "--release")
	}
	Succeeds(t, lease.Release(t.Context(), s.Store.Store))
	Succeeds(t, lease.Attach(t.Context(), s.Store.Store, "green"))
}

func acquire(s *Site) *lease.Lease {
	l, err := lease.Acquire(s.T.Context(), lease.Config{Store: s.Store.Store, Heads: s.Store, Maintain: s.Tend})
	Succeeds(s.T, err)
	return l
}

func TestHolderIsFencedOnlyIfItAnswersNoProbe(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := NewSite(t)
		l := acquire(s)
		l.Start(t.Context())
		FailsWith(t, lease.Release(t.Context(), s.Store.Store), archive.ErrUnfit, "is in use")
		Succeeds(t, l.Close(t.Context(), false))
		Succeeds(t, acquire(s).Confirm(t.Context()))
		FailsWith(t, l.Confirm(t.Context()), lease.ErrFenced)
	})
}

func TestLossOfTheHighWaterMarkIsARollback(t *testing.T) {
	s := NewSite(t)
	l, earlier := acquire(s), s.Memory.Clone()
	s.Owner("r", nil).Edit("a").Write()
	tracker := l.Track("r")
	tracker.Wrote(s.Head("r"))
	Succeeds(t, tracker.End(t.Context(), true))
	for _, rolledBack := range []bool{false, true} {
		stale, _, err := l.CheckLoad(t.Context(), 0)
		Succeeds(t, err)
		Equals(t, "a loaded room is stale", stale, rolledBack)
		Equals(t, "a cached head is invalid", tracker.Begin(), rolledBack)
		s.Memory.Restore(earlier)
	}
}
