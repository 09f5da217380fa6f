package backup_test

import (
	"strings"
	"testing"

	"github.com/weftsync/weft/store/archive"
	. "github.com/weftsync/weft/store/archive/internal/fixture"
	"github.com/weftsync/weft/store/archive/internal/format"
	"github.com/weftsync/weft/store/archive/internal/objects"
)

func TestCopyByPrefixTakesNothingElse(t *testing.T) {
	s, to := NewSite(t), EmptySite(t)
	mine := s.Owner("c1/a", nil).Edit("mine").Write()
	s.Owner("c1/gone", nil).Edit("mine").Write().Erase().Write()
	s.Owner("c1.theirs", nil).Edit("theirs").Write() // its head's key begins like those of c1/
	s.Owner("c12/theirs", nil).Edit("theirs").Write().Erase().Write()
	Succeeds(t, s.Archive.UpdateMemos(t.Context(), func(memos map[string]string) { memos["sub:theirs"] = "revoked" }))
	record, tag, err := s.Store.ReadLeaseRecord(t.Context())
	Succeeds(t, err)
	record.Cluster = "theirs"
	Succeeds(t, s.Store.PutLeaseRecord(t.Context(), record, tag))

	for range 2 {
		Succeeds(t, s.Archive.CopyWith(t.Context(), to.Config, archive.CopyOptions{Prefix: "c1/"}, nil))
		to.Open().WantRoom(mine.ID, mine.Snapshot())
		mine.Edit("more").Write()
	}
	to.WantIntact()
	Equals(t, "heads", len(to.Keys(format.HeadsPrefix)), 2)
	Equals(t, "notes of erasures", len(to.Keys(format.ErasedPrefix)), 1)
	Equals(t, "a mention of another customer", to.Mentions("theirs") || strings.Contains(string(to.Body(format.LeaseRecordKey)), "theirs"), false)
	Equals(t, "the source's id", to.Archive.ID() == s.Archive.ID(), false)

	for _, prefix := range []string{"", "c12/"} {
		FailsWith(t, s.Archive.CopyWith(t.Context(), to.Config, archive.CopyOptions{Prefix: prefix}, nil), archive.ErrUnfit)
	}
	FailsWith(t, NewSite(t).Archive.CopyWith(t.Context(), to.Config, archive.CopyOptions{Prefix: "c1/"}, nil), archive.ErrUnfit)
}

func TestMistakenPrefixClaimsNoTarget(t *testing.T) {
	s, to := NewSite(t), EmptySite(t)
	s.Owner("c1/a", nil).Edit("mine").Write()
	s.Owner("c12/a", nil).Edit("theirs").Write()
	for prefix, want := range map[string]string{"c1": "letter or digit", "c1/é": "letter or digit", "c1.": "no room", "c1/*": "no room"} {
		if err := s.Archive.CopyWith(t.Context(), to.Config, archive.CopyOptions{Prefix: prefix}, nil); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: %v", prefix, err)
		}
		Equals(t, "objects in the target", len(to.Keys("")), 0)
	}
	Succeeds(t, s.Archive.CopyWith(t.Context(), to.Config, archive.CopyOptions{Prefix: "c1/"}, nil))
}

func TestCopyThatExistsIsContinuedWithAnyPrefix(t *testing.T) {
	s := NewSite(t)
	s.Owner("c1/a", nil).Edit("mine").Write()
	for prefix, heads := range map[string]int{"c1": 1, "none/": 0} {
		to := EmptySite(t)
		record := format.LeaseRecord{ID: format.PartID(s.Archive.ID(), prefix), Format: format.Version, Unfinished: true}
		target := &objects.Store{Backend: to.Config.Backend}
		Succeeds(t, target.PutLeaseRecord(t.Context(), record, ""))
		Succeeds(t, s.Archive.CopyWith(t.Context(), to.Config, archive.CopyOptions{Prefix: prefix}, nil))
		Equals(t, "heads", len(to.Keys(format.HeadsPrefix)), heads)
	}
}
