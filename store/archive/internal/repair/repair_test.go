package repair_test

import (
	"bytes"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/weftsync/weft/internal/engine/request"
	"github.com/weftsync/weft/internal/testutil/race"
	"github.com/weftsync/weft/room"
	"github.com/weftsync/weft/room/history"
	"github.com/weftsync/weft/store/archive"
	. "github.com/weftsync/weft/store/archive/internal/fixture"
	"github.com/weftsync/weft/store/archive/internal/format"
	"github.com/weftsync/weft/store/archive/internal/repair"
	"github.com/weftsync/weft/store/archive/internal/rooms"
)

func run(s *Site, o repair.Options) (r repair.Result) {
	s.T.Helper()
	Succeeds(s.T, repair.Run(s.T.Context(), s.Store, o, func(one repair.Result) { Succeeds(s.T, one.Err); r = one }))
	return r
}

// notes lists the keys that [Owner.AddNotes] has added to a document.
func notes(doc *room.Snapshot) (keys string) {
	text, _ := doc.MarshalJSON()
	for key := 'a'; key <= 'z'; key++ {
		if bytes.Contains(text, fmt.Appendf(nil, `"text":"%c"`, key)) {
			keys += string(key)
		}
	}
	return keys
}

// writeSampleRoom writes a room with a snapshot after a, another after b, two segments after that (c, d) and e in its
// head.
func writeSampleRoom(s *Site) (o *Owner, keys map[string]string) {
	o = s.Owner("r", nil).AddNotes("a").Write().AddNotes("b").Final()
	s.SaveVersion("signed", history.Moment{})
	o.AddNotes("c").LargeEdit().Write().AddNotes("d").LargeEdit().Write().AddNotes("e").Apply(request.NewBan("eve", time.Hour, "")).Write()
	h, data := s.Head("r"), format.DataPrefix("r")
	Equals(s.T, "snapshots and segments", [2]int{len(h.Snapshots), len(h.Segments)}, [2]int{2, 3})
	return o, map[string]string{
		"head": format.HeadKey("r"), "old snapshot": data + h.Snapshots[0].Name, "snapshot": data + h.Snapshots[1].Name,
		"old segment": data + h.Segments[0].Name, "segment": data + h.Segments[1].Name, "version": data + h.Pins[0].Name,
	}
}

func TestRepairGivesTheNewestRecoverableState(t *testing.T) {
	race.Skip(t)
	for _, c := range []struct{ corrupted, notes, lost string }{
		{"head", "abcd", "changes after timestamp 6"},
		{"snapshot", "abcde", ""},
		{"old snapshot", "abcde", ""},
		{"version", "abcde", ""},
		{"old segment", "abcde", "history from timestamp 0 to 2"},
		{"segment", "ab", "changes after timestamp 2, up to 7"},
		{"snapshot,old snapshot", "abcde", ""},
		{"snapshot,old segment,version", "a", `version "signed"`},
		{"snapshot,old snapshot,old segment", "", "changes after timestamp 0"},
		{"head,segment", "ab", "changes after timestamp 2"},
		{"head,snapshot,old snapshot,version", "abcd", "changes after timestamp 6"},
	} {
		whole := NewSite(t)
		o, keys := writeSampleRoom(whole)
		for how := range Damages {
			for _, backup := range []*rooms.Store{nil, whole.Store} {
				t.Run(fmt.Sprint(c.corrupted, " ", how, " backup=", backup != nil), func(t *testing.T) {
					s, options := whole.Clone(), repair.Options{Rooms: []string{"r"}, From: backup, DryRun: true}
					s.T = t
					for kind := range strings.SplitSeq(c.corrupted, ",") {
						s.Damage(keys[kind], how)
					}
					s.Requests()
					planned := run(s, options)
					if counts := s.Requests(); counts["put"]+counts["delete"] > 0 {
						t.Fatalf("a dry run has made %v", counts)
					}
					options.DryRun = false
					r := run(s, options)
					Equals(t, "the dry run", fmt.Sprint(planned.Timestamp, len(planned.Damaged), len(planned.Lost)), fmt.Sprint(r.Timestamp, len(r.Damaged), len(r.Lost)))
					s.WantIntact()
					doc, lost, headless := s.MustLoad("r"), strings.Join(r.Lost, "\n"), strings.HasPrefix(c.corrupted, "head")
					if backup != nil {
						Equals(t, "notes", notes(doc), "abcde")
						Equals(t, "history", strings.TrimSuffix(s.Kinds("r"), " gap"), whole.Kinds("r"))
						Equals(t, "versions", len(s.Head("r").Pins), 1)
						Equals(t, "something is lost", lost != "", headless)
					} else {
						Equals(t, "notes", notes(doc), c.notes)
						Equals(t, "losses, in "+lost, strings.Contains(lost, c.lost) && (lost == "") == (c.lost == ""), true)
					}
					if backup != nil || !headless {
						Equals(t, "bans", len(doc.Bans()), 1)
					}
					if last := o.Snapshot().Timestamp(); doc.Timestamp() < last {
						next := s.Owner("r", doc).AddNotes("z").Snapshot()
						Equals(t, "a timestamp is issued twice", next.Timestamp() <= last || next.Follows(last), false)
					}
					if how != "missing" {
						Equals(t, "enough is set aside", len(s.Keys("damaged/")) > strings.Count(c.corrupted, ","), true)
					}
					Equals(t, "damage after the repair", len(run(s, options).Damaged), 0)

					// A node that still has the room writes over the repair.
					live := s.Owner("r", o.Snapshot()).AddNotes("f").Write()
					live.WantArchived()
					s.WantIntact()
				})
			}
		}
	}
}

