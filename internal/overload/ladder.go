package overload

import (
	"math"
	"time"
)

// ladder moves a node between the levels. A level that works removes the lag that called for it, so the lag cannot tell
// whether the level is still needed. The ladder steps down to find out. If it keeps having to come back at once, it holds
// the level, for longer each time. Spikes, as from bursts of joins, differ from such a load: they come at any level. So a
// spike ends a hold, and so does a fall of the traffic. See also [highestHeld].
type ladder struct {
	level     int
	now       time.Duration // the sum of the elapsed times
	changedAt time.Duration
	calmest   time.Duration // the least lag since then that called for a lower level
	rising    time.Duration // how long the lag has called for a higher level
	rungs     [len(levels)]rung
}

// rung is what the ladder has learnt about one level.
type rung struct {
	onTrialTill time.Duration // coming back before then shows that the step down was wrong
	wrongSteps  int           // in a row
	heldTill    time.Duration
	rates       float64 // the sum of the rates of messages at this level
	windows     int     // their number
}

const (
	trial = 1500 * ms
	// obeyedAfter is when pages have taken up a new pace.
	obeyedAfter = time.Second
	// spikeFactor is by how much a lag that the level had removed must rise to be a spike. Less is the ripple of a steady load.
	spikeFactor = 6
)

// holds has the length of a hold for each number of wrong steps. One may be chance. The shortest hold is well over a trial,
// so spikes that spoil the trials mostly end the holds too. If they happen to miss the holds, they pass for a load.
var holds = [...]time.Duration{0, 0, 4 * time.Second, 8 * time.Second, 32 * time.Second}

func (l *ladder) move(wanted int, lag, elapsed time.Duration) {
	l.now += elapsed
	if wanted < l.level {
		l.calmest = min(l.calmest, lag)
	} else if lag/spikeFactor > l.calmest {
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
	l.enter(l.level + 1)
	if r := &l.rungs[l.level]; l.now < r.onTrialTill && l.level <= highestHeld {
		r.wrongSteps = min(r.wrongSteps+1, len(holds)-1)
		r.heldTill = l.now + holds[r.wrongSteps]
	} else {
		*r = rung{}
	}
}

// stepDown stays one level below a held one for the trial, and forgets what it knew of the lower ones.
func (l *ladder) stepDown() {
	left := &l.rungs[l.level]
	left.onTrialTill = l.now + trial
	if holds[left.wrongSteps] > 0 {
		clear(l.rungs[:l.level])
		l.rungs[l.level-1].heldTill = left.onTrialTill
	}
	l.enter(l.level - 1)
}

func (l *ladder) enter(level int) { l.level, l.calmest, l.changedAt = level, math.MaxInt64, l.now }

// noteRate ends a hold if the messages have fallen to half of what they were at its level.
func (l *ladder) noteRate(rate float64) {
	switch r := &l.rungs[l.level]; {
	case l.now < l.changedAt+obeyedAfter:
	case 2*rate*float64(r.windows) < r.rates:
		clear(l.rungs[:])
	default:
		r.rates += rate
		r.windows++
	}
}
