package overload

import "time"

// ladder moves a node between the levels. A level that works removes the lag that called for it, so the lag cannot tell
// whether the level is still needed. The ladder steps down to find out. If it keeps having to come back within the
// trial, it holds the level, for longer each time. Spikes, as from bursts of joins, differ from such a load: they come
// out of a calm, and at any level. So a spike ends a hold, and so does a fall of the traffic. See also [highestHeld].
type ladder struct {
	level    int
	stayed   time.Duration // at this level
	calmTill time.Duration // a lag that calls for this level before it has stayed so long is a spike
	easeTill time.Duration // a lag that calls for an overload before it has stayed so long is a stall
	rising   time.Duration // how long the lag has called for a higher level
	rungs    [len(levels)]rung
}

// rung is what the ladder has learnt about one level.
type rung struct {
	trialLeft  time.Duration // coming back while any is left shows that the step down was wrong
	wrongSteps int           // in a row
	holdLeft   time.Duration
	rates      float64 // the sum of the rates of messages at this level
	windows    int     // their number
}

const (
	trial = 1500 * ms
	// obeyedAfter is when pages have taken up a new pace.
	obeyedAfter = time.Second
)

// holds has the length of a hold for each number of wrong steps. One may be chance. The shortest hold is well over a trial,
// so spikes that spoil the trials mostly end the holds too. If they happen to miss the holds, they pass for a load.
var holds = [...]time.Duration{0, 0, 4 * time.Second, 8 * time.Second, 32 * time.Second}

func (l *ladder) move(wanted int, lag, elapsed time.Duration) {
	l.stayed += elapsed
	if lag < levels[l.level].from/10 { // a busy node has peaks too, but no such calm before them
		l.calmTill = l.stayed + 2*memory
	} else if wanted >= l.level && l.stayed < l.calmTill {
		clear(l.rungs[:l.level+1])
	}
	// If a pace is too quick for the load, the lag returns within its first second, or it creeps up. A later lag that
	// doubles at once is a stall, as when full boards are saved. It fails no trial, and the count of wrong steps begins anew.
	if next := &levels[min(l.level+1, highestHeld)]; next.Overloaded && lag < next.from/2 && l.stayed > obeyedAfter {
		l.easeTill = l.stayed + 150*ms
	}
	for n := range l.rungs {
		l.rungs[n].holdLeft -= elapsed
		l.rungs[n].trialLeft -= elapsed / levels[n].trialFactor(lag)
	}
	l.rising += elapsed
	if wanted <= l.level {
		l.rising = 0
	}
	for l.level < wanted && l.rising >= levels[l.level+1].after && !l.worksOffTrial(lag) {
		l.rising -= levels[l.level+1].after
		l.stepUp()
	}
	for l.level > wanted && l.rungs[l.level].holdLeft <= 0 {
		l.stepDown()
	}
}

// trialFactor makes the trial of a quicker pace last longer while the node is not at ease. A node that barely keeps up takes
// long to fall behind again, and its pages would be told a new pace each time.
func (l *Level) trialFactor(lag time.Duration) time.Duration {
	if l.Presence > 0 && lag >= l.from/3 {
		return 10
	}
	return 1
}

// worksOffTrial reports whether the lag can be the backlog of a failed trial, which is no reason to go above a held pace.
func (l *ladder) worksOffTrial(lag time.Duration) bool {
	return levels[l.level].Presence > 0 && holds[l.rungs[l.level].wrongSteps] > 0 && l.stayed < trial && lag < 100*ms
}

func (l *ladder) stepUp() {
	if r := &l.rungs[l.level+1]; r.trialLeft > 0 && l.level < highestHeld && l.stayed >= l.easeTill {
		r.wrongSteps = min(r.wrongSteps+1, len(holds)-1)
		r.holdLeft = holds[r.wrongSteps]
	} else {
		*r = rung{}
	}
	l.enter(l.level + 1)
}

// stepDown stays one level below a held one for the trial, and forgets what it knew of the lower ones.
func (l *ladder) stepDown() {
	left := &l.rungs[l.level]
	left.trialLeft = trial
	if holds[left.wrongSteps] > 0 {
		clear(l.rungs[:l.level])
		l.rungs[l.level-1].holdLeft = trial
	}
	l.enter(l.level - 1)
}

func (l *ladder) enter(level int) { l.level, l.stayed, l.calmTill, l.easeTill = level, 0, 0, 0 }

// noteRate ends a hold if the messages have fallen to half of what they were at its level.
func (l *ladder) noteRate(rate float64) {
	switch r := &l.rungs[l.level]; {
	case l.stayed < obeyedAfter:
	case 2*rate*float64(r.windows) < r.rates:
		clear(l.rungs[:])
	default:
		r.rates += rate
		r.windows++
	}
}
