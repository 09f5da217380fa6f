package overload

import "time"

// ladder moves a node between the levels. A level that works removes the lag that called for it, so the lag cannot tell
// whether the level is still needed. The ladder steps down to find out. If it keeps having to come back at once, it holds
// the level, for longer each time. Spikes, as from bursts of joins, differ from such a load: they come at any level. So a
// hold ends when the lag returns in spite of it. It also ends when the traffic falls.
type ladder struct {
	level  int
	wanted int           // the level that the last sample called for
	now    time.Duration // the sum of the elapsed times
	rising time.Duration // how long the lag has called for a higher level
	rungs  [len(levels)]rung
	stay   stay
}

// rung is what the ladder has learnt about one level.
type rung struct {
	onTrialTill time.Duration // coming back before then shows that the step down was wrong
	wrongSteps  int           // in a row
	heldTill    time.Duration
}

// stay is the time since the level last changed.
type stay struct {
	began   time.Duration
	calmest int     // the lowest level that the lag has called for
	rates   float64 // the sum of the rates of messages
	windows int     // their number
}

const (
	trial = 1500 * ms
	// spike is the least rise of the lag, in levels, that is more than the ripple of a steady load.
	spike = 2
	// obeyedAfter is when pages have taken up a new pace.
	obeyedAfter = time.Second
)

// holds has the length of a hold for each number of wrong steps. One may be chance. The shortest hold is well over a trial,
// so spikes that are frequent enough to spoil the trials also end the holds.
var holds = [...]time.Duration{0, 0, 4 * time.Second, 8 * time.Second, 32 * time.Second}

func (l *ladder) move(wanted int, elapsed time.Duration) {
	l.now += elapsed
	l.wanted, l.stay.calmest = wanted, min(l.stay.calmest, wanted)
	if l.stay.calmest < l.level && wanted >= max(l.level, l.stay.calmest+spike) {
		clear(l.rungs[:l.level+1])
	}
	l.rising += elapsed
	if wanted <= l.level {
		l.rising = 0
	}
	for l.level < wanted && l.rising >= levels[l.level+1].after {
		l.rising -= levels[l.level+1].after
		l.stepUp()
	}
	for l.level > wanted && l.now >= l.rungs[l.level].heldTill {
		l.stepDown()
	}
}

func (l *ladder) stepUp() {
	l.level++
	l.stay = stay{began: l.now, calmest: l.level}
	if r := &l.rungs[l.level]; l.now < r.onTrialTill && l.level <= highestHeld {
		r.wrongSteps = min(r.wrongSteps+1, len(holds)-1)
		r.heldTill = l.now + holds[r.wrongSteps]
	} else {
		*r = rung{}
	}
}

// stepDown tries the level below a held one before any other.
func (l *ladder) stepDown() {
	left := &l.rungs[l.level]
	left.onTrialTill = l.now + trial
	if holds[left.wrongSteps] > 0 {
		clear(l.rungs[:l.level])
		l.rungs[l.level-1].heldTill = left.onTrialTill
	}
	l.level--
	l.stay = stay{began: l.now, calmest: l.level}
}

// noteRate ends a hold if the messages have fallen to half of what they were at its level.
func (l *ladder) noteRate(rate float64) {
	switch s := &l.stay; {
	case l.now < s.began+obeyedAfter:
	case 2*rate*float64(s.windows) < s.rates:
		clear(l.rungs[:])
	default:
		s.rates += rate
		s.windows++
	}
}
