package canary

import (
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"time"

	"github.com/weftsync/weft/internal/wire/canvas"
)

// ErrIdleClosed is wrapped by the error [HoldIdle] returns when the socket was closed for being idle.
var ErrIdleClosed = errors.New("the socket was closed")

// HoldIdle joins a room and stays silent, like an idle page, until the server has pinged twice. It
// returns the time between the two pings. It fails if an intermediary closes the socket first or
// ctx ends.
func HoldIdle(ctx context.Context, c Config) (between time.Duration, err error) {
	targets, err := c.targets()
	if err != nil {
		return 0, err
	}
	pings := make(chan time.Time, 2)
	k := &client{target: targets[0], id: c.Client + ":" + rand.Text(), pinged: func() {
		select {
		case pings <- time.Now():
		default: // two are enough
		}
	}}
	defer k.close(false)
	if err := k.connect(ctx, c); err != nil {
		return 0, err
	}
	reading, stop := context.WithCancel(ctx)
	defer stop()
	began, first := time.Now(), time.Time{}
	ended := make(chan error, 1)
	go func() { ended <- k.await(reading, "a ping", func(canvas.Message) bool { return false }) }()
	for {
		select {
		case at := <-pings:
			if !first.IsZero() {
				stop()
				<-ended //nolint:errcheck // it was stopped
				return at.Sub(first), nil
			}
			first = at
		case err := <-ended:
			if ctx.Err() != nil {
				return 0, context.Cause(ctx)
			}
			since := cmp.Or(first, began)
			return 0, fmt.Errorf("%w after %s of silence: %w", ErrIdleClosed, time.Since(since).Round(100*time.Millisecond), err)
		}
	}
}