func TestChangesAfterALostSegmentBecomeAVersion(t *testing.T) {
	s := NewSite(t)
	_, keys := writeSampleRoom(s)
	s.Damage(keys["segment"], "flipped")
	r, pins := run(s, repair.Options{}), s.Head("r").Pins
	doc, err := s.DocumentAt(t.Context(), "r", history.Moment{Version: pins[1].ID}, nil)
	Succeeds(t, err)
	Equals(t, "notes", notes(doc), "abde")
	Equals(t, "the version is named", strings.Contains(strings.Join(r.Lost, ""), pins[1].ID), true)
}

func TestAnOlderBackupIsContinued(t *testing.T) {
	for _, corrupted := range []string{"head", "segment", "snapshots"} {
		s := NewSite(t)
		o := s.Owner("r", nil).AddNotes("a").Write().AddNotes("b").Write()
		s.SaveVersion("signed", history.Moment{})
		backup := s.Clone()
		o.AddNotes("c").LargeEdit().Write().AddNotes("d").Write()
		h, want := s.Head("r"), "abc"
		switch corrupted {
		case "head":
			s.Damage(format.HeadKey("r"), "missing")
		case "segment":
			s.Damage(format.DataPrefix("r")+h.Segments[0].Name, "cut")
			want = "ab"
		default:
			s.Damage(format.DataPrefix("r")+h.Snapshots[0].Name, "cut")
			want = "abcd"
		}
		run(s, repair.Options{From: backup.Store})
		Equals(t, corrupted, notes(s.MustLoad("r")), want)
		Equals(t, "version", s.Head("r").Pins[0].Label, "signed")
		s.WantIntact()
		Succeeds(t, s.Copy(t.Context(), backup.Config, nil))
	}
}

func TestRepairKeepsADeletion(t *testing.T) {
	s := NewSite(t)
	o, keys := writeSampleRoom(s)
	o.Apply(request.NewDelete(time.Hour)).Write()
	s.Damage(keys["segment"], "flipped")
	run(s, repair.Options{})
	doc := s.MustLoad("r")
	Equals(t, "notes", notes(doc), "")
	Equals(t, "closed until", doc.ClosedUntil(), o.Snapshot().ClosedUntil())
	Equals(t, "timestamp", doc.Timestamp(), o.Snapshot().Timestamp())
	s.WantIntact()
}

func TestRepairRestoresNoErasedContent(t *testing.T) {
	for _, corrupted := range []string{"heads/", "data/", "heads/ data/", "heads/ erased/", "heads/ data/ erased/"} {
		s := NewSite(t)
		o := s.Owner("r", nil).Edit("secret").Write()
		s.SaveVersion("signed", history.Moment{})
		backup := s.Clone()
		o.Erase().Write()
		for prefix := range strings.FieldsSeq(corrupted) {
			for _, key := range s.Keys(prefix) {
				s.Damage(key, map[bool]string{false: "flipped", true: "missing"}[prefix == "erased/"])
			}
		}
		run(s, repair.Options{From: backup.Store})
		Equals(t, corrupted+" mentions the secret", s.Mentions("secret"), false)
		if corrupted != "heads/ data/ erased/" {
			doc := s.MustLoad("r")
			Equals(t, corrupted+" is erased", doc.Deleted() && doc.Erased() == o.Snapshot().Erased(), true)
		}
		s.WantIntact()
	}
}

