// Package overload measures how far a node is behind, and decides how much less it does until it has caught up.
//
// The measure is lag: how long a ready socket waits for a CPU, or how long an append waits for Redis. A rate of
// messages would not do, since the same rate is light for one machine and too much for another. Doing less must not
// look like more load, so the delays and the bursts that batching causes do not count.
package overload

import (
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

// Gauge holds a node's lag. It is safe for concurrent use. The zero value is ready, and a nil Gauge is never behind.
type Gauge struct {
	level    atomic.Int32
	messages atomic.Int64

	mu        sync.Mutex
	node      average
	standing  standingLag
	redis     average
	round     time.Duration // the longest of the recent round trips to Redis
	roundEnds time.Time     // when that round trip stops being recent
	light     bool          // the node has too few messages to gain from batches or refusals
	strained  time.Duration // grows while the node is overloaded, and shrinks otherwise
	exhausted time.Duration // how long the node has been at its last level
	report    report
}

// Level returns what the node does about its lag now.
func (g *Gauge) Level() *Level {
	if g == nil {
		return &levels[0]
	}
	return &levels[g.level.Load()]
}

// NodeLag returns how long a ready socket waits for a CPU.
func (g *Gauge) NodeLag() time.Duration {
	if g == nil {
		return 0
	}
	g.mu.Lock()
	defer g.mu.Unlock()
	return g.node.lag
}

// Widen raises a bound on the bytes of one turn with the node's own lag, up to eight times. A node that is short of CPU
// gets few turns, and must not fall further behind for that.
func (g *Gauge) Widen(bound int) int {
	const step, mostSteps = 5 * ms, 8
	return bound * min(1+int(g.NodeLag()/step), mostSteps)
}

// Count records messages that the node has handled.
func (g *Gauge) Count(messages int) {
	if g != nil {
		g.messages.Add(int64(messages))
	}
}

// Appended records how long a successful round trip to Redis took. An outage is not an overload.
func (g *Gauge) Appended(took time.Duration) {
	if g == nil {
		return
	}
	now := time.Now()
	g.mu.Lock()
	defer g.mu.Unlock()
	if took >= g.round || now.After(g.roundEnds) {
		g.round = took
		g.roundEnds = now.Add(min(2*took, time.Second))
	}
}

// distantRedis is the round trip that distance alone may explain.
const distantRedis = 10 * time.Millisecond

// lasting is how long an overload goes on before edits are slowed down for it.
const lasting = 750 * time.Millisecond

// Wait is the time until a ready socket is read.
type Wait struct {
	ForCPU  time.Duration // until the process gets to run
	InQueue time.Duration // behind the node's other work
}

// Sample records how long a ready socket has just waited. elapsed is the time since the last sample.
func (g *Gauge) Sample(w Wait, elapsed time.Duration) {
	g.mu.Lock()
	defer g.mu.Unlock()
	if time.Now().After(g.roundEnds) {
		g.round = 0
	}
	g.node.add(w.ForCPU+w.InQueue, elapsed)
	g.standing.add(w, elapsed)
	// Redis's reply waits for the node like any other input, and often for more than one read.
	g.redis.add(max(0, g.round-3*g.node.lag-distantRedis)/2, elapsed)
	_, lag := g.worstLocked()
	level := levelFor(lag, int(g.level.Load()))
	if g.light && !levels[level].Overloaded {
		level = 0
	}
	if level < firstOverloaded {
		g.strained = max(0, g.strained-elapsed)
	} else if g.strained = min(g.strained+elapsed, 2*lasting); g.strained < lasting {
		level = firstOverloaded
	}
	g.level.Store(int32(level))
	if g.exhausted += elapsed; level < len(levels)-1 || g.light {
		g.exhausted = 0
	}
}

// Refuses reports whether new sockets must be turned away, because the node has nothing else left to give up.
func (g *Gauge) Refuses() bool {
	g.mu.Lock()
	defer g.mu.Unlock()
	return g.exhausted >= time.Second
}

// worstLocked blames Redis only if the node itself is far less behind: a node that is short of CPU also reads replies late.
func (g *Gauge) worstLocked() (Cause, time.Duration) {
	own := g.standing.limit(g.node.lag)
	if g.redis.lag > 5*own {
		return Redis, g.redis.lag
	}
	return Node, max(own, g.redis.lag)
}

func (g *Gauge) reset() {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.node = average{}
	g.standing = standingLag{}
	g.redis = average{}
	g.strained = 0
	g.exhausted = 0
	g.level.Store(0)
}
