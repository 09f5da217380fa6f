package owner

import (
	"context"
	"time"
)

// Partitions are handed over one at a time, which keeps each pause short; the others keep running
// until their turn. If a handover is slow, as with a distant Redis, a second one starts beside it.
const (
	handsAtOnce  = 2
	slowHandOver = 15 * time.Millisecond
)

// handOverTurns schedules a node's handovers. A partition receives from next before it starts, and
// sends to done afterwards, which never blocks.
type handOverTurns struct{ next, done chan struct{} }

func newHandOverTurns() handOverTurns {
	return handOverTurns{make(chan struct{}), make(chan struct{}, handsAtOnce)}
}

// run grants turns until the context ends.
func (t handOverTurns) run(ctx context.Context) {
	var recent <-chan time.Time // nil once the latest handover has turned out slow
	for running := 0; ; {
		var next chan<- struct{}
		if running == 0 || running < handsAtOnce && recent == nil {
			next = t.next
		}
		select {
		case <-ctx.Done():
			return
		case next <- struct{}{}:
			running, recent = running+1, time.After(slowHandOver)
		case <-recent:
			recent = nil
		case <-t.done:
			running--
		}
	}
}
