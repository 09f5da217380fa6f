package overload

import (
	"log/slog"
	"time"
)

// report is what the operator is told. It changes more slowly than the level.
type report struct {
	cause Cause // empty unless the node is overloaded
	// behind grows while users can tell, and shrinks otherwise.
	behind time.Duration
	// blame grows while Redis is the slow part, and shrinks while the node is, so that a moment does not change the cause.
	blame time.Duration
	// warned is when each cause was last logged.
	warned map[Cause]time.Time
	open   bool // the log has a warning, but not yet its end
	// closed is when an end was last logged. If overloads come and go, their ends are held back and not their warnings, so
	// that the log never calls an overloaded node well.
	closed time.Time

	distant       time.Duration // how long Redis has been far away
	warnedDistant time.Time
}

const (
	// reportAfter is how long an overload lasts before it is reported.
	reportAfter = time.Second
	// overAfter is how long a lasting overload is reported afterwards. It covers the ladder's trials of a lower level.
	overAfter = 2 * trial
	warnEvery = time.Minute
	// farAway is the round trip from which Redis's distance is worth a warning.
	farAway = 20 * ms
)

const distantWarning = "Redis is far away, and every edit waits for it; run it in the same region as the nodes"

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

// review brings the report up to date. elapsed is the time since the last review.
func (g *Gauge) review(elapsed time.Duration, log *slog.Logger) {
	level, distance := g.Level(), g.Distance()
	g.mu.Lock()
	cause, lag := g.worstLocked()
	warn, ended := g.report.update(level.Overloaded, cause, elapsed)
	cause = g.report.cause
	distant := g.report.updateDistant(distance >= farAway && !level.Overloaded, elapsed)
	g.mu.Unlock()
	if distant {
		log.Warn(distantWarning, "lag", distance.Round(time.Millisecond))
	}
	if warn {
		lag = max(lag, level.from) // the level may have removed the lag that called for it
		log.Warn(warnings[cause], "reason", cause, "lag", lag.Round(time.Millisecond), "refusing_sockets", g.Refuses())
	}
	if ended {
		log.Info("the overload is over")
	}
}

// updateDistant reports whether to warn of Redis's distance. That takes longer than a pause of Redis is remembered.
func (r *report) updateDistant(isDistant bool, elapsed time.Duration) (warn bool) {
	r.distant += elapsed
	if !isDistant {
		r.distant = 0
	}
	if r.distant <= redisMemory+2*window || time.Since(r.warnedDistant) < time.Hour {
		return false
	}
	r.warnedDistant = time.Now()
	return true
}

func (r *report) update(overloaded bool, cause Cause, elapsed time.Duration) (warn, ended bool) {
	if !overloaded {
		r.behind = max(0, r.behind-elapsed)
		return false, r.behind == 0 && r.end()
	}
	cause = r.weigh(cause, elapsed)
	r.behind = min(r.behind+elapsed, overAfter)
	if r.behind < reportAfter {
		return false, false
	}
	r.cause = cause
	if r.open && time.Since(r.warned[cause]) < warnEvery {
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
	r.blame = 0
	if !r.open || time.Since(r.closed) < warnEvery {
		return false
	}
	r.open = false
	r.closed = time.Now()
	return true
}

func (r *report) weigh(cause Cause, elapsed time.Duration) Cause {
	if cause != Redis {
		elapsed = -elapsed
	}
	r.blame = min(max(r.blame+elapsed, -2*reportAfter), 2*reportAfter)
	if r.blame > 0 {
		return Redis
	}
	return Node
}
