package edge

import (
	"context"
	"runtime"
	"time"

	"github.com/weftsync/weft/internal/driver"
	"github.com/weftsync/weft/internal/flow"
)

// The pauses between two sockets of a drain without a set rate.
const (
	// quickPause is for a node whose clients can disturb nobody by coming back.
	quickPause = time.Second / driver.DefaultDrainRate
	// gentlePause is for each processor, since the other nodes are like this one. A join costs them several milliseconds,
	// and its effect shows only once the client has come back, so this pace must be safe without feedback.
	gentlePause = 40 * time.Millisecond
	// waryPause is for while the other nodes, which by now own all rooms, take over slowAck to answer this node's clients.
	waryPause = 100 * time.Millisecond
	slowAck   = 100 * time.Millisecond
	// shortestSleep sums up shorter pauses, for which a timer would be too coarse.
	shortestSleep = 10 * time.Millisecond
)

// closeInTurn calls closeNth for each of n sockets, and returns how many it has closed when the context ends. Without a set
// rate, it goes as fast as the other nodes bear, but takes no more than a quarter of the context's time.
func (e *Edge) closeInTurn(ctx context.Context, n int, closeNth func(int)) (closed int) {
	if e.config.DrainRate > 0 {
		closed, _ = driver.CloseAtPace(ctx, e.config.DrainRate, n, closeNth)
		return closed
	}
	finishBy, limited := flow.QuarterOf(ctx)
	harmless := e.env.Load.Idle() || e.config.Owners.Alone()
	var due time.Duration
	for ; closed < n && ctx.Err() == nil; closed++ {
		closeNth(closed)
		pause := quickPause
		if !harmless {
			pause = e.pauseForOthers()
		}
		if limited {
			pause = min(pause, time.Until(finishBy)/time.Duration(n-closed))
		}
		due += max(0, pause)
		if due >= shortestSleep && closed < n-1 {
			flow.Sleep(ctx, due, nil)
			due = 0
		}
	}
	return closed
}

func (e *Edge) pauseForOthers() time.Duration {
	const remembered = time.Second // longer than a client waits before it comes back
	if last := e.lastSlowAck.Load(); last != nil && time.Since(*last) < remembered {
		return waryPause
	}
	return gentlePause / time.Duration(runtime.GOMAXPROCS(0))
}

// noteAck takes the time that a message has waited for its ack, during a drain.
func (e *Edge) noteAck(took time.Duration) {
	if took > slowAck && (e.closed.Load() || e.refusing.Load()) && took > slowAck+2*e.env.Load.Distance() {
		e.lastSlowAck.Store(new(time.Now()))
	}
}