func TestOnlyAnErasureEmptiesTheQuarantine(t *testing.T) {
	s := NewSite(t)
	o, keys := writeSampleRoom(s)
	s.Damage(keys["snapshot"], "flipped")
	bad := s.Body(keys["snapshot"])
	run(s, repair.Options{})
	Succeeds(t, s.Sweep(t.Context(), "r"))
	Equals(t, "it is kept", slices.ContainsFunc(s.Keys("damaged/"), func(key string) bool { return bytes.Equal(s.Body(key), bad) }), true)
	o.Erase().Write()
	Equals(t, "left after the erasure", len(s.Keys("damaged/")), 0)
}

func TestErasureWinsOverARepair(t *testing.T) {
	s := NewSite(t)
	o := s.Owner("r", nil).Edit("secret").Write()
	backup := s.Clone()
	s.Damage(s.Keys("data/")[0], "missing")
	s.Before("put", "data/", func() { o.Erase().Write() })
	run(s, repair.Options{From: backup.Store})
	Equals(t, "mentions the secret", s.Mentions("secret"), false)
	o.WantArchived()
}

func TestALostVolumeIsListedAgain(t *testing.T) {
	whole := NewSite(t)
	o := whole.Owner("r", nil)
	for len(whole.Keys("heads/")) == 0 || len(whole.Head("r").Volumes) < 2 {
		o.Edit("x").Edit("y").Final()
	}
	for _, v := range whole.Head("r").Volumes {
		for _, alsoSegment := range []bool{false, true} {
			s := whole.Clone()
			key := format.DataPrefix("r") + v.Name
			if content, _ := format.Decompress(s.Body(key), format.MaxObject); alsoSegment {
				_, rest, _ := strings.Cut(string(content), `"segments":[{"name":"`)
				s.Damage(format.DataPrefix("r")+rest[:len(v.Name)], "cut")
			}
			s.Damage(key, "flipped")
			r := run(s, repair.Options{})
			s.WantIntact()
			s.WantRoom("r", o.Snapshot())
			Equals(t, "history is whole", s.Kinds("r") == whole.Kinds("r"), !alsoSegment)
			Equals(t, "nothing is lost", len(r.Lost) == 0, !alsoSegment)
			s.Owner("r", o.Snapshot()).Edit("z").Final()
			s.WantIntact()
		}
	}
}

func TestALiveRoomIsSavedOverADamagedHead(t *testing.T) {
	for how := range Damages {
		s := NewSite(t)
		o, keys := writeSampleRoom(s)
		s.Damage(keys["head"], how)
		o = o.Successor()
		o.Deposed = true
		FailsWith(t, o.AddNotes("f").TryWrite(), ErrNotOwner)
		Equals(t, "set aside by a node that is not the owner", len(s.Keys("damaged/")), 0)
		o.Deposed = false
		o.Write().WantArchived()
		s.WantIntact()
		doc, err := s.DocumentAt(t.Context(), "r", history.Timestamp(3), nil)
		Succeeds(t, err)
		Equals(t, "an earlier moment", notes(doc), "abc")
	}
}

func TestALaterFormatIsNotDamage(t *testing.T) {
	s := NewSite(t)
	o := s.Owner("r", nil).AddNotes("a").Write()
	later := Compress([]byte(`{"format":2}` + "\n"))
	s.Set(format.HeadKey("r"), later)
	FailsWith(t, o.AddNotes("b").TryWrite(), archive.ErrUnfit, "format 2")
	FailsWith(t, repair.Partial(t.Context(), s.Store, "r"), archive.ErrUnfit, "later release")
	Equals(t, "the head", string(s.Body(format.HeadKey("r"))), string(later))
}

func TestALostHeadIsDamageButAnUnfinishedFirstWriteIsNot(t *testing.T) {
	s := NewSite(t)
	s.Once("put", "heads/", func(func() error) error { return ErrInjected })
	FailsWith(t, s.Owner("r", nil).AddNotes("a").TryWrite(), ErrInjected)
	Equals(t, "the room", s.MustLoad("r"), nil)
	s.WantIntact()
	run(s, repair.Options{})
	s.Owner("r", nil).AddNotes("b").Write().WantArchived()

	s.Damage(format.HeadKey("r"), "missing")
	_, err := s.Load(t.Context(), "r")
	FailsWith(t, err, room.ErrDamaged, format.HeadKey("r"), "weft archive repair")
}
