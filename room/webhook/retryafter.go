package webhook

import (
	"context"
	"errors"
	"net/http"
	"strconv"
	"time"

	"github.com/weftsync/weft/internal/flow"
)

// maxRetryAfter caps the pause that an endpoint can ask for, so that one wrong header cannot stop
// its events for long.
const maxRetryAfter = 15 * time.Minute

// retryAfter returns the pause that a response asks for, or 0.
func retryAfter(h http.Header) time.Duration {
	text := h.Get("Retry-After")
	if seconds, err := strconv.ParseUint(text, 10, 32); err == nil || errors.Is(err, strconv.ErrRange) {
		return min(time.Duration(seconds)*time.Second, maxRetryAfter)
	}
	until, err := http.ParseTime(text)
	if err != nil {
		return 0
	}
	now, err := http.ParseTime(h.Get("Date")) // the endpoint's clock may differ from ours
	if err != nil {
		now = time.Now()
	}
	return min(max(until.Sub(now), 0), maxRetryAfter)
}

// backOff pauses all deliveries to the endpoint for at least d.
func (t *target) backOff(d time.Duration) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if until := time.Now().Add(d); until.After(t.backoffUntil) {
		t.backoffUntil = until
	}
}

// awaitBackoff waits until the endpoint may be called. It returns false if ctx ends first.
func (t *target) awaitBackoff(ctx context.Context) bool {
	for {
		t.mu.Lock()
		left := time.Until(t.backoffUntil)
		t.mu.Unlock()
		if left <= 0 {
			return true
		}
		if !flow.Sleep(ctx, left, nil) {
			return false
		}
	}
}
