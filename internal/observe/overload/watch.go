package overload

import (
	"context"
	"log/slog"
	"maps"
	"math/rand/v2"
	"os"
	"runtime"
	"time"

	"github.com/weftsync/weft/internal/flow"
)

const (
	// window is how long messages are counted before the node decides again whether to measure its lag.
	window = 500 * ms
	// minRateToMeasure is the rate per second, in and out, below which throttling cannot help, whatever slows the node down.
	minRateToMeasure = 100
	// minRateToBatch is the rate from which a batch has several messages.
	minRateToBatch = 1000
	// sampleInterval is the mean time between two samples.
	sampleInterval = 20 * ms
)

// traffic is the decisions that depend on the message rate.
type traffic struct{ worthMeasuring, tooLittleToBatch, tooLittleToRefuse bool }

// trafficAt allows for the messages that the level saves, or pages that obey it would look like pages that have left.
func trafficAt(rate float64, level *Level) traffic {
	unpaced := rate * max(1, float64(level.Presence)/float64(QuickestPresence))
	return traffic{unpaced >= minRateToMeasure, unpaced < minRateToBatch, rate < minRateToBatch}
}

// Idle reports whether the node has hardly any messages.
func (g *Gauge) Idle() bool {
	g.mu.Lock()
	defer g.mu.Unlock()
	return !g.traffic.worthMeasuring
}

// Watch measures the node's lag, and logs overloads, until ctx ends.
func (g *Gauge) Watch(ctx context.Context, log *slog.Logger) {
	wait := g.Probe
	if wait == nil {
		var p probe
		p.from, p.to, _ = os.Pipe() // without a pipe, wait measures Go's own queue
		defer p.close()
		wait = p.wait
	}
	defer g.reset()
	var distance distanceReport
	for ctx.Err() == nil {
		began, before := time.Now(), g.messages.Load()
		if g.Idle() {
			g.reset()
			flow.Every(ctx, window, nil)
		} else {
			g.sampleWindow(ctx, wait)
		}
		g.endWindow(float64(g.messages.Load()-before) / max(window, time.Since(began)).Seconds())
		g.review(time.Since(began), log)
		distance.review(g, time.Since(began), log)
	}
}

func (g *Gauge) sampleWindow(ctx context.Context, wait func() time.Duration) {
	for end := time.Now().Add(window); time.Now().Before(end); {
		began := time.Now()
		pause := sampleInterval/2 + rand.N(sampleInterval) // a fixed pause could fall in step with the node's batches
		if !flow.Sleep(ctx, pause, nil) {
			return
		}
		late := max(0, time.Since(began)-pause-timerSlack)
		g.Sample(Wait{ForCPU: late, InQueue: wait()}, time.Since(began))
	}
}

// endWindow ends a window, given its rate in messages per second.
func (g *Gauge) endWindow(rate float64) {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.traffic = trafficAt(rate, g.Level())
	maps.DeleteFunc(g.redis, func(_ string, r *redisLag) bool { return time.Since(r.appendedAt) > redisSampleTTL })
}

func (g *Gauge) reset() {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.node, g.smoothed = nodeLag{}, average{}
	g.exhaustLocked(false, 0)
	g.level.Store(nil)
}

// timerSlack is how late a timer may be on an idle machine.
const timerSlack = 1200 * time.Microsecond

// probe is a pipe that stands in for a socket. A timer alone would not show the lag: Go runs a timer's goroutine ahead
// of the others, while unread sockets queue in the kernel.
type probe struct{ from, to *os.File }

func (p probe) close() {
	_ = p.from.Close()
	_ = p.to.Close()
}

// wait makes the pipe readable, and returns how long it took until its reader ran.
func (p probe) wait() time.Duration {
	began := time.Now()
	raw, err := p.from.SyscallConn()
	if err != nil || p.from.SetReadDeadline(time.Time{}) != nil { // Go does not poll a pipe on Windows
		runtime.Gosched()
		return time.Since(began)
	}
	var one [1]byte
	written := false
	_ = raw.Read(func(uintptr) (done bool) { // it is called once before the wait, and once after
		if written {
			return true
		}
		_, err := p.to.Write(one[:])
		written = err == nil
		return !written
	})
	waited := time.Since(began)
	if written {
		_, _ = p.from.Read(one[:])
	}
	return waited
}
