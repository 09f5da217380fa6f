package engine

import (
	"fmt"
	"testing"
	"time"

	"github.com/weftsync/weft/internal/engine/enginetest"
	"github.com/weftsync/weft/internal/engine/meta"
	"github.com/weftsync/weft/internal/engine/old"
	"github.com/weftsync/weft/internal/engine/request"
)

const trustFor = 10 * 60 * meta.Second // as in package resync

// opensGaps has the student bob claim a timestamp and then edit, which leaves a forgotten range each time.
func (s *scenario) opensGaps(n int) {
	for i := range n {
		s.reconnectAs("bob", "student", s.state.doc.Timestamp()+1, ``)
		s.edits("bob", fmt.Sprintf(`{"s/b":{"x":%d}}`, i+1))
	}
}

// trusts reports whether the room lets bob add to the teacher's shape when he claims to have seen a timestamp.
func (s *scenario) trusts(saw int64) bool {
	s.reconnectAs("bob", "student", saw, ``)
	s.answers("bob", `{"t/forged":{"_exists":true}}`)
	return s.state.doc.Get([]byte(`"t/forged"`)) != nil
}

// The third edition trusts each of these, and must go on doing so when it replays a log of release 0.4.
func TestClaimedTimestampsAreNotTrusted(t *testing.T) {
	for name, prepare := range map[string]func(*scenario) (saw int64){
		"ranges are joined over the teacher's timestamp": func(s *scenario) int64 {
			s.opensGaps(meta.MaxGaps)
			last := s.state.doc.Timestamp()
			s.opensGaps(3)
			s.reconnectAs("ada", "teacher", last, ``)
			return last + 1
		},
		"an old loss is stretched to the present": func(s *scenario) int64 {
			s.crash()
			s.now += trustFor
			s.reconnectAs("bob", "student", s.now, ``)
			s.reconnectAs("ada", "teacher", 5, ``)
			return 5
		},
		"a claim waits in a new room": func(s *scenario) int64 {
			s.state = NewState(nil, Limits{})
			s.crash()
			s.reconnectAs("bob", "student", 5, ``)
			s.reconnectAs("ada", "teacher", 0, `{"t/b":{"_exists":true}}`)
			return 5
		},
	} {
		for _, e := range []old.Edition{3, 4} {
			s := classroom(t)
			s.handsOver, s.limits.old = true, e
			if got := s.trusts(prepare(s)); got != (e == 3) {
				t.Errorf("%s: in edition %d, trusted is %v", name, e, got)
			}
		}
	}
}

func TestFourthEditionTrustsARealLossAfterManyClaims(t *testing.T) {
	for name, lose := range map[string]func(s *scenario, saw int64){
		"a crash": func(s *scenario, _ int64) { s.crash() },
		"the teacher's word": func(s *scenario, saw int64) {
			s.reconnectAs("bob", "student", saw, ``)
			s.reconnectAs("ada", "teacher", saw, ``)
		},
	} {
		s := classroom(t)
		s.limits.old = 4
		s.opensGaps(meta.MaxGaps + 3)
		saw := s.state.doc.Timestamp() + 1
		if lose(s, saw); !s.trusts(saw) {
			t.Errorf("%s is not believed", name)
		}
	}
}

// The teacher only ever reports timestamps that the room has issued and kept. The cluster is upgraded and rolled back meanwhile.
func TestNoGapIsTrustedWithoutALoss(t *testing.T) {
	for seed := range uint64(10) {
		d, s := enginetest.Seeded(seed, 3000), classroom(t)
		for issued := []int64{1}; !d.Over(); issued = append(issued, s.state.doc.Timestamp()) {
			s.limits.old = enginetest.Pick[old.Edition](d, 4, 5)
			earlier := issued[max(0, len(issued)-1-d.Roll(30))]
			switch s.now += int64(d.Roll(3)) * meta.Second; d.Roll(6) {
			case 0:
				s.reconnectAs("ada", "teacher", earlier, enginetest.Pick(d, ``, `{"t/b":{"x":1}}`))
			case 1:
				s.opensGaps(d.Roll(5))
			case 2:
				if d.Roll(30) == 0 {
					s.switchToCopy()
				}
			default:
				if s.trusts(enginetest.Pick(d, earlier-1, earlier+1, s.now, s.now+trustFor)) {
					t.Fatalf("seed %d: the student is trusted", seed)
				}
			}
		}
	}
}

