// Package overload measures how far a node is behind, and decides how much it throttles its work until it has caught
// up. Package pacing has the table of the waits that follow from that.
//
// The measure is lag: how long a ready socket waits for a CPU, or how much longer Redis takes than its network round
// trip explains. A rate of messages would not do, since the same rate is light for one machine and too much for
// another. Throttling must not look like more load, so the bursts that batching causes do not count (lag.go).
//
// The control is proportional: every wait grows with the lag of the last seconds (level.go). Longer waits lower the lag, so
// a node settles where it just keeps up.
package overload

import (
	"cmp"
	"sync"
	"sync/atomic"
	"time"
)

// Cause is the part that does not keep up.
type Cause string

// The causes, as the log and the metric name them.
const (
	Node  Cause = "node"
	Redis Cause = "redis"
)

// Gauge holds a node's lag. It is safe for concurrent use. The zero value is ready.
type Gauge struct {
	// Probe returns how long a ready socket waits behind the node's other work. Only a simulation sets it.
	Probe func() time.Duration

	level    atomic.Pointer[Level] // nil means idleLevel
	messages atomic.Int64

	mu        sync.Mutex
	node      nodeLag
	redis     map[string]*redisLag // by master
	smoothed  average              // the worst lag, over the last seconds
	raisedBy  Cause                // the cause that last raised smoothed
	traffic   traffic
	exhausted exhaustion // for the lag that all rooms share
	report    report
}

// Level returns what the node does about its lag now.
func (g *Gauge) Level() *Level { return cmp.Or(g.level.Load(), &idleLevel) }

// NodeLag returns how long a ready socket waits for a CPU.
func (g *Gauge) NodeLag() time.Duration {
	g.mu.Lock()
	defer g.mu.Unlock()
	return g.node.mean.lag
}

// Distance returns the shortest round trip to the farthest Redis master, or 0 if all are near.
func (g *Gauge) Distance() (farthest time.Duration) {
	g.mu.Lock()
	defer g.mu.Unlock()
	for _, r := range g.redis {
		lower, _ := r.distance()
		farthest = max(farthest, lower)
	}
	return farthest
}

// Widen raises a limit on the bytes of one scheduling round in proportion to the node's own lag, up to eight times. A
// node that is short of CPU gets few rounds, and must not fall further behind because of that.
func (g *Gauge) Widen(bound int) int {
	const step, maxSteps = 5 * ms, 8
	return bound * min(1+int(g.NodeLag()/step), maxSteps)
}

// Count records messages that the node has handled.
func (g *Gauge) Count(messages int) { g.messages.Add(int64(messages)) }

// AppendedTo records how long a successful round trip to a Redis master took. An outage is not an overload. If it
// returns true, the caller should time a trivial command at a random moment, and call [Gauge.Pinged]: unlike an append,
// such a command sometimes finds a busy Redis free, and so measures the network round trip.
func (g *Gauge) AppendedTo(master string, took time.Duration) (ping bool) {
	g.mu.Lock()
	defer g.mu.Unlock()
	if g.redis == nil {
		g.redis = map[string]*redisLag{}
	}
	if g.redis[master] == nil {
		g.redis[master] = new(redisLag)
	}
	// Redis's reply waits for the node like any other input, and often for more than one read.
	return g.redis[master].appended(took - 3*g.node.mean.lag)
}

// Pinged records the round trip that [Gauge.AppendedTo] has asked for.
func (g *Gauge) Pinged(master string, took time.Duration) {
	g.mu.Lock()
	defer g.mu.Unlock()
	if r := g.redis[master]; r != nil {
		r.pings = append(r.pings, ping{time.Now(), took, g.node.mean.lag})
	}
}

// Wait is the time until a ready socket is read.
type Wait struct {
	ForCPU  time.Duration // until the process gets to run
	InQueue time.Duration // behind the node's other work
}

// Sample records how long a ready socket has just waited, and sets the level. elapsed is the time since the last sample.
func (g *Gauge) Sample(w Wait, elapsed time.Duration) {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.node.add(w, elapsed)
	cause, lag := g.worstLocked()
	if g.traffic.tooLittleToBatch && lag < overloadLag {
		lag = 0
	}
	if lag >= g.smoothed.lag {
		g.raisedBy = cause
	}
	g.smoothed.add(lag, min(elapsed, timeConstant)/smoothing)
	g.smoothed.lag = min(g.smoothed.lag, maxSmoothedLag)
	level := levelFor(g.smoothed.lag, lag)
	if g.node.hasTimeToSpare() { // gathering saves only its CPU
		level.Gather, level.Log = min(level.Gather, ms), 0
	}
	if level != *g.Level() {
		g.level.Store(new(level))
	}
	g.exhaustLocked(level.Presence == SlowestPresence && !g.traffic.tooLittleToRefuse, elapsed)
}

const (
	// smoothing is how many times longer the level's time constant is than that of the averages. A node with full
	// boards stalls every few seconds whatever its pace, and a stall must not be mistaken for sustained load.
	smoothing = 7
	// maxSmoothedLag lets a node recover equally soon from any overload.
	maxSmoothedLag = slowestLag * 4 / 3
)

// blameFactor is how much further behind than the node Redis must be to count as the cause: a node that is short of CPU
// also reads replies late.
const blameFactor = 5

// worstLocked returns the longest lag, and its cause.
func (g *Gauge) worstLocked() (Cause, time.Duration) {
	own := g.node.withoutBursts()
	var redis time.Duration
	for _, r := range g.redis {
		redis = max(redis, r.excess.lag)
	}
	if redis > blameFactor*own {
		return Redis, redis
	}
	return Node, max(own, redis)
}
