package overload

import "time"

// ladder moves a node between the levels up to [highestHeld].
//
// It steps up only for a lag that outlasts a stall. A node with full boards stalls every few seconds, to save some or to
// collect their garbage, whatever its pace.
//
// A level that works removes the lag that called for it, so the lag cannot tell whether the level is still needed. The
// ladder steps down to find out. If it keeps having to come back within the trial, it holds the level, for longer each
// time. A fall of the traffic ends a hold.
type ladder struct {
	stay
	lag    time.Duration // as of the last move
	rungs  [highestHeld + 1]rung
	called [highestHeld + 1]time.Duration // how long the lag has called for each level, or a higher one
}

// stay is the time since the last step.
type stay struct {
	level              int
	descended, bySurge bool // the step went down, or a surge forced it
	stayed             time.Duration
	busyTill           time.Duration // when the messages were last as many as usual at this level
}

// rung is what the ladder has learnt about one level.
type rung struct {
	trialLeft      time.Duration // coming back while any is left shows that the step down was wrong
	wrongSteps     int           // in a row
	holdLeft       time.Duration
	rates, windows float64 // the sum and the number of the rates of messages at this level
}

const (
	// stallLasts is how long a stall raises the lag at most.
	stallLasts = 1750 * ms
	// A lag that still grows beyond severeLag after surgeAfter is a surge. Each slower pace then has surgeStep to stop that.
	severeLag, surgeAfter, surgeStep = 100 * ms, 600 * ms, 300 * ms

	trial = 1500 * ms
	// obeyedAfter is when pages have taken up a new pace.
	obeyedAfter = time.Second
)

// holds has the length of a hold for each number of wrong steps. One may be chance.
var holds = [...]time.Duration{0, 0, 4 * time.Second, 8 * time.Second, 32 * time.Second}

func (l *ladder) move(wanted int, lag, elapsed time.Duration) {
	l.stayed += elapsed
	for n := range l.rungs {
		l.called[n] += elapsed
		l.rungs[n].holdLeft -= elapsed
		// A node that barely keeps up takes long to fall behind again, so the trial of a pace lasts longer unless it is at ease.
		if levels[n].Presence > 0 && lag >= levels[n].from/10 {
			l.rungs[n].trialLeft -= elapsed / 10
		} else {
			l.rungs[n].trialLeft -= elapsed
		}
	}
	clear(l.called[wanted+1:])
	for l.level < wanted && l.called[l.level+1] >= l.patience(lag) {
		l.stepUp(lag)
	}
	for l.level > wanted && l.rungs[l.level].holdLeft <= 0 {
		l.stepDown()
	}
	l.lag = lag
}

// patience returns how long a lag must call for the next level. The first level slows nobody, and a lag just after a step
// down is likelier due to that step than to a stall.
func (l *ladder) patience(lag time.Duration) time.Duration {
	switch {
	case l.level == 0, l.descended && l.stayed < obeyedAfter:
		return 0
	case lag < max(severeLag, l.lag):
		return stallLasts
	case l.bySurge:
		return surgeStep
	}
	return surgeAfter
}

func (l *ladder) stepUp(lag time.Duration) {
	l.stay = stay{level: l.level + 1, bySurge: lag >= severeLag}
	if r := &l.rungs[l.level]; r.trialLeft > 0 {
		r.wrongSteps = min(r.wrongSteps+1, len(holds)-1)
		r.holdLeft = holds[r.wrongSteps]
	} else {
		*r = rung{}
	}
	if levels[l.level].Presence > 0 {
		clear(l.called[:]) // the new pace needs time to work off the backlog
	}
}

// stepDown stays one level below a held one for the trial, and forgets what it knew of the lower ones.
func (l *ladder) stepDown() {
	left := &l.rungs[l.level]
	left.trialLeft = trial
	if holds[left.wrongSteps] > 0 {
		clear(l.rungs[:l.level])
		l.rungs[l.level-1].holdLeft = trial
	}
	l.stay = stay{level: l.level - 1, descended: true}
}

// noteRate ends a hold if the messages have fallen to half of what they were at its level, for three windows. A stall can halve one.
func (l *ladder) noteRate(rate float64) {
	switch r := &l.rungs[l.level]; {
	case l.stayed < obeyedAfter:
	case 2*rate*r.windows >= r.rates:
		r.rates, r.windows, l.busyTill = r.rates+rate, r.windows+1, l.stayed
	case l.stayed-l.busyTill > 5*window/2:
		clear(l.rungs[:])
	}
}
