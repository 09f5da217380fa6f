package history_test

import (
	"strings"
	"testing"

	"github.com/weftsync/weft/room/history"
)

// Others' work on a component counts, whatever has happened before the component was last recreated.
func TestRevertOfASecondCreation(t *testing.T) {
	for name, c := range map[string]struct {
		story         string
		from          int64
		want, skipped string
	}{
		"a restore of the first life": {
			`b {"k/N":{+,"x":1}}; a {"k/N":{"x":2}}; b {"k/N":{-}}; a {"k/N":{+,"x":3}}; restore 1`, 1, `{"k/N":{"x":1}}`, "k/N",
		},
		"a restore, and then the author's deletion": {
			`b {"k/N":{+,"x":1}}; a {"k/N":{"x":2}}; b {"k/N":{-}}; a {"k/N":{+,"x":3}}; restore 1; a {"k/N":{-}}`, 1, `{"k/N":{"x":1}}`, "k/N",
		},
		"a restore that was taken back": {
			`b {"k/N":{+,"x":1}}; a {"k/N":{"x":2}}; b {"k/N":{-}}; a {"k/N":{+,"x":3}}; restore 1; restore 4`, 1, `{}`, "",
		},
		"a restored edit": {
			`a {"k/N":{+,"x":1}}; c {"k/N":{"x":2}}; b {"k/N":{-}}; a {"k/N":{+,"x":1}}; restore 2`, 1, `{"k/N":{"x":2}}`, "k/N",
		},
		"a restored edit of a life that was undone": {
			`b {"z/N":{+}}; a {"k/N":{+,"x":1}}; b {"k/N":{"x":2}}; restore 1; a {"k/N":{+,"x":3}}; restore 3`, 1, `{"k/N":{"x":2},"z/N":{}}`, "k/N",
		},
		"a restored creation that the author has deleted": {
			`a {"k/N":{+,"x":1}}; b {"k/N":{-}}; c {"k/N":{+,"x":2}}; restore 1; a {"k/N":{-}}`, 1, `{"k/N":{"x":1}}`, "k/N",
		},
		"an edit after the entity's removal": {
			`b {"k/N":{+,"x":1},"k/C":{+}}; a {"k/N":{-}}; b {"k/C":{-}}; a {"k/N":{+,"x":2}}; b {"k/N":{"x":3}}`, 1, `{"k/N":{"x":3}}`, "k/N",
		},
		"an edit after the entity's removal, and then the author's deletion": {
			`b {"k/N":{+,"x":1},"k/C":{+}}; a {"k/N":{-}}; b {"k/C":{-}}; a {"k/N":{+,"x":2}}; b {"k/N":{"y":3}}; a {"k/N":{-}}`, 1, `{"k/N":{"x":2,"y":3}}`, "k/N",
		},
		"an entity that a restore has removed": {
			`b {"z/N":{+}}; a {"k/C":{+}}; a {"k/N":{+}}; b {"k/N":{"x":1}}; a {"k/N":{-}}; restore 1; a {"k/C":{+}}`, 1, `{"z/N":{}}`, "k/N",
		},
		"a component that has outlived a deletion that stays": {
			`b {"f/N":{+},"k/N":{+,"to":"f"},"k/C":{+,"x":1}}; a {"k/C":{"x":2}}; a {"k/N":{-}}; a {"k/C":{-}}; b {"f/N":{-}}`, 1, `{"k/C":{"x":1}}`, "k/N",
		},
		"an addition to the entity's first life": {
			`a {"k/N":{+}}; b {"k/C":{+}}; a {"k/N":{-},"k/C":{-}}; a {"k/D":{+}}`, 1, `{"k/C":{},"k/N":{}}`, "k/N",
		},
		"an addition between two edited lives": {
			`a {"k/N":{+}}; b {"k/N":{"x":1}}; a {"k/N":{-}}; b {"k/C":{+}}; a {"k/N":{+}}; b {"k/N":{"x":2}}`, 1, `{"k/C":{},"k/N":{"x":2}}`, "k/N",
		},
		"an addition after an edited life": {
			`a {"k/N":{+}}; b {"k/N":{"x":1}}; a {"k/N":{-}}; b {"k/C":{+}}`, 1, `{"k/C":{}}`, "k/N",
		},
		"a reference between two deletions": {
			`b {"k/N":{+}}; a {"k/N":{-}}; a {"k/N":{+}}; b {"f/N":{+},"k/N":{"to":"f"}}; a {"k/N":{-}}; b {"f/N":{-}}`, 1, `{}`, "k/N",
		},
		"an edited life after a deletion that stays": {
			`b {"f/N":{+},"k/N":{+,"to":"f"},"k/C":{+,"x":1}}; a {"k/N":{-},"k/C":{-}}; a {"k/N":{+},"k/C":{+,"x":2}}; b {"f/N":{-},"k/N":{"x":3}}; a {"k/N":{-},"k/C":{-}}`, 1,
			`{"k/C":{"x":1},"k/N":{"x":3}}`, "k/N",
		},
		"an edited life whose target was created again": {
			`b {"f/N":{+},"k/N":{+,"to":"f"},"k/C":{+,"to":"f"}}; a {"k/N":{-},"k/C":{-}}; a {"k/N":{+,"to":"f"},"k/C":{+}}; b {"f/N":{-},"k/N":{"x":3}}; a {"f/N":{+},"k/N":{-},"k/C":{-}}`, 1,
			`{"f/N":{},"k/C":{"to":"f"},"k/N":{"to":"f","x":3}}`, "f/N",
		},
		"two edited lives that have ended at different times": {
			`b {"f/N":{+},"k/N":{+,"to":"f"},"k/C":{+},"k/D":{+}}; a {"k/N":{-},"k/C":{-},"k/D":{-}}; b {"f/N":{-}}; a {"k/C":{+},"k/D":{+}}; b {"k/C":{"x":1}}; a {"k/C":{-}}; b {"k/D":{"x":2}}; a {"k/D":{-}}`, 1,
			`{"k/C":{"x":1},"k/D":{"x":2}}`, "k/C k/D k/N",
		},
		"an edited life without the first life's reference": {
			`b {"f/N":{+},"k/N":{+,"to":"f"}}; a {"k/N":{-}}; b {"f/N":{-}}; a {"f/N":{+}}; a {"k/N":{+,"x":1}}; b {"k/N":{"x":2}}; a {"k/N":{-}}`, 1, `{"k/N":{"x":2}}`, "k/N",
		},
		"a reference after the entity's removal": {
			`b {"k/N":{+,"x":1},"k/C":{+}}; a {"k/N":{-}}; b {"k/C":{-}}; a {"k/N":{+,"x":2}}; b {"r/N":{+,"to":"k"}}`, 1, `{"k/N":{"x":2},"r/N":{"to":"k"}}`, "k/N",
		},
		"a creation that was restored twice": {
			`a {"k/N":{+,"x":1}}; a {"k/N":{-}}; b {"k/N":{+,"x":2}}; restore 1; b {"k/N":{"x":3}}; restore 4`, 1, `{"k/N":{"x":1}}`, "k/N",
		},
		"a reference that the author has cleared": {
			`b {"f/N":{+},"k/N":{+,"x":1,"to":"f"}}; a {"k/N":{"x":2,"to":null}}; a {"k/N":{-}}; b {"f/N":{-}}; a {"k/N":{+}}`, 1, `{"k/N":{"to":null,"x":2}}`, "k/N",
		},
		"an edit that repeats an old value": {
			`a {"k/N":{+,"x":1}}; c {"k/N":{"x":2}}; b {"k/N":{-}}; a {"k/N":{+,"x":2}}; c {"k/N":{"x":1}}`, 1, `{"k/N":{"x":1}}`, "k/N",
		},
		"a reference that repeats an old reference": {
			`a {"k/N":{+},"r/N":{+,"to":"k"}}; a {"r/N":{-}}; b {"k/N":{-}}; b {"r/N":{+,"to":null}}; a {"k/N":{+}}; b {"r/N":{"to":"k"}}`, 1,
			`{"k/N":{},"r/N":{"to":"k"}}`, "k/N",
		},
		"a restored reference": {
			`b {"k/N":{+},"r/N":{+,"to":"k"}}; a {"r/N":{"x":1}}; b {"k/N":{-},"r/N":{-}}; a {"k/N":{+}}; restore 1`, 1,
			`{"k/N":{},"r/N":{"to":"k"}}`, "k/N",
		},
		"a target that a restore has removed": {
			`b {"z/N":{+}}; b {"k/N":{+},"r/N":{+,"to":"k"}}; a {"r/N":{-}}; restore 1; a {"k/N":{+}}`, 3, `{"z/N":{}}`, "r/N",
		},
	} {
		t.Run(name, func(t *testing.T) {
			s := newSite(t)
			s.tell(c.story)
			for _, repeated := range []bool{false, true} {
				done := must(s.Revert(s.ctx, "r", history.Revert{Subject: "a", Span: history.Span{From: s.nth(c.from)}}))
				s.holds(c.want)
				if got := strings.Join(done.Skipped, " "); !repeated && got != c.skipped {
					t.Errorf("skipped %q, want %q", got, c.skipped)
				}
			}
		})
	}
}

