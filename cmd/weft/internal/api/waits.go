package api

import (
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/weftsync/weft/internal/flow"
)

const (
	// explainInterval is how long a request may take before its delay is explained, and the time between two explanations.
	explainInterval = 2 * time.Second
	// healthTimeout is longer than the server's own wait for Redis.
	healthTimeout = 3 * time.Second
)

// Waits explains why requests take long. It is safe for concurrent use.
type Waits struct {
	// Report receives a reason whenever that differs from the previous one. Its calls do not overlap.
	Report func(why string)

	mu       sync.Mutex
	next     time.Time // when to look for a reason again
	reported string
}

// explain reports why a request is delayed, until stop is called. refusal holds the answer to its latest attempt, if any.
func (c *Client) explain(ctx context.Context, refusal *atomic.Pointer[Problem]) (stop func()) {
	if c.Waits == nil {
		return func() {}
	}
	ctx, cancel := context.WithCancel(ctx)
	var watching sync.WaitGroup
	watching.Go(func() {
		for flow.Sleep(ctx, explainInterval, nil) {
			if !c.Waits.takeTurn() {
				continue
			}
			why := c.reasonFor(ctx, refusal)
			if ctx.Err() == nil {
				c.Waits.report(why)
			}
		}
	})
	return func() {
		cancel()
		watching.Wait()
	}
}

// takeTurn lets one of many parallel requests look for the reason.
func (w *Waits) takeTurn() bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	if time.Now().Before(w.next) {
		return false
	}
	w.next = time.Now().Add(explainInterval)
	return true
}

func (w *Waits) report(why string) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if why != "" && why != w.reported {
		w.reported = why
		w.Report(why)
	}
}

// reasonFor prefers the server's health to its refusal, since a request may wait for half a minute before it is refused, and is
// not told the cause. It returns "" for a request that is just large.
func (c *Client) reasonFor(ctx context.Context, refusal *atomic.Pointer[Problem]) string {
	ctx, cancel := context.WithTimeout(ctx, healthTimeout)
	defer cancel()
	var health struct {
		Findings []struct{ Severity, Effect, Cause string }
	}
	response, _, err := c.attempt(ctx, Request{Method: http.MethodGet, Path: "/health"})
	if err == nil {
		defer response.Body.Close()
		_ = json.NewDecoder(response.Body).Decode(&health) // without findings, the refusal is the reason
	}
	for _, f := range health.Findings {
		if f.Severity == "critical" {
			cause, _, _ := strings.Cut(f.Cause, "\n") // only some keys may see it
			return strings.TrimSuffix(f.Effect+": "+cause, ": ")
		}
	}
	switch problem := refusal.Load(); {
	case problem != nil:
		return problem.Error()
	case ctx.Err() != nil:
		return fmt.Sprintf("the server at %s does not answer", c.displayURL())
	}
	return ""
}
