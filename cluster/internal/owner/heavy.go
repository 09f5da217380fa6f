package owner

import (
	"context"
	"sync"
	"time"
)

// A small edit passes through several goroutines, and each time waits for all that are runnable. So
// partitions take turns to apply heavy entries: however many are flooded, only a few are runnable.

const (
	// heavyEntry is the size in bytes above which an entry needs a turn.
	heavyEntry = 2 << 10
	// longestTurn ends a turn whose holder is stuck, or waits for Redis.
	longestTurn = 20 * time.Millisecond
)

// heavyTurns has a slot for each turn that may be in progress.
type heavyTurns chan struct{}

// take waits until it is the caller's turn, or ctx is done. The caller must call end.
func (turns heavyTurns) take(ctx context.Context) (end func()) {
	if !enter(ctx, turns) {
		return func() {}
	}
	release := sync.OnceFunc(func() { <-turns })
	late := time.AfterFunc(longestTurn, release)
	return func() {
		late.Stop()
		release()
	}
}