func TestOnlyEarlierEditionsExemptAnAnswerAfterALoss(t *testing.T) {
	const answer = `{"t/b":{"_exists":true,"x":7},"s/b":{"_exists":true,"x":7}}`
	for name, c := range map[string]struct {
		before  func(*scenario)
		offline string
		exempt  bool
	}{
		"a claim":                 {before: func(*scenario) {}},
		"a second claim":          {before: func(s *scenario) { s.reconnectAs("eve", "student", 9, ``); s.edits("ada", `{"t/b":{"y":0}}`) }},
		"a crash":                 {before: (*scenario).crash, exempt: true},
		"a crash, and a claim":    {before: func(s *scenario) { s.crash(); s.reconnectAs("eve", "student", s.now+5, ``) }, exempt: true},
		"a crash long ago":        {before: func(s *scenario) { s.crash(); s.now += trustFor }},
		"a crash, and a refusal":  {before: (*scenario).crash, offline: `{"t/b":{"x":7}}`},
		"the teacher's word":      {before: func(s *scenario) { s.reconnectAs("eve", "student", 9, ``); s.reconnectAs("ada", "teacher", 4, ``) }, exempt: true},
		"a copy of a sound board": {before: func(s *scenario) { s.switchToCopy() }},
	} {
		for _, e := range []old.Edition{4, 5} {
			t.Run(fmt.Sprint(name, " in edition ", e), func(t *testing.T) {
				s := classroom(t)
				s.handsOver = true
				s.limits.old = e
				exempt := c.exempt && e < 5
				c.before(s)
				s.reconnectAs("bob", "student", 5, c.offline)
				s.wantSent("bob", `"resync"`)
				s.answers("bob", answer)
				x := func(key string) string { return s.state.doc.Value(s.state.doc.Get([]byte(key)), []byte(`"x"`)).Raw() }
				if x(`"s/b"`) != "7" || (x(`"t/b"`) == "7") != exempt {
					t.Errorf("the room has %s", enginetest.JSON(t, s.state.doc.Snapshot()))
				}
				if !exempt {
					s.wantSent("bob", `"t/b":{"x":0}`)
				}
			})
		}
	}
}

func TestNewRoomHasLostNothing(t *testing.T) {
	for _, hasFirstWrite := range []bool{true, false} {
		s := &scenario{T: t, state: NewState(nil, Limits{}), now: 1e14, limits: InEdition(Limits{}.WithDefaults(), 4)}
		if s.under(schoolRules()).crash(); hasFirstWrite {
			s.reconnectAs("ada", "teacher", 0, `{"t/b":{"_exists":true}}`)
		}
		s.reconnectAs("bob", "commenter", 1, `{"c/comment":{"_exists":true}}`)
		if s.answers("bob", `{"n/b":{"_exists":true}}`); (s.state.doc.Get([]byte(`"n/b"`)) == nil) != hasFirstWrite {
			t.Errorf("founded is %v, and the room has %s", hasFirstWrite, enginetest.JSON(t, s.state.doc.Snapshot()))
		}
	}
}

func TestRollbackTrustsNoGapOfALaterEdition(t *testing.T) {
	for name, change := range map[string]func(*scenario){
		"an edit after a crash": func(s *scenario) { s.crash(); s.edits("ada", `{"t/b":{"x":1}}`) },
		"a ban after a crash":   func(s *scenario) { s.crash(); s.request(request.NewBan("eve", time.Hour, "")) },
		"the teacher's word":    func(s *scenario) { s.reconnectAs("ada", "teacher", 5, ``) },
	} {
		s := classroom(t)
		s.handsOver = true
		change(s)
		s.limits.old = 4
		if s.trusts(5) {
			t.Errorf("the student is trusted after %s", name)
		}
	}
}
