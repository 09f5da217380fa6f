package overload

import (
	"math"
	"time"
)

// average is a moving average of a lag.
type average struct{ lag time.Duration }

// memory is the time in which a sample's weight falls to a third.
const memory = 250 * time.Millisecond

// add limits what one sample can do, since a single pause, as for a garbage collection, is no overload.
func (a *average) add(sample, elapsed time.Duration) {
	sample = min(sample, 3*a.lag+5*ms)
	weight := 1 - math.Exp(-float64(min(elapsed, memory/2))/float64(memory))
	a.lag += time.Duration(weight * float64(sample-a.lag))
}

// standingLag counts a queue only if it lasts for three samples in a row. A node that batches works in bursts, during
// which sockets wait. It keeps up all the same, as long as it is idle between them.
type standingLag struct {
	recent, longer average // without the longer one, a node near its limit would relax at every lull
	earlier        [2]time.Duration
}

func (s *standingLag) add(w Wait, elapsed time.Duration) {
	const slower = 10
	least := w.ForCPU + min(w.InQueue, s.earlier[0], s.earlier[1])
	s.recent.add(least, elapsed)
	s.longer.add(least, elapsed/slower)
	s.earlier = [2]time.Duration{w.InQueue, s.earlier[0]}
}

// limit returns how much of the mean lag counts. Bursts alone only keep a node batching. On a node without idle time, at
// least half of the lag stands.
func (s *standingLag) limit(mean time.Duration) time.Duration {
	return min(mean, levels[lastSmooth].from+2*max(s.recent.lag, s.longer.lag))
}
