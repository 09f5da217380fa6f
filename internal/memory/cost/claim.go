// Package cost estimates the memory that an API request is about to take, and reserves it step by step.
//
// The API gives a request's context a claim with [Begin]. Code that serves the request calls [Reserve] before each
// step that allocates in proportion to its input. Under any other context Reserve does nothing, so the same code still
// loads, saves and exports a room of any size.
//
//	claim.go  a request's reservation
//	shape.go  counts what a text has, without parsing it
//	steps.go  the memory that each step takes for a shape
package cost

import (
	"context"
	"errors"
	"sync"
	"sync/atomic"

	"github.com/weftsync/weft/internal/memory/budget"
)

// Small is the most that a step may take without a reservation, in bytes. Small edits pass even on a full node.
const Small = 256 << 10

// claim is the memory of one request.
type claim struct {
	budget   *budget.Budget
	resident func() int
	isInStep atomic.Bool // its grant is for some bytes

	mu    sync.Mutex
	held  int           // for as long as the request lasts
	step  *budget.Grant // nil while the request stands by
	ended bool
}

type (
	claimKey   struct{}
	readingKey struct{}
)

// Begin returns the context of a request whose steps must fit into a budget, which may be nil. resident returns
// the bytes that the request's room takes in this process: no repeat could do without them. The caller must call end.
func Begin(ctx context.Context, b *budget.Budget, resident func() int) (_ context.Context, end func()) {
	if b == nil {
		return ctx, func() {}
	}
	c := &claim{budget: b, resident: resident}
	return context.WithValue(b.WithTask(ctx), claimKey{}, c), func() {
		c.mu.Lock()
		c.ended = true
		c.mu.Unlock()
		c.replace(nil)
	}
}

func claimOf(ctx context.Context) *claim {
	c, _ := ctx.Value(claimKey{}).(*claim)
	return c
}

// Applies reports whether a context has a claim, so that estimates are worth their time.
func Applies(ctx context.Context) bool { return claimOf(ctx) != nil }

// Hold notes bytes that the request keeps until it ends, such as its body.
func Hold(ctx context.Context, bytes int) {
	if c := claimOf(ctx); c != nil {
		c.mu.Lock()
		defer c.mu.Unlock()
		c.held += bytes
	}
}

// Held returns the sum of [Hold], and the memory of the request's room.
func Held(ctx context.Context) int {
	c := claimOf(ctx)
	if c == nil {
		return 0
	}
	resident := c.resident()
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.held + resident
}

// Reserve ends the request's previous step, and waits for memory for the next. That step holds some bytes besides
// those of [Held], and allocates more. The errors are those of a [budget.Refusable] ask.
func Reserve(ctx context.Context, held, more int) error {
	c := claimOf(ctx)
	if c == nil {
		return nil
	}
	Release(ctx)
	if more <= Small {
		return nil
	}
	step, err := c.budget.Acquire(ctx, budget.Ask{Class: budget.Refusable, For: budget.Work, Bytes: more, Held: Held(ctx) + held})
	if err == nil {
		c.replace(step)
		c.isInStep.Store(true)
	}
	return err
}

// ReserveParse is [Reserve] for parsing a snapshot that Weft has written.
func ReserveParse(ctx context.Context, text []byte) error {
	if !Applies(ctx) {
		return nil
	}
	return Reserve(ctx, cap(text), OfDocument(text).Parse())
}

// IsRefusal reports whether an error says that a request does not fit, now or ever.
func IsRefusal(err error) bool {
	return errors.Is(err, budget.ErrShort) || errors.As(err, new(*budget.TooLargeError))
}

// Release ends the request's step. It belongs before any wait for something that another request may have.
func Release(ctx context.Context) {
	if c := claimOf(ctx); c != nil && c.isInStep.Swap(false) {
		between, _ := c.budget.Acquire(ctx, budget.Ask{Class: budget.GoesAhead, For: budget.Work})
		c.replace(between)
	}
}

// StandBy is like [Release], and also lets background work go ahead. It belongs before a wait that may be long, or that
// background work ends.
func StandBy(ctx context.Context) {
	if c := claimOf(ctx); c != nil {
		c.isInStep.Store(false)
		c.replace(nil)
	}
}

// replace ends the current step, and begins the next.
func (c *claim) replace(next *budget.Grant) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.step.Release()
	if c.step = next; c.ended {
		next.Release()
	}
}

// Reading returns a context under which storage reserves the memory of the documents that it reads. The request
// already holds the given bytes. Without it, a read is a load, which no request's claim may refuse.
func Reading(ctx context.Context, held int) context.Context {
	if !Applies(ctx) {
		return ctx
	}
	return context.WithValue(ctx, readingKey{}, held)
}

// ReserveRead is [Reserve] for storage; see [Reading]. It calls more only if the read needs a reservation.
func ReserveRead(ctx context.Context, held int, more func() int) error {
	before, ok := ctx.Value(readingKey{}).(int)
	if !ok {
		return nil
	}
	return Reserve(ctx, before+held, more())
}