func TestRevertOfOtherAuthorsIsNoRepetition(t *testing.T) {
	s := newSite(t)
	s.tell(`b {"f/N":{+},"k/N":{+,"to":"f"},"m/N":{+,"x":0}}; a {"m/N":{"x":1}}; d {"k/N":{-}}; c {"f/N":{-}}; a {"m/N":{"x":2}}`)
	for _, other := range []string{"c", "d"} {
		must(s.RevertAuthors(s.ctx, "r", history.Revert{}, history.Author{Subject: "a"}, history.Author{Subject: other}))
	}
	s.holds(`{"f/N":{},"k/N":{"to":"f"},"m/N":{"x":0}}`)
}

func TestRepeatedRevertGoesOnWhenATargetIsBack(t *testing.T) {
	s := newSite(t)
	s.tell(`b {"g/N":{+},"k/C":{+,"x":1},"k/N":{+,"to":"g"}}; a {"k/C":{-},"k/N":{-}}; a {"k/C":{+,"x":2},"k/N":{+}}; b {"k/C":{"y":1},"g/N":{-}}; a {"k/C":{-},"k/N":{-}}`)
	for _, c := range [][2]string{
		{`revert a`, `{"k/C":{"x":2,"y":1},"k/N":{}}`},
		{`revert a`, `{"k/C":{"x":2,"y":1},"k/N":{}}`},
		{`b {"z/N":{+}}; b {"z/N":{"x":1}}; revert a`, `{"k/C":{"x":2,"y":1},"k/N":{},"z/N":{"x":1}}`},
		{`b {"g/N":{+}}; revert a`, `{"g/N":{},"k/C":{"x":1,"y":1},"k/N":{"to":"g"},"z/N":{"x":1}}`},
	} {
		s.tell(c[0])
		s.holds(c[1])
	}
}

func TestRepeatedRevertKeepsARestoreThatItCouldNotUndo(t *testing.T) {
	s := newSite(t)
	s.tell(`b {"f/N":{+}}; admin {"k/N":{+,"x":1}}; b {"k/N":{"x":2,"to":"f"}}; restore 2; b {"f/N":{-}}; admin {"k/N":{-}}`)
	for range 2 {
		must(s.Revert(s.ctx, "r", history.Revert{Subject: "admin", Span: history.Span{To: s.nth(6)}}))
		s.holds(`{"k/N":{"x":1}}`)
	}
}

func TestRepeatedRevertTellsAKeptNullFromALostReference(t *testing.T) {
	s := newSite(t)
	s.tell(`b {"f/N":{+},"k/N":{+,"x":1,"to":"f"}}; admin {"k/N":{"x":2,"to":null}}; admin {"k/N":{-}}; b {"f/N":{-}}; admin {"f/N":{+}}; revert admin 5; admin {"k/N":{+}}`)
	for range 2 {
		must(s.Revert(s.ctx, "r", history.Revert{Subject: "admin", Span: history.Span{To: s.nth(7)}}))
		s.holds(`{"k/N":{"to":null,"x":2}}`)
	}
}
