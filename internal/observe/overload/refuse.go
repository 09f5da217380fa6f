package overload

import "time"

// refuseAfter leaves the node time for its slowest pace to take effect.
const refuseAfter = time.Second

// Refuses reports whether all new sockets must be rejected, because the node cannot throttle any further. A master of a
// Redis Cluster delays only its own rooms, so its lag counts for [Gauge.RefusesRoomsOf] instead.
func (g *Gauge) Refuses() bool {
	g.mu.Lock()
	defer g.mu.Unlock()
	return g.exhausted.lasted >= refuseAfter
}

// RefusesRoomsOf reports whether new sockets must be rejected for the rooms on a master of a Redis Cluster.
func (g *Gauge) RefusesRoomsOf(master string) bool {
	g.mu.Lock()
	defer g.mu.Unlock()
	r := g.redis[master]
	return r != nil && r.exhausted.lasted >= refuseAfter
}

// exhaustLocked counts the time for which each lag has outlasted the node's slowest pace. atLimit says that the node has
// that pace, and has enough messages for a refusal to help.
func (g *Gauge) exhaustLocked(atLimit bool, elapsed time.Duration) {
	shared := g.node.withoutBursts()
	for master, r := range g.redis {
		if master == "" { // the only Redis has all rooms
			shared = max(shared, r.excess.lag)
		} else {
			r.exhausted.add(r.excess.lag, atLimit, elapsed)
		}
	}
	g.exhausted.add(shared, atLimit, elapsed)
}

// exhaustion is how long one lag has been above refuseLag without falling.
type exhaustion struct {
	lasted time.Duration
	lag    time.Duration // as of the last sample
}

func (e *exhaustion) add(lag time.Duration, atLimit bool, elapsed time.Duration) {
	switch {
	case !atLimit || lag < refuseLag*2/3:
		e.lasted = 0
	case lag >= refuseLag && lag >= min(e.lag, time.Second): // a lag that is short and falls is about to end
		e.lasted += elapsed
	}
	e.lag = lag
}
