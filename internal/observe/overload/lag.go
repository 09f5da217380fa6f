package overload

import (
	"math"
	"slices"
	"time"
)

// average is a moving average of a lag.
type average struct{ lag time.Duration }

// timeConstant is the time in which a sample's weight falls to a third.
const timeConstant = 250 * ms

// add adds a sample, but caps its effect, since a single pause, as for a garbage collection, is not an overload.
func (a *average) add(sample, elapsed time.Duration) {
	sample = min(sample, 3*a.lag+5*ms)
	weight := 1 - math.Exp(-float64(min(elapsed, timeConstant/2))/float64(timeConstant))
	a.lag += time.Duration(weight * float64(sample-a.lag))
}

// nodeLag is how long a ready socket waits for a CPU. A node that batches works in bursts, during which sockets wait.
// It keeps up all the same, as long as it is idle between them. So a queue is sustained only if three samples in a row
// see it.
type nodeLag struct {
	mean      average
	sustained average
	// brief counts no sample for more than mergeLag, and so forgets a long lag within a second.
	brief   average
	earlier [2]time.Duration
}

func (n *nodeLag) add(w Wait, elapsed time.Duration) {
	n.mean.add(w.ForCPU+w.InQueue, elapsed)
	n.brief.add(min(w.ForCPU+w.InQueue, mergeLag), elapsed)
	lowest := w.ForCPU + min(w.InQueue, n.earlier[0], n.earlier[1])
	n.sustained.add(lowest, elapsed)
	n.earlier = [2]time.Duration{w.InQueue, n.earlier[0]}
}

// hasTimeToSpare reports whether ready sockets have hardly waited in the last second.
func (n *nodeLag) hasTimeToSpare() bool { return n.brief.lag < batchLag/2 }

// withoutBursts returns how much of the mean counts. Bursts alone only keep a node batching its cursors. On a node without
// idle time, at least half of the lag is sustained.
func (n *nodeLag) withoutBursts() time.Duration {
	return min(n.mean.lag, busyLag+2*n.sustained.lag)
}

// redisLag is how much longer the appends to one Redis master take than its distance explains.
type redisLag struct {
	excess     average
	appendedAt time.Time
	pings      []ping
	exhausted  exhaustion
}

type ping struct {
	at      time.Time
	took    time.Duration
	nodeLag time.Duration // the ping may have waited that long for the node
}

const (
	// nearbyRoundTrip is the round trip up to which Redis counts as neither slow nor distant.
	nearbyRoundTrip = 10 * ms
	// redisSampleTTL is how long the measurement of an append or a ping stays valid.
	redisSampleTTL = 3 * time.Second
)

// appended counts each round trip once, and reports whether it was slow enough to need a ping. Until the first ping, it
// attributes the round trip to network latency. So a single pause of Redis has no effect.
func (r *redisLag) appended(took time.Duration) (slow bool) {
	r.pings = slices.DeleteFunc(r.pings, func(p ping) bool { return time.Since(p.at) > redisSampleTTL })
	var excess time.Duration
	if _, upper := r.distance(); len(r.pings) > 0 {
		excess = max(0, took-upper*5/4-nearbyRoundTrip) / 2 // a long-distance link also has jitter
	}
	r.excess.add(excess, time.Since(r.appendedAt))
	r.appendedAt = time.Now()
	return took > nearbyRoundTrip
}

// distance returns the bounds of the quickest recent round trip, or 0 without any ping.
func (r *redisLag) distance() (lower, upper time.Duration) {
	for n, p := range r.pings {
		if n == 0 || p.took < upper {
			lower, upper = max(0, p.took-p.nodeLag), p.took
		}
	}
	return lower, upper
}
