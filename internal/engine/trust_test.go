package engine

import (
	"fmt"
	"testing"

	"github.com/weftsync/weft/internal/engine/enginetest"
	"github.com/weftsync/weft/internal/engine/meta"
	"github.com/weftsync/weft/internal/engine/resync"
)

// opensGaps has the student bob claim a timestamp and then edit, which leaves a forgotten range each time.
func (s *story) opensGaps(n int) {
	for i := range n {
		s.comes("bob", "student", s.state.doc.Timestamp()+1, ``)
		s.edits("bob", fmt.Sprintf(`{"s/b":{"x":%d}}`, i+1))
	}
}

// trusts reports whether the room lets bob add to the teacher's shape when he claims to have seen a timestamp.
func (s *story) trusts(saw int64) bool {
	s.comes("bob", "student", saw, ``)
	s.answers("bob", `{"t/forged":{"_exists":true}}`)
	return s.state.doc.Get([]byte(`"t/forged"`)) != nil
}

// The third edition trusts each of these, and must go on doing so when it replays a log of release 0.4.
func TestClaimsEarnNoTrust(t *testing.T) {
	for name, prepare := range map[string]func(*story) (saw int64){
		"ranges are joined over the teacher's timestamp": func(s *story) int64 {
			s.opensGaps(meta.MaxGaps)
			last := s.state.doc.Timestamp()
			s.opensGaps(3)
			s.comes("ada", "teacher", last, ``)
			return last + 1
		},
		"an old loss is stretched to the present": func(s *story) int64 {
			s.crash()
			s.now += resync.TrustFor
			s.comes("bob", "student", s.now, ``)
			s.comes("ada", "teacher", 5, ``)
			return 5
		},
		"a claim waits in a new room": func(s *story) int64 {
			s.state = NewState(nil, Limits{})
			s.crash()
			s.comes("bob", "student", 5, ``)
			s.comes("ada", "teacher", 0, `{"t/b":{"_exists":true}}`)
			return 5
		},
	} {
		for _, e := range []edition{withRules, withStrictTrust} {
			s := classroom(t)
			s.handsOver, s.limits.edition = true, e
			if got := s.trusts(prepare(s)); got != (e == withRules) {
				t.Errorf("%s: in edition %d, trusted is %v", name, e, got)
			}
		}
	}
}

func TestRealLossIsTrustedAfterManyClaims(t *testing.T) {
	for name, lose := range map[string]func(s *story, saw int64){
		"a crash": func(s *story, _ int64) { s.crash() },
		"the teacher's word": func(s *story, saw int64) {
			s.comes("bob", "student", saw, ``)
			s.comes("ada", "teacher", saw, ``)
		},
	} {
		s := classroom(t)
		s.opensGaps(meta.MaxGaps + 3)
		saw := s.state.doc.Timestamp() + 1
		if lose(s, saw); !s.trusts(saw) {
			t.Errorf("%s is not believed", name)
		}
	}
}

// The teacher only ever reports timestamps that the room has issued and kept.
func TestNoStoryWithoutALossEarnsTrust(t *testing.T) {
	for seed := range uint64(10) {
		d, s := enginetest.Seeded(seed, 3000), classroom(t)
		for issued := []int64{1}; !d.Over(); issued = append(issued, s.state.doc.Timestamp()) {
			earlier := issued[max(0, len(issued)-1-d.Roll(30))]
			switch s.now += int64(d.Roll(3)) * meta.Second; d.Roll(6) {
			case 0:
				s.comes("ada", "teacher", earlier, enginetest.Pick(d, ``, `{"t/b":{"x":1}}`))
			case 1:
				s.opensGaps(d.Roll(5))
			case 2:
				if d.Roll(30) == 0 {
					s.isCopied()
				}
			default:
				if s.trusts(enginetest.Pick(d, earlier-1, earlier+1, s.now, s.now+resync.TrustFor)) {
					t.Fatalf("seed %d: the student is trusted", seed)
				}
			}
		}
	}
}
