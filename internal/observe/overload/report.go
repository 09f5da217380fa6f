package overload

import (
	"log/slog"
	"slices"
	"strings"
	"time"
)

// report is the overload state that the log and the metrics show. It changes more slowly than the level.
type report struct {
	cause Cause // empty unless the node is overloaded
	// masters are the masters of a Redis Cluster that were last seen to be slow in this overload.
	masters []string
	// behind grows while the level is overloaded, and shrinks otherwise.
	behind time.Duration
	// redisScore grows while Redis is the slow part, and shrinks while the node is, so that a moment does not change the cause.
	redisScore time.Duration
	// warned is when each cause was last logged.
	warned map[Cause]time.Time
	open   bool // a warning was logged, but not yet the end of that overload
	// closed is when an end was last logged. If overloads come and go, the lines about their ends are delayed, but not
	// the warnings, so that the log never reports an overloaded node as healthy.
	closed time.Time
}

const (
	// reportAfter is how long an overload lasts before it is reported. After a sudden load the level overshoots for a
	// shorter time than this.
	reportAfter = 2 * time.Second
	// clearAfter is how long an overload is still reported after it has ended. It covers the oscillation of the level.
	clearAfter   = 3 * time.Second
	warnInterval = time.Minute
)

var warnings = map[Cause]string{
	Node:  "overloaded: this node is short of CPU, so cursors move less often; give it more CPU, or add nodes",
	Redis: "overloaded: Redis answers slowly, so cursors move less often; check its CPU, disk and network, as more nodes will not help",
}

// Overloaded returns the cause of the node's overload, or "" if there is none.
func (g *Gauge) Overloaded() Cause {
	g.mu.Lock()
	defer g.mu.Unlock()
	return g.report.cause
}

// SlowMasters returns the addresses of the masters of a Redis Cluster that cause the node's overload, in order. The caller
// must not change the list.
func (g *Gauge) SlowMasters() []string {
	g.mu.Lock()
	defer g.mu.Unlock()
	if g.report.cause != Redis {
		return nil
	}
	return g.report.masters
}

func (g *Gauge) slowMastersLocked() (slow []string) {
	own := g.node.withoutBursts()
	for master, r := range g.redis {
		if master != "" && r.excess.lag >= overloadLag && r.excess.lag > blameFactor*own {
			slow = append(slow, master)
		}
	}
	slices.Sort(slow)
	return slow
}

// review brings the report up to date. elapsed is the time since the last review.
func (g *Gauge) review(elapsed time.Duration, log *slog.Logger) {
	level := g.Level()
	g.mu.Lock()
	cause, lag := g.worstLocked()
	lag = max(lag, g.smoothed.lag) // the throttling may have removed the lag that caused it
	warn, ended := g.report.update(level.Overloaded, cause, elapsed)
	cause = g.report.cause
	if slow := g.slowMastersLocked(); len(slow) > 0 {
		g.report.masters = slow
	}
	g.mu.Unlock()
	if warn {
		masters := g.SlowMasters()
		refusing := g.Refuses() || slices.ContainsFunc(masters, g.RefusesRoomsOf)
		warning := log
		if len(masters) > 0 {
			warning = log.With("redis", strings.Join(masters, ", "))
		}
		warning.Warn(warnings[cause], "reason", cause, "lag", lag.Round(time.Millisecond), "refusing_sockets", refusing)
	}
	if ended {
		log.Info("the overload is over")
	}
}

func (r *report) update(overloaded bool, cause Cause, elapsed time.Duration) (warn, ended bool) {
	if !overloaded {
		r.behind = max(0, r.behind-elapsed)
		return false, r.behind == 0 && r.end()
	}
	cause = r.updateCause(cause, elapsed)
	r.behind = min(r.behind+elapsed, clearAfter)
	if r.behind < reportAfter {
		return false, false
	}
	r.cause = cause
	if r.open && time.Since(r.warned[cause]) < warnInterval {
		return false, false
	}
	if r.warned == nil {
		r.warned = map[Cause]time.Time{}
	}
	r.warned[cause], r.open = time.Now(), true
	return true, false
}

// end notes that the node keeps up, and reports whether to log that now.
func (r *report) end() bool {
	r.cause = ""
	r.masters = nil
	r.redisScore = 0
	if !r.open || time.Since(r.closed) < warnInterval {
		return false
	}
	r.open = false
	r.closed = time.Now()
	return true
}

func (r *report) updateCause(cause Cause, elapsed time.Duration) Cause {
	if cause != Redis {
		elapsed = -elapsed
	}
	r.redisScore = min(max(r.redisScore+elapsed, -reportAfter), reportAfter)
	if r.redisScore > 0 {
		return Redis
	}
	return Node
}

// distantRoundTrip is the round trip from which Redis's distance is worth a warning.
const distantRoundTrip = 20 * ms

// distanceReport tells the operator of a distant Redis, which is no overload.
type distanceReport struct {
	lasted time.Duration
	warned time.Time
}

// review warns once the distance has lasted longer than a single pause of Redis affects the measurement.
func (r *distanceReport) review(g *Gauge, elapsed time.Duration, log *slog.Logger) {
	distance := g.Distance()
	r.lasted += elapsed
	if distance < distantRoundTrip || g.Level().Overloaded {
		r.lasted = 0
	}
	if r.lasted > redisSampleTTL+2*window && time.Since(r.warned) >= time.Hour {
		r.warned = time.Now()
		log.Warn("Redis is far away, and every edit waits for it; run it in the same region as the nodes", "lag", distance.Round(ms))
	}
}
