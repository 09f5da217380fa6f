package driver

import (
	"context"
	"fmt"
	"math"
	"time"

	"github.com/weftsync/weft/internal/flow"
	"github.com/weftsync/weft/internal/wire"
)

// DefaultDrainRate is the sockets closed per second where no other node limits the pace.
const DefaultDrainRate = 1000

const (
	// paceStep is how often a paced drain closes sockets. Sockets due within one step close
	// together.
	paceStep = 10 * time.Millisecond
	// paceCatchUp is the pause between steps when a drain is behind schedule.
	paceCatchUp = 2 * time.Millisecond
	// paceShare is the fraction of the remaining time within which all sockets should be closed.
	// The rest allows for delays and for clients to leave cleanly.
	paceShare = 0.8
)

// CloseAtPace calls closeNth with 0, 1 … n-1, at rate calls per second. If the context's deadline
// requires it, the pace increases so that the last call comes after four fifths of the remaining
// time. The calls are spread evenly, in steps of 10 ms, because clients reconnect after a fixed
// delay: sockets that close together reconnect together.
//
// If rate is below 1, the deadline alone sets the pace; with no deadline either, everything is
// closed at once. A drain that falls behind catches up at no more than five times its pace.
//
// It returns the number of calls made: n, or fewer along with the context's error.
func CloseAtPace(ctx context.Context, rate, n int, closeNth func(i int)) (closed int, err error) {
	deadline, limited := ctx.Deadline()
	pace := max(0, float64(rate)) // calls per second; never decreases
	due := 1.0                    // calls that are due but not yet made
	if rate < 1 && !limited {
		pace, due = math.MaxInt32, float64(n)
	}
	for last := time.Now(); ; {
		if err := ctx.Err(); err != nil && closed < n {
			return closed, err
		}
		if limited {
			left := max(time.Until(deadline), time.Millisecond).Seconds()
			pace = max(pace, float64(n-closed)/(paceShare*left))
		}
		batch := math.Ceil(pace * paceStep.Seconds())
		for end := min(closed+int(batch), n); due >= 1 && closed < end; due-- {
			closeNth(closed)
			closed++
		}
		if closed == n {
			return n, nil
		}
		wait := max(paceStep, time.Duration((1-due)/pace*float64(time.Second)))
		if due >= 1+batch/2 {
			wait = paceCatchUp
		}
		flow.Sleep(ctx, wait, nil)
		now := time.Now()
		due = min(due+now.Sub(last).Seconds()*pace, float64(n-closed))
		last = now
	}
}

// ErrDrained means that the node was told to accept no sockets. It wraps [ErrClosed], so the client
// tries another node.
var ErrDrained = fmt.Errorf("the node is drained: %w", ErrClosed)

// CloseDrained is sent to sockets that should move to another node.
var CloseDrained = wire.Close{Code: wire.CloseRestart.Code, Reason: "this node is being drained; connect again"}
