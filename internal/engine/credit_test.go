package engine

import (
	"fmt"
	"testing"
)

// opensGaps has the student bob claim a timestamp and then edit, which leaves a forgotten range each time.
func (s *story) opensGaps(n int) {
	for i := range n {
		s.comes("bob", "student", s.state.doc.timestamp+1, ``)
		s.edits("bob", fmt.Sprintf(`{"s/b":{"x":%d}}`, i+1))
	}
}

// trusts reports whether the room lets bob add to the teacher's shape when he claims to have seen a timestamp.
func (s *story) trusts(saw int64) bool {
	s.comes("bob", "student", saw, ``)
	s.answers("bob", `{"t/forged":{"_exists":true}}`)
	return s.state.doc.known([]byte(`"t/forged"`)) != nil
}

// The third edition trusts each of these, and must go on doing so when it replays a log of release 0.4.
func TestClaimsEarnNoTrust(t *testing.T) {
	for name, prepare := range map[string]func(*story) (saw int64){
		"ranges are joined over the teacher's timestamp": func(s *story) int64 {
			s.opensGaps(maxForgotten)
			last := s.state.doc.timestamp
			s.opensGaps(3)
			s.comes("ada", "teacher", last, ``)
			return last + 1
		},
		"an old loss is stretched to the present": func(s *story) int64 {
			s.crash()
			s.now += creditFor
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
		for _, e := range []edition{edition3, edition4} {
			s := classroom(t)
			s.handsOver, s.limits.edition = true, e
			if got := s.trusts(prepare(s)); got != (e == edition3) {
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
		s.opensGaps(maxForgotten + 3)
		saw := s.state.doc.timestamp + 1
		if lose(s, saw); !s.trusts(saw) {
			t.Errorf("%s is not believed", name)
		}
	}
}

// The teacher only ever reports timestamps that the room has issued and kept.
func TestNoStoryWithoutALossEarnsTrust(t *testing.T) {
	for seed := range uint64(10) {
		d, s := seeded(seed, 3000), classroom(t)
		for issued := []int64{1}; !d.over(); issued = append(issued, s.state.doc.timestamp) {
			earlier := issued[max(0, len(issued)-1-d.roll(30))]
			switch s.now += int64(d.roll(3)) * clockSecond; d.roll(6) {
			case 0:
				s.comes("ada", "teacher", earlier, pick(d, ``, `{"t/b":{"x":1}}`))
			case 1:
				s.opensGaps(d.roll(5))
			case 2:
				if d.roll(30) == 0 {
					s.isCopied()
				}
			default:
				if s.trusts(pick(d, earlier-1, earlier+1, s.now, s.now+creditFor)) {
					t.Fatalf("seed %d: the student is trusted", seed)
				}
			}
		}
	}
}
