package overload

import "time"

// ladder moves a node between the levels. A level that works removes the lag that called for it, so the lag cannot tell
// whether the level is still needed. The ladder steps down to find out. If it has to come back soon, it holds the level,
// for longer each time, unless the traffic falls. See also [highestHeld].
type ladder struct {
	level       int
	now         time.Duration // the sum of the elapsed times
	rising      time.Duration // how long the lag has called for a higher level
	onTrialTill time.Duration // a rise before then shows that the last step down was wrong
	hold        hold
}

// hold keeps a node from going below a level.
type hold struct {
	level         int
	began, length time.Duration
	rates         float64 // the sum of the rates of messages meanwhile
	windows       int     // their number
	outrun        bool    // the lag has called for a higher level all the same
}

const (
	trial                     = 3 * time.Second
	shortestHold, longestHold = 2 * time.Second, 32 * time.Second
	// obeyedAfter is when pages have taken up a new pace.
	obeyedAfter = time.Second
)

func (l *ladder) move(wanted int, elapsed time.Duration) {
	l.now += elapsed
	if wanted <= l.level {
		l.rising = 0
		if lower := max(wanted, l.floor()); lower < l.level {
			l.level, l.onTrialTill = lower, l.now+trial
		}
		return
	}
	if h := &l.hold; l.now >= h.began+obeyedAfter && l.now < h.began+h.length {
		h.outrun = true
	}
	l.rising += elapsed
	for l.level < wanted && l.rising >= levels[l.level+1].after {
		l.level++
		l.rising -= levels[l.level].after
		if l.now < l.onTrialTill && l.level <= highestHeld {
			l.beginHold()
		}
	}
}

// floor returns the lowest level allowed. After a hold, the node tries the next lower level before any other.
func (l *ladder) floor() int {
	switch since := l.now - l.hold.began - l.hold.length; {
	case since < 0:
		return l.hold.level
	case since < trial:
		return l.hold.level - 1
	}
	return 0
}

// beginHold lengthens only a hold of the same level that has worked. Otherwise spikes, as from a burst of joins, would slow
// the node long after they have passed.
func (l *ladder) beginHold() {
	length := shortestHold
	if l.level == l.hold.level && !l.hold.outrun && l.now < l.hold.began+l.hold.length+trial {
		length = min(max(4*l.hold.length, shortestHold), longestHold)
	}
	l.hold, l.onTrialTill = hold{level: l.level, began: l.now, length: length}, 0
}

// noteRate ends a hold if the messages have fallen to half of what they were at its level.
func (l *ladder) noteRate(rate float64) {
	switch h := &l.hold; {
	case l.now < h.began+obeyedAfter:
	case 2*rate*float64(h.windows) < h.rates:
		*h = hold{}
	default:
		h.rates += rate
		h.windows++
	}
}
